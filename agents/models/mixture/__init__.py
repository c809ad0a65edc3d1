"""The default model for arrays and images: a mixture of low-rank Gaussians with quantile maps for each class."""

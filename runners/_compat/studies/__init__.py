"""What the study files and the stored studies of released versions need."""

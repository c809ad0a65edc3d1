"""What a run has recorded up to some moment, from which it is inspected and continued."""

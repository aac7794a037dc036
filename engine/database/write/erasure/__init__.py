"""What an erasure removes: the selected items, and everything that was derived from them alone."""

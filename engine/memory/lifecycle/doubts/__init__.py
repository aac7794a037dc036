"""A language model settles what the other steps have left in doubt."""

"""Which events a language model has yet to read, in which order it reads them, and what that costs."""

"""A language model that finds facts in events, and the limits of its use."""

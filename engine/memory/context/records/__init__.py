"""The typed nodes that a request is about, and their lines in a context."""

"""The examples and the program from which consolidation learns what is sure enough to be asserted about a user."""

"""The queries that a language model writes to answer a question: their checks, rows and later changes."""

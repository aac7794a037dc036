"""Themes: insights that the system derives from communities of memories, without a language model."""

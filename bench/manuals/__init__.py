"""Sync a knowledge base of real size, and ask it questions."""

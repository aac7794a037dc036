"""Hybrid search over texts, vectors and the graph."""

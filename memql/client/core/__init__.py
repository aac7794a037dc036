"""Typed access to a MemQL server."""

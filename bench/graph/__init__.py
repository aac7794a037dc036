"""A user's own graph in MemQL and in Kùzu alone. `__main__.py` says how to run it."""

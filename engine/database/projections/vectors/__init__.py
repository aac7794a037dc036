"""The vector store (LanceDB, and numpy while it fits in memory)."""

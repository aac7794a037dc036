"""Consolidation: events become memories, which are linked to each other and to entities. It reads and writes through
the same interface as any client."""

"""The step of consolidation that honours pleas to forget."""

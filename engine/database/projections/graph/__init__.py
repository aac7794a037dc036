"""The graph store (Kùzu or Ladybug)."""

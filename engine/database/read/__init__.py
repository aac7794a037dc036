"""Read a tenant as a principal sees it at a position."""

"""The append-only journal: the source of truth of a tenant."""

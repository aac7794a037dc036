"""The lines of a context that are computed from the user's tracked items, and not found among their sentences."""

"""The procedures that run graph algorithms on what the caller sees: paths, centrality and communities."""

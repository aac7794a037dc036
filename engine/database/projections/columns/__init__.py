"""In-memory columns of versions and relations, as numpy arrays."""

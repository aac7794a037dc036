"""Live queries: run a query again when a commit affects it, and send the difference."""

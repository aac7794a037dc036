"""Split a tenant into partitions while it is offline."""

"""What operators do with a cluster: look at it, add and drain nodes, move and import tenants."""

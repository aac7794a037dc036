"""The threads that run consolidation and the other background work of a tenant."""

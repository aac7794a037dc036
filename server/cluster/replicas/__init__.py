"""The replicas of tenants on the nodes that do not own them."""

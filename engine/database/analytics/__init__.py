"""Analytics: what a principal sees of a tenant, and how it is used, as figures over time."""

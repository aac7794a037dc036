"""The most strongly connected part of a tenant's graph, with a position for each node, as a picture needs it."""

"""What the graph store does for a query: its Cypher, and the choice between the store and its cache."""

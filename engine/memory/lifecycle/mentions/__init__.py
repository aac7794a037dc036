"""The links from memories to the typed nodes that they name."""

"""Fit the weights by which names are linked."""

"""Fit the weights by which contexts choose what to quote of documents."""

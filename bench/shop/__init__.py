"""Measures the contexts of a web shop's customer service, with typed nodes as its records and a policy."""

"""Exports: everything that a tenant holds as lines of JSON, and a new tenant from them."""

"""Derive only what a tenant wants to keep, and apply a change of that to existing data."""

"""Derive items from the calls of tools that the payloads of events have."""

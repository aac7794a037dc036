"""Tenants whose users are divided among several journals: where a request goes, and how the journals cooperate."""

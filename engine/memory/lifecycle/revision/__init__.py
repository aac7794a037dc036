"""Derive again from messages that have their memories: `derivation.py` has the steps that all occasions share."""

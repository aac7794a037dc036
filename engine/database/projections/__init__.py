"""Stores derived from the journal. Each can be deleted and rebuilt."""

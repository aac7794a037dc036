"""Insights that the server derives by itself, without a language model, and keeps up to date."""

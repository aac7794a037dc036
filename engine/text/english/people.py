"""The words around a name that show that it is a person's."""

BEFORE_PARTNER = frozenset(("with", "to", "from", "by", "about"))
"""Prepositions after which the parser's guess of a person is mostly right."""

"""Walk through syntax trees."""

from collections.abc import Iterator
from dataclasses import fields
from typing import Any

from memql.syntax import ast


def walk_syntax(tree: object) -> Iterator[ast.SyntaxNode]:
    """Yield all nodes of a tree, or of a tuple of trees, in no particular order."""
    pending: list[Any] = [tree]
    while pending:
        item = pending.pop()
        if isinstance(item, tuple):
            pending += item
        elif isinstance(item, ast.SyntaxNode):
            yield item
            pending += [getattr(item, field.name) for field in fields(item) if field.name != "span"]

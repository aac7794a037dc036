"""Select items by kind, together with the plain nodes that these kinds have adopted: see memql/catalog/adoption.py."""

from collections.abc import Sequence

from engine.database.projections.columns.version_columns import Mask
from engine.database.query.item_queries.conditions import ITEM
from engine.database.query.queries import matching_items
from engine.database.read.read_view import ReadView
from engine.runtime.refusals import unwrap
from memql.binder.binder import bind_item_condition
from memql.catalog.adoption import list_declared_kinds
from memql.catalog.catalog import Catalog
from memql.syntax import ast
from memql.types.plain_nodes import PLAIN_KIND

_KIND, _LABELS = (ast.Property(ast.Name(ITEM), name) for name in ("kind", "labels"))


def find_adopting_kinds(catalog: Catalog, kinds: Sequence[str]) -> list[str]:
    """Return those of the kinds (none: of all) that are labels of the plain nodes which the catalog knows of."""
    labels = catalog.plain_names.labels if catalog.plain_names else frozenset()
    return [name for name in list_declared_kinds(catalog, kinds or catalog.kinds) if name in labels]


def choose_catalog(view: ReadView, kinds: Sequence[str]) -> Catalog:
    """Return the catalog for items of these kinds. The names of plain nodes are read only if they can matter."""
    may_be_plain = not kinds or PLAIN_KIND in kinds or list_declared_kinds(view.catalog, kinds)
    return view.own_catalog if may_be_plain else view.catalog


def list_stored_kinds(view: ReadView, kinds: Sequence[str]) -> Sequence[str]:
    """Return the kinds under which the items of these kinds are stored; no kinds stand for all."""
    adopts = kinds and PLAIN_KIND not in kinds and find_adopting_kinds(choose_catalog(view, kinds), kinds)
    return (*kinds, PLAIN_KIND) if adopts else kinds


def select_kinds(view: ReadView, mask: Mask, kinds: Sequence[str]) -> Mask:
    """Return the part of a mask of accessible versions that is of these kinds; without kinds, all of it."""
    if not kinds:
        return mask
    items = view.scope.of_kinds(mask, *kinds)
    if len(list_stored_kinds(view, kinds)) == len(kinds):
        return items
    condition = unwrap(bind_item_condition(match_adopted(view.catalog, kinds), ITEM, (PLAIN_KIND,), view.catalog))
    plain_nodes = view.scope.of_kinds(mask, PLAIN_KIND)
    return items | unwrap(matching_items(view, (PLAIN_KIND,), condition, candidates=plain_nodes))


def match_adopted(catalog: Catalog, kinds: Sequence[str]) -> ast.Expression:
    """Return the condition that ITEM is a plain node of one of these kinds, of which one must be declared."""
    tests = tuple(ast.Binary("IN", ast.Literal(name), _LABELS) for name in list_declared_kinds(catalog, kinds))
    has_label = ast.BooleanOperation("OR", tests) if len(tests) > 1 else tests[0]
    return ast.BooleanOperation("AND", (ast.Comparison(("=",), (_KIND, ast.Literal(PLAIN_KIND))), has_label))


def express_kind(catalog: Catalog, adopting_kinds: Sequence[str]) -> ast.Expression:
    """Return the expression for the kind of ITEM. For a plain node, that is the first of these that has adopted it."""
    branches = (ast.Branch((match_adopted(catalog, [name]),), ast.Literal(name)) for name in adopting_kinds)
    return ast.Case(None, tuple(branches), _KIND)


def express_labels(kinds: Sequence[str]) -> ast.Expression:
    """Return the expression for the labels of ITEM, including its kind if that is one of these."""
    is_listed = ast.Binary("IN", _KIND, ast.ListLiteral(tuple(map(ast.Literal, kinds))))
    lacks_label = ast.Unary("NOT", ast.Binary("IN", _KIND, _LABELS))
    with_kind = ast.Binary("+", ast.ListLiteral((_KIND,)), _LABELS)
    return ast.Case(None, (ast.Branch((ast.BooleanOperation("AND", (is_listed, lacks_label)),), with_kind),), _LABELS)

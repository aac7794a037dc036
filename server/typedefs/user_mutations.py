"""Find where the mutations with `writeAs` put their callers' words. The staff's rights write them, but they stay a
user's."""

from collections.abc import Iterator, Set

from memql import ir
from memql.catalog.catalog import Catalog
from memql.catalog.prompt_rules import UserMutation
from memql.compiler import compile_query
from memql.errors import Refusal
from memql.ir import updates
from memql.ir.visitor import children, walk_ir
from server.typedefs.computed import CALLER
from server.typedefs.definitions import NodeType, OwnField, PropertyField, TypeDefinitions
from server.typedefs.value_shapes import ValueShapes

_TEXT_TYPES = ("String", "ID", "JSON")


def find_user_mutations(types: TypeDefinitions) -> dict[str, UserMutation]:
    """Return the mutations with `writeAs` that any user may call, by their names."""
    flows = {
        field.name: _TextFlow(types, field)
        for field in types.own_fields
        if field.writes_as_staff and "user" in field.callers
    }

    # One mutation may copy what another has stored.
    passed: frozenset[str] = frozenset()
    while True:
        mutations = {name: UserMutation(flow.list_texts(passed), flow.list_labels()) for name, flow in flows.items()}
        all_texts = passed.union(*(mutation.texts for mutation in mutations.values()))
        if all_texts == passed:
            return mutations
        passed = all_texts


class _TextFlow:
    """Follows the texts in one statement. Of one that doesn't compile, anything is assumed."""

    def __init__(self, types: TypeDefinitions, field: OwnField) -> None:
        self._types = types
        holders = (*types.nodes.values(), *types.relation_properties.values())
        self._text_names = frozenset(it.property for type_ in holders for it in type_.properties if self._is_text(it))

        catalog = types.assume_in(Catalog(open=True))
        compiled = compile_query(field.statement, catalog)
        self._query = None if isinstance(compiled, Refusal) else compiled.query
        self._shapes = ValueShapes(types, catalog, field, self._query or ir.Query((), (), None, (), ()))

    def list_labels(self) -> frozenset[str]:
        if self._query is None:
            return frozenset(node.label for node in self._types.nodes.values())
        templates = (part for part in walk_ir(self._query) if isinstance(part, updates.NodeTemplate))
        return frozenset(label for template in templates for label in (template.kind, *template.labels))

    def list_texts(self, passed: Set[str]) -> frozenset[str]:
        """Return the properties that may get a user's words. Those that are `passed` may have some already."""
        if self._query is None:
            return self._text_names

        maps = _list_written_maps(self._query)
        return self._text_names.intersection(name for values in maps for name in self._list_entries(values, passed))

    def _list_entries(self, values: ir.Expression, passed: Set[str]) -> Iterator[str]:
        """Yield the keys of a map that may have a user's words."""
        for shape in self._shapes.find(values):
            if isinstance(shape, ir.MapLiteral):
                yield from (name for name, value in shape.entries if self._has_user_text(value, passed, set()))
            elif self._has_user_text(values, passed, set()):
                fields = self._shapes.list_fields(shape)
                yield from self._text_names if fields is None else (field.property for field in fields)

    def _has_user_text(self, value: ir.Expression, passed: Set[str], seen: set[ir.Variable]) -> bool:
        match value:
            case ir.Comparison() | ir.BooleanOperation() | ir.PatternSubquery() | ir.AggregateCall("count"):
                return False
            case ir.Parameter(name):
                return name != CALLER and any(map(self._is_text, self._shapes.find(value)))
            case ir.Property(operand, name) | ir.Index(operand, ir.Constant(str(name))):
                if not any(map(self._is_text, self._shapes.find(value))):
                    return False
                holders = self._shapes.find(operand)
                if all(isinstance(holder, NodeType) for holder in holders):
                    return name in passed or any(_is_open(holder, name) for holder in holders)
                return self._has_user_text(operand, passed, seen)
            case ir.Local(variable):
                if variable in seen:
                    return False
                seen.add(variable)
                sources = self._shapes.list_sources(variable)
                return not sources or any(self._has_user_text(source, passed, seen) for source in sources)
            case ir.Subquery("collect", parts):
                return any(self._has_user_text(ir.local(part.columns[0]), passed, seen) for part in parts)
            case ir.Subquery():
                return False
        return any(self._has_user_text(child, passed, seen) for child in children(value))

    def _is_text(self, shape: object) -> bool:
        """Return whether a value may have free text: it isn't known to be a number, a time or an enum."""
        return not isinstance(shape, PropertyField) or shape.type.name in (*_TEXT_TYPES, *self._types.inputs)


def _is_open(node: object, name: str) -> bool:
    assert isinstance(node, NodeType)
    rules = [field.access for field in node.properties if field.property == name]
    return not rules or any(node.is_open_to_users(operation, rules[0]) for operation in ("create", "update"))


def _list_written_maps(query: ir.Query) -> Iterator[ir.Expression]:
    for part in walk_ir(query):
        if isinstance(part, updates.SetProperties):
            yield part.values
        elif isinstance(part, updates.NodeTemplate | updates.RelationTemplate) and part.properties:
            yield part.properties

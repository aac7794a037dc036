"""Estimate the size of the API for a file without building it. A short file can describe a very large one."""

from collections import Counter
from collections.abc import Iterator

from memql.errors import Problem, Reason, Refusal
from server.graphql.app.objects import find_measures, list_paths
from server.typedefs.definitions import Definition, NodeType, PropertiesType, TypeDefinitions

_FIELDS_PER_TYPE = 60
"""Root fields with their arguments, payloads, messages and history."""
_FIELDS_PER_LIST = 40
"""Pages, edges, orders, groups and the inputs of relations."""
_USES_PER_FIELD = 4
"""A field is in the object, the filter and two inputs. One with a list of relations has arguments too."""
_ENUM_VALUE = 0.05
"""The time to build a value of an enum, as a share of that for a field."""


def check_size(types: TypeDefinitions, maximum: int) -> Refusal | None:
    """Return a refusal if the API would have more than about `maximum` fields. Counting stops there."""
    total = 0.0
    for definition, size in _list_sizes(types):
        total += size
        if total > maximum:
            message = f"the API would have more fields than `requests.generated_fields` allows ({maximum:,})"
            hint = "define fewer types and fields, or fewer single relations to large types, or raise the limit"
            return Refusal(Reason.LIMIT, (Problem("LIMIT_EXCEEDED", message, "", hint, definition.span),))
    return None


def _list_sizes(types: TypeDefinitions) -> Iterator[tuple[Definition, float]]:
    for enum in types.enums.values():
        yield enum, len(enum.values) * _ENUM_VALUE
    for type_ in types.relation_properties.values():
        yield type_, len(type_.properties) * _USES_PER_FIELD
    for map_type in (*types.results.values(), *types.inputs.values()):
        yield map_type, len(map_type.fields)
    for own_field in types.own_fields:
        yield own_field, _USES_PER_FIELD + len(own_field.arguments)

    lists: list[tuple[NodeType, PropertiesType | None]] = []
    for node in types.nodes.values():
        with_arguments = len(node.keys) + sum(field.type.is_list for field in node.relations)
        yield node, _FIELDS_PER_TYPE + (len(node.fields) + with_arguments) * _USES_PER_FIELD
        yield node, sum(len(field.arguments) for field in node.computed)
        lists.append((node, None))
        lists += ((types.nodes[field.type.name], types.find_properties(field)) for field in node.relations)

    for node, properties in dict.fromkeys(lists):
        yield node, _FIELDS_PER_LIST + 2 * len(find_measures(node))
        # A name that is taken gets one more underscore each time.
        uses: Counter[str] = Counter()
        for name, _ in list_paths(types, node, properties):
            uses[name] += 1
            yield node, uses[name] * _ENUM_VALUE

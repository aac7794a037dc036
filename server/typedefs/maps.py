"""Check how the types of inputs and of results are nested."""

from collections.abc import Iterator, Mapping
from graphlib import CycleError, TopologicalSorter

from server.typedefs.access_rules import Mistake
from server.typedefs.definitions import MapType, TypeDefinitions

MAX_MAP_FIELDS = 200
"""The fields of one type, with those of the types within it. The schema of a tool spells out all of them."""


def check_maps(types: TypeDefinitions) -> Iterator[Mistake]:
    maps = {**types.results, **types.inputs}
    try:
        ordered = _sort_inner_first(maps)
    except CycleError as error:
        type_ = maps[error.args[1][0]]
        yield Mistake(f"`{type_.name}` contains itself", type_.span, "use `JSON` for a tree")
        return

    sizes: dict[str, int] = {}
    with_nodes = set(types.nodes)
    for type_ in ordered:
        sizes[type_.name] = sum(1 + sizes.get(field.type.name, 0) for field in type_.fields)
        if sizes[type_.name] > MAX_MAP_FIELDS:
            message = f"`{type_.name}` has more than {MAX_MAP_FIELDS} fields, with those of the types within it"
            yield Mistake(message, type_.span, "use `JSON` for a part")
            return
        if any(field.type.name in with_nodes for field in type_.fields):
            with_nodes.add(type_.name)

    # A live list would miss the changes of such nodes.
    for field in (field for node in types.nodes.values() for field in node.computed):
        if field.type.name in types.results and field.type.name in with_nodes:
            hint = "return their values, or move the field into `type Query`"
            yield Mistake("a computed field can't have nodes within a map", field.span, hint)


def _sort_inner_first(maps: Mapping[str, MapType]) -> list[MapType]:
    inner_names = {name: [field.type.name for field in type_.fields] for name, type_ in maps.items()}
    return [maps[name] for name in TopologicalSorter(inner_names).static_order() if name in maps]

"""Apply those rules of a tenant to a graph file that the server can't check batch by batch: unique keys, single
relations and cycles, which span the whole file, and the domains of types."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from graphlib import CycleError, TopologicalSorter
from typing import Any

from engine.database.projections.columns.key_index import create_key
from memql.catalog.catalog import Catalog
from memql.errors import Problem
from memql.functions.function import describe_value
from memql.types.comparison import is_equal
from memql.types.field_values import to_comparable
from server.graphml.reader import GraphElement, GraphFile

RULES_QUERY = """{
    catalog {
        kinds { name } relations { name acyclic } uniqueKeys { label properties scalar } nodeTypes { label domain }
        singleRelations { name type source target isOutgoing }
    }
}"""
_BUILT_IN = Catalog()


class TenantRules:
    """The rules in the `catalog` of `RULES_QUERY`, for a file whose elements all have labels or a type."""

    def __init__(self, catalog: Mapping[str, Any], graph: GraphFile, file_name: str) -> None:
        self._catalog = catalog
        self._graph = graph
        self._file_name = file_name
        self._domains: dict[str, str] = {type_["label"]: type_["domain"].lower() for type_ in catalog["nodeTypes"]}
        self.nodes = {node.ids[0]: node for node in graph.nodes}

    def choose_domain(self, labels: Sequence[str], requested: str | None) -> str:
        """Return the domain of a node. A private type keeps it from all other users, whatever is requested."""
        domains = [self._domains[label] for label in labels if label in self._domains]
        private_domains = [domain for domain in domains if domain != "organization"]
        if private_domains and requested in (None, "organization"):
            return private_domains[0]
        # Types don't apply to the built-in kinds, such as a memory that has their label.
        is_shared = domains and _BUILT_IN.kinds.keys().isdisjoint(set(labels) - self._domains.keys())
        return requested or ("organization" if is_shared else "user")

    def is_single(self, relation_type: str) -> bool:
        return any(rule["type"] == relation_type for rule in self._catalog["singleRelations"])

    def find_conflicts(self) -> Iterator[Problem]:
        """Yield a problem for each element that conflicts with others of the file."""
        for key in self._catalog["uniqueKeys"]:
            yield from self._find_duplicates(key["label"], key["properties"], key["scalar"])
        for rule in self._catalog["singleRelations"]:
            yield from self._find_second_relations(rule)
        for relation in self._catalog["relations"]:
            if relation["acyclic"]:
                yield from self._find_cycle(relation["name"])

    def _find_duplicates(self, label: str, names: Sequence[str], scalar: str | None) -> Iterator[Problem]:
        def have_equal_values(one: GraphElement, other: GraphElement) -> bool:
            # Two spellings of a time share a hash key, but are different strings unless a type makes them times.
            pairs = ((one.properties[name], other.properties[name]) for name in names)
            if scalar:
                return all(to_comparable(scalar, left) == to_comparable(scalar, right) for left, right in pairs)
            return all(is_equal(left, right) is not False for left, right in pairs)

        holders: defaultdict[object, list[GraphElement]] = defaultdict(list)
        for node in (node for node in self._graph.nodes if label in node.names):
            values = list(map(node.properties.get, names))
            if None in values:
                continue
            others = holders[create_key(values)]
            equal = (other for other in others if have_equal_values(node, other))
            if first := next(equal, None):
                key = " and ".join(f"`{name}` = {describe_value(node.properties[name])}" for name in names)
                message = f"the `{label}` in line {first.line} also has {key}, which must be unique"
                yield Problem("NOT_UNIQUE", message, self._locate(node), "change one of them, or join them")
            else:
                others.append(node)

    def _find_second_relations(self, rule: Mapping[str, Any]) -> Iterator[Problem]:
        first_edges: dict[str, GraphElement] = {}
        for edge in self._list_edges(rule["type"]):
            source, target = edge.ids
            if rule["source"] not in self.nodes[source].names or rule["target"] not in self.nodes[target].names:
                continue
            first = first_edges.setdefault(source if rule["isOutgoing"] else target, edge)
            if first is not edge:
                message = f"`{rule['name']}` is a single node, which the edge in line {first.line} gives already"
                yield Problem("TYPE_VIOLATION", message, self._locate(edge), "remove one, or make the field a list")

    def _find_cycle(self, relation_type: str) -> Iterator[Problem]:
        edges = self._list_edges(relation_type)
        for_plain_nodes = _BUILT_IN.relation(relation_type, is_plain=True)
        if relation_type in _BUILT_IN.relations and for_plain_nodes and not for_plain_nodes.acyclic:
            kinds = {kind["name"] for kind in self._catalog["kinds"]}
            edges = [edge for edge in edges if all(kinds.intersection(self.nodes[end].names) for end in edge.ids)]

        sorter = TopologicalSorter[str]()
        for edge in edges:
            sorter.add(edge.ids[1], edge.ids[0])
        try:
            sorter.prepare()
        except CycleError as error:
            ends = tuple(error.args[1][:2])
            place = self._locate(next(edge for edge in edges if edge.ids == ends))
            message = f"the edge is part of a cycle, which relations of the kind {relation_type} can't form"
            yield Problem("CYCLE", message, place, "remove an edge of the cycle, or use another type")

    def _list_edges(self, relation_type: str) -> list[GraphElement]:
        return [edge for edge in self._graph.edges if relation_type in edge.names]

    def _locate(self, element: GraphElement) -> str:
        return f"{self._file_name}:{element.line}"

"""The statements that check and write the elements of a graph file.

The elements of a batch have the same labels or type. In a check, so have the sources and the targets of its edges.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, NamedTuple

from memql.syntax.quoting import quote_member
from server.graphml.reader import GraphElement
from server.graphml.tenant_rules import TenantRules


class Statement(NamedTuple):
    text: str
    parameters: dict[str, Any]


@dataclass(frozen=True, slots=True)
class GraphStatements:
    """Builds the statements of one import, with the owner and the domain that were requested."""

    rules: TenantRules
    owner: str | None
    domain: str | None

    def create_nodes(self, nodes: Sequence[GraphElement]) -> Statement:
        text = f"UNWIND $nodes AS data {_format_creation('n', nodes[0], self.choose_domain(nodes[0]))} RETURN id(n)"
        return Statement(text, {"owner": self.owner, "nodes": [node.properties for node in nodes]})

    def create_edges(self, edges: Sequence[GraphElement], stored_ids: Mapping[str, str]) -> Statement:
        # The IDs are variables, since a comparison with a member of a list is no lookup, and would scan all nodes.
        text = f"""UNWIND $edges AS edge WITH edge[0] AS data, edge[1] AS source, edge[2] AS target
            MATCH (a) WHERE id(a) = source MATCH (b) WHERE id(b) = target
            CREATE (a)-[r{_format_names(edges[0])}]->(b) SET r += data RETURN id(r)"""
        rows = [[edge.properties, *(stored_ids[end] for end in edge.ids)] for edge in edges]
        return Statement(text, {"edges": rows})

    def check_nodes(self, nodes: Sequence[GraphElement]) -> Statement:
        text, parameters = self.create_nodes(nodes)
        return Statement(f"EXPLAIN {text}", parameters)

    def check_edges(self, edges: Sequence[GraphElement]) -> Statement:
        """Return a preview of the edges. Their ends aren't stored yet, so it creates these too, each once."""
        first = edges[0]
        source, target = (self.rules.nodes[end] for end in first.ids)
        if not self.rules.is_single(first.names[0]):  # Then only the labels of the ends matter, and two serve for all.
            edges = [replace(edge, ids=first.ids) for edge in edges]
        # With partitions, one statement can't create both a shared and a private node.
        domain = min(map(self.choose_domain, (source, target)), key=lambda name: name == "organization")
        has_like_ends = source.names == target.names
        listed_ids = dict.fromkeys(end for edge in edges for end in (edge.ids if has_like_ends else edge.ids[:1]))
        indexes = {id_: index for index, id_ in enumerate(listed_ids)}

        rows: list[list[Any]]
        if has_like_ends:
            rows = [[edge.properties, *(indexes[end] for end in edge.ids)] for edge in edges]
            ends = "WITH row[0] AS data, nodes[row[1]] AS a, nodes[row[2]] AS b"
        else:
            incoming = defaultdict(list)
            for edge in edges:
                incoming[edge.ids[1]].append([edge.properties, indexes[edge.ids[0]]])
            rows = [[self.rules.nodes[id_].properties, pairs] for id_, pairs in incoming.items()]
            ends = f"""WITH row[0] AS data, [pair IN row[1] | {{data: pair[0], source: nodes[pair[1]]}}] AS edges
                {_format_creation("b", target, domain)}
                WITH b, edges UNWIND edges AS edge WITH b, edge.data AS data, edge.source AS a"""

        text = f"""EXPLAIN UNWIND $nodes AS data {_format_creation("n", source, domain)}
            WITH collect(n) AS nodes UNWIND $rows AS row {ends}
            CREATE (a)-[r{_format_names(first)}]->(b) SET r += data"""
        nodes = [self.rules.nodes[id_].properties for id_ in listed_ids]
        return Statement(text, {"owner": self.owner, "nodes": nodes, "rows": rows})

    def choose_domain(self, node: GraphElement) -> str:
        return self.rules.choose_domain(node.names, self.domain)


def _format_creation(variable: str, node: GraphElement, domain: str) -> str:
    return f"CREATE ({variable}{_format_names(node)} {{owner: $owner, domain: '{domain}'}}) SET {variable} += data"


def _format_names(element: GraphElement) -> str:
    return "".join(f":{quote_member(name)}" for name in element.names)

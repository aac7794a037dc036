"""A graph for `GraphCypherQAChain` of langchain-neo4j. Its `GraphStore` is a protocol, so nothing is imported from it.

>>> chain = GraphCypherQAChain.from_llm(model, graph=MemQLGraph(ann), allow_dangerous_requests=True)
>>> chain.invoke({"query": "What am I allergic to?"})
"""

import hashlib
import json
import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from datetime import date, time, timedelta
from typing import Any

from memql.client import Database, StatementError, Table, User, operations
from memql.client.documents import Domain
from memql.client.parameters import to_parameters
from memql.client.typed_times import format_time
from memql.text.cleaning import clean_value

LISTED_VALUES = 50
"""The most frequent values of a property that the schema lists, such as the predicates of facts."""
BATCH_ROWS = 500
"""Nodes or relationships that one statement writes."""

_BASE_LABEL = "__Entity__"
_HIDDEN_LABELS = frozenset(
    {
        "",
        _BASE_LABEL,
        "Proposal",
        "SavedQuery",
        "RetentionRule",
        "GrantResponse",
        "ModelReading",
        "ModelClaim",
        "ConsolidationRun",
    }
)
_COMMON_PROPERTIES = {"valid_from": "DATETIME (when it was said or became true)", "owner": "STRING (a user's ID)"}
_MEMORY_KINDS = frozenset({"Event", "Memory", "Fact", "Insight", "Task", "Goal", "Entity", "AgentCall"})
_LISTED_PROPERTIES = {"Fact": ("predicate", "tense"), "Task": ("status",), "Goal": ("status",), "Entity": ("category",)}
_NOTES = {
    ("Fact", "text"): "the whole fact as a sentence",
    ("Fact", "subject"): "an ID; for the name, follow SUBJECT",
    ("Fact", "negated"): "true if the fact denies it, else usually null",
    ("AgentCall", "failed"): "null if the call has no result",
    ("Memory", "text"): "what was said or noted",
}
"""The chain formats the structured schema itself, so what a model must know is written after the types."""
_RESERVED_PROPERTIES = frozenset({"owner", "domain", "external_key", "metadata"})
_PLAIN_KIND = "Plain node"
_NAME = re.compile(r"(?:`((?:[^`]|``)*)`|(\w*))")
_PATTERN = re.compile(rf"\(:?{_NAME.pattern}\)(?:-\[:{_NAME.pattern}\]->\(:?{_NAME.pattern}\))?")


class MemQLGraph:
    """What a user may see, or all that the key of a database may. The server refuses every write, unless
    `allow_writes`. `add_graph_documents` writes private nodes, or with the `domain` "organization" those of all users.
    """

    def __init__(self, source: Database | User, *, allow_writes: bool = False, domain: Domain = "user") -> None:
        self._source, self._allow_writes, self._domain = source, allow_writes, domain
        self.refresh_schema()

    @property
    def get_structured_schema(self) -> dict[str, Any]:
        return self._schema

    @property
    def get_schema(self) -> str:
        """The schema as text, for a prompt of your own."""
        lines = []
        for title, key in (("Node properties:", "node_props"), ("Relationship properties:", "rel_props")):
            lines.append(title)
            for name, properties in self._schema[key].items():
                lines.append(f"{name} {{{', '.join('{property}: {type}'.format(**each) for each in properties)}}}")
        patterns = ("(:{start})-[:{type}]->(:{end})".format(**each) for each in self._schema["relationships"])
        return "\n".join([*lines, "The relationships:", *patterns])

    def query(self, query: str, params: Mapping[str, Any] | None = None) -> list[dict[str, Any]]:
        """Return the rows as values of JSON, with secrets masked. Raise `StatementError` for a mistake or a write."""
        try:
            table = self._read(query, params)
        except StatementError as error:
            if error.problems[0].code != "Q503":
                raise
            if not self._allow_writes:
                error.add_note("This graph only reads. MemQLGraph(…, allow_writes=True) writes too.")
                raise
            table = self._source.execute(query, params)
        return [clean_value({name: _to_plain(value) for name, value in row.items()}) for row in table]

    def _read(self, query: str, params: Mapping[str, Any] | None = None) -> Table:
        """Run a query without what is forgotten, withheld or kept out of memory, since a model gets its rows."""
        variables = {"query": query, "params": to_parameters(params)}
        return self._source._run_statement(operations.TABLE_FOR_MODEL, variables)

    def refresh_schema(self) -> None:
        """Read the labels, types and properties that are in use. A chain keeps the schema that it was created with."""
        nodes: dict[str, dict[str, str]] = {}
        relations: defaultdict[str, dict[str, str]] = defaultdict(dict)
        patterns = []
        for row in self._read("CALL db.schema()"):
            start, type_, end = _parse_pattern(row["pattern"])
            properties = {name: each.upper() for name, each in row["properties"].items()}
            if start in _HIDDEN_LABELS:
                continue
            if not type_:
                nodes[start] = properties | self._describe_properties(start, properties)
            elif end not in _HIDDEN_LABELS:
                relations[type_] |= properties
                patterns.append({"start": start, "type": type_, "end": end})
        self._schema: dict[str, Any] = {
            "node_props": {label: _list_properties(each) for label, each in nodes.items()},
            "rel_props": {type_: _list_properties(each) for type_, each in relations.items() if each},
            "relationships": patterns,
            "metadata": {"constraint": [], "index": []},
        }

    def _describe_properties(self, label: str, types: Mapping[str, str]) -> dict[str, str]:
        notes = {name: note for (kind, name), note in _NOTES.items() if kind == label}
        for name in _LISTED_PROPERTIES.get(label, ()):
            rows = self._read(
                f"MATCH (n:{label}) WHERE n.{name} IS NOT NULL RETURN n.{name} AS value, count(*) AS count "
                f"ORDER BY count DESC, value LIMIT {LISTED_VALUES}"
            )
            if rows:
                notes[name] = f"such as {', '.join(repr(clean_value(row['value'])) for row in rows)}"
        common = _COMMON_PROPERTIES if label in _MEMORY_KINDS else {}
        return {name: f"{types[name]} ({note})" for name, note in notes.items()} | common

    def add_graph_documents(
        self,
        graph_documents: Sequence[Any],
        include_source: bool = False,
        baseEntityLabel: bool = False,  # noqa: N803 - as in Neo4jGraph
    ) -> None:
        """Merge the nodes of `GraphDocument`s by label and `id`, and their relationships by ends and type.

        With `include_source`, each text becomes a `Document` that MENTIONS its nodes. With `baseEntityLabel`, nodes are
        merged by `id` alone, and get the label `__Entity__`. After an error, repeat the call: nothing is added twice.
        """
        if not self._allow_writes:
            raise PermissionError("this graph only reads: create it with allow_writes=True")
        if include_source and any(document.source is None for document in graph_documents):
            raise TypeError("`include_source` needs a `source` in each document")
        server = self._source.graphql("{ me { principal } catalog { kinds { name } } }")
        kinds = {kind["name"] for kind in server["catalog"]["kinds"]}
        rows_by_clause = defaultdict(list)
        for document in graph_documents:
            for clause, row in _plan_merges(document, kinds, include_source, baseEntityLabel):
                rows_by_clause[clause].append(row)
        # Without the owner, an administrator would merge into the nodes of users.
        access = {"owner": server["me"]["principal"], "domain": self._domain}
        for clause, rows in rows_by_clause.items():
            for start in range(0, len(rows), BATCH_ROWS):
                self._source.execute(f"UNWIND $rows AS row {clause}", access, rows=rows[start : start + BATCH_ROWS])


def _plan_merges(
    document: Any, kinds: Collection[str], includes_source: bool, has_base_label: bool
) -> Iterator[tuple[str, dict[str, Any]]]:
    """Yield the clauses that write each node and relationship, with their row. Labels can't be parameters."""

    def merge(name: str, label: str, *, is_entity: bool = True) -> str:
        label = _quote(f"My{label}" if label in kinds else label)
        key = f"{{id: row.{name}, owner: $owner, domain: $domain}}"
        if has_base_label and is_entity:
            return f"MERGE ({name}:{_BASE_LABEL} {key}) SET {name}:{label}"
        return f"MERGE ({name}:{label} {key})"

    source_id, merge_source = None, merge("a", "Document", is_entity=False)
    if includes_source:
        text, metadata = document.source.page_content, document.source.metadata
        source_id = metadata.get("id") or hashlib.md5(text.encode(), usedforsecurity=False).hexdigest()
        properties = _to_properties({**metadata, "id": source_id, "text": text})
        yield f"{merge_source} SET a += row.properties", {"a": source_id, "properties": properties}
    for node in document.nodes:
        properties = _to_properties({**node.properties, "id": node.id})
        mention = f" {merge_source} MERGE (a)-[:MENTIONS]->(b)" if includes_source else ""
        row = {"a": source_id, "b": node.id, "properties": properties}
        yield f"{merge('b', node.type)} SET b += row.properties{mention}", row
    for each in document.relationships:
        ends, type_ = f"{merge('a', each.source.type)} {merge('b', each.target.type)}", each.type.replace(" ", "_")
        row = {"a": each.source.id, "b": each.target.id, "properties": _to_properties(each.properties)}
        yield f"{ends} MERGE (a)-[r:{_quote(type_.upper())}]->(b) SET r += row.properties", row


def _to_properties(values: Mapping[str, Any]) -> dict[str, Any]:
    """Rename the properties that have a meaning in MemQL, and write maps as JSON, since no property holds one."""
    properties = {}
    for name, value in values.items():
        has_map = any(isinstance(each, Mapping) for each in (value if isinstance(value, list) else [value]))
        properties[f"my_{name}" if name in _RESERVED_PROPERTIES else name] = (
            json.dumps(value, ensure_ascii=False, default=str) if has_map else value
        )
    return properties


def _to_plain(value: Any) -> Any:
    """Return times as ISO 8601 texts, and a plain node as its own properties, as Neo4j's graph does."""
    if isinstance(value, list):
        return list(map(_to_plain, value))
    if not isinstance(value, dict):
        return format_time(value) if isinstance(value, date | time | timedelta) else value

    if value.get("kind") == _PLAIN_KIND and str(value.get("id")).startswith("item_"):
        if isinstance(value.get("properties"), dict):  # It has them there if a name such as `id` is taken.
            value = value["properties"]
        else:
            value = {name: each for name, each in value.items() if name not in ("id", "kind", "labels")}
    return {name: _to_plain(each) for name, each in value.items()}


def _parse_pattern(pattern: str) -> list[str]:
    """Return the label, type and second label of a pattern of `db.schema()`. Those that it lacks are empty."""
    match = _PATTERN.fullmatch(pattern)
    assert match
    names = match.groups("")
    return [quoted.replace("``", "`") or bare for quoted, bare in zip(names[::2], names[1::2], strict=True)]


def _list_properties(types: Mapping[str, str]) -> list[dict[str, str]]:
    return [{"property": name if name.isidentifier() else _quote(name), "type": each} for name, each in types.items()]


def _quote(name: str) -> str:
    return f"`{name.replace('`', '``')}`"

"""Find the item that an earlier import has made of a line, by its external key and its values.

A line without a key gets one from its text, such as `task:order cups`. Different items can have the same text, so the
item with that key is the line's only if it has the line's values, or had them before it was corrected. Otherwise the
line has its `distinct_key`, which adds a digest of all values. So the result doesn't depend on the order of the lines,
or on the file that has them.
"""

from collections import defaultdict
from collections.abc import AsyncIterator, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any

from engine.model.item_names import normalize_name
from memql.errors import Refusal
from memql.types.values import parse_instant
from server.graphql_calls import PARTITION_REQUIRED, GraphQLClient
from server.importers.lines import ITEM_TYPES, TIME_FIELDS, ItemLine

KEYS_PER_REQUEST = 200
"""External keys in one request: with the histories of their items, well within the cost that a request may have."""

Node = Mapping[str, Any]

_ITEMS_QUERY = """
    query ($kind: String!, $keys: [String!], $owner: String, $first: Int!, $after: String) {
        items(
            kinds: [$kind], where: {externalKey: {in: $keys}, owner: {eq: $owner}}, first: $first, after: $after,
            lifecycle: [CURRENT, ENDED, UPCOMING, FORGOTTEN]
        ) {
            nodes { id externalKey %s }
            pageInfo { hasNextPage endCursor }
        }
    }
"""
_VERSIONS = "domain history { version properties validFrom validTo recordedAt provenance { position } }"
_RELATIONS_QUERY = """
    query ($id: ID!, $asOf: AsOf!, $first: Int!) {
        node(id: $id, asOf: $asOf) {
            ... on Item {
                relations(direction: OUT, kinds: ["PART_OF", "DEPENDS_ON"], first: $first) {
                    edges { node { kind } other { id externalKey ... on Goal { title } ... on Task { title } } }
                }
            }
        }
    }
"""
_RELATION_FIELDS = {"partOf": "PART_OF", "dependsOn": "DEPENDS_ON"}
_EMPTY_VALUES: tuple[object, ...] = (None, [], {})


@dataclass(frozen=True, slots=True)
class StoredItem:
    """An item that has a key of a line. `differences` are the fields in which it is not the line's item."""

    node: Node
    differences: Sequence[str] = ()

    @property
    def id(self) -> str:
        return str(self.node["id"])


async def find_principal(client: GraphQLClient) -> str | Refusal:
    """Return the principal of the requests, who owns what is imported unless another owner is given."""
    response = await client.execute("{ me { principal } }")
    return response if isinstance(response, Refusal) else str(response["me"]["principal"])


async def find_stored_items(
    client: GraphQLClient, lines: Sequence[ItemLine], owner: str
) -> list[StoredItem | None] | Refusal:
    """Return for each line the item with its distinct key, or else with its external key, or None. `owner` is that of
    the lines that name none."""
    scopes = [(ITEM_TYPES[line.type].kind, line.item.get("owner", owner)) for line in lines]
    keys: dict[tuple[str, str], set[str]] = defaultdict(set)
    for line, scope in zip(lines, scopes, strict=True):
        keys[scope].update(filter(None, (line.item["externalKey"], line.distinct_key)))
    nodes: dict[tuple[str, str], dict[str, Node]] = defaultdict(dict)
    for scope, scope_keys in keys.items():
        async for node in find_by_keys(client, *scope, sorted(scope_keys), _VERSIONS):
            if isinstance(node, Refusal):
                return node
            nodes[scope][node["externalKey"]] = node
    items: list[StoredItem | None] = []
    for line, scope in zip(lines, scopes, strict=True):
        if distinct_node := nodes[scope].get(line.distinct_key):
            items.append(StoredItem(distinct_node))
        elif keyed_node := nodes[scope].get(line.item["externalKey"]):
            differences = min((_compare_version(line, version) for version in keyed_node["history"]), key=len)
            all_differences = differences or await _compare_relations(client, line, keyed_node)
            if isinstance(all_differences, Refusal):
                return all_differences
            items.append(StoredItem(keyed_node, all_differences))
        else:
            items.append(None)
    return items


async def find_by_keys(
    client: GraphQLClient, kind: str, owner: str, keys: Sequence[str], selection: str
) -> AsyncIterator[Node | Refusal]:
    """Yield the items of one kind and owner with these external keys, also those that are forgotten or not valid now.
    A refusal is the last value."""
    for start in range(0, len(keys), KEYS_PER_REQUEST):
        chunk = keys[start : start + KEYS_PER_REQUEST]
        variables: dict[str, Any] = {"kind": kind, "owner": owner, "keys": chunk, "first": len(chunk)}
        while True:
            response = await client.execute(_ITEMS_QUERY % selection, **variables)
            if isinstance(response, Refusal):
                yield response
                return
            for node in response["items"]["nodes"]:
                yield node
            page = response["items"]["pageInfo"]
            if not page["hasNextPage"]:
                break
            variables["after"] = page["endCursor"]


# Comparisons


def _compare_version(line: ItemLine, version: Node) -> list[str]:
    """Return the fields in which a version of an item differs from a line."""
    properties = version["properties"]
    if line.type == "entity":
        return [*_find_entity_conflicts(line.item, properties), *find_entity_additions(line.item, properties)]
    stored = {**properties, "valid_from": version["validFrom"], "valid_to": version["validTo"]}
    defaults = {"status": "open", "validFrom": version["recordedAt"]}
    differences = []
    for field, name in ITEM_TYPES[line.type].fields.items():
        if field in ("externalKey", "owner", *_RELATION_FIELDS):
            continue
        value = line.item.get(field, defaults.get(field))
        # A date without a time of day may be stored as midnight in UTC, whatever the time zone of the import.
        written_value = line.local_times.get(field, value)
        if not any(_is_equal(field, each, stored.get(name)) for each in (value, written_value)):
            differences.append(field)
    return differences


def _is_equal(field: str, value: object, stored: object) -> bool:
    if field in TIME_FIELDS and isinstance(value, str) and isinstance(stored, str):
        return parse_instant(value) == parse_instant(stored)
    if field == "status":
        return str(value).lower() == str(stored).lower()
    return value == stored or (value in _EMPTY_VALUES and stored in _EMPTY_VALUES)


def _find_entity_conflicts(entity: Mapping[str, Any], properties: Mapping[str, Any]) -> Iterator[str]:
    """Yield the fields in which an entity contradicts a line. Unlike other items, it may have more than the line."""
    for field in ("name", "category"):
        if entity.get(field) and properties.get(field) and entity[field].casefold() != properties[field].casefold():
            yield field
    metadata = properties.get("metadata") or {}
    if any(metadata.get(name, value) != value for name, value in entity.get("metadata", {}).items()):
        yield "metadata"


def find_entity_additions(entity: Mapping[str, Any], properties: Mapping[str, Any]) -> dict[str, Any]:
    """Return the properties to set so that an entity has all that a line says. They are empty if the line contradicts
    it, since it is about another entity then."""
    if any(_find_entity_conflicts(entity, properties)):
        return {}
    aliases, metadata = properties.get("aliases") or [], properties.get("metadata") or {}
    merged = {
        "category": properties.get("category") or entity.get("category"),
        "aliases": [*aliases, *(alias for alias in entity.get("aliases", ()) if alias not in aliases)],
        "metadata": {**entity.get("metadata", {}), **metadata},
    }
    return {name: value for name, value in merged.items() if value and value != properties.get(name)}


async def _compare_relations(client: GraphQLClient, line: ItemLine, node: Node) -> list[str] | Refusal:
    """Return the fields in which the relations that an item was created with differ from those of a line."""
    if "partOf" not in ITEM_TYPES[line.type].fields:
        return []
    part_of = [line.item["partOf"]] if "partOf" in line.item else []
    references = {"partOf": part_of, "dependsOn": line.item.get("dependsOn", [])}
    created, count = node["history"][0], sum(map(len, references.values()))
    read = partial(client.execute, _RELATIONS_QUERY, id=node["id"], first=count + 1)
    response = await read(asOf={"position": created["provenance"]["position"]})
    if isinstance(response, Refusal) and response.problems[0].code == PARTITION_REQUIRED:
        response = await read(asOf={"time": created["recordedAt"]})
    if isinstance(response, Refusal):
        return response
    edges = response["node"]["relations"]["edges"] if response["node"] else []
    return [
        field
        for field, kind in _RELATION_FIELDS.items()
        if not _are_same_targets(references[field], [edge["other"] for edge in edges if edge["node"]["kind"] == kind])
    ]


def _are_same_targets(references: Iterable[object], targets: Iterable[Node]) -> bool:
    """Return whether each reference names one of the targets, by its ID, key or title, and each target is named."""
    texts = [each.get("id") or each.get("key") if isinstance(each, dict) else each for each in references]
    names = {normalize_name(str(text)) for text in texts}
    target_names = [{normalize_name(name) for name in target.values() if name} for target in targets]
    return all(names & each for each in target_names) and names <= set().union(*target_names)

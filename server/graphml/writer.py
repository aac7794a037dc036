"""Write items and relations of an export as GraphML, with labels and lists as APOC has them.

What GraphML has no type for is a string. Further attributes of its key, which other programs ignore, say what it is.
"""

import re
from collections.abc import Iterator, Mapping, Sequence, Set
from dataclasses import dataclass, field
from typing import Any, TypeAlias
from xml.sax.saxutils import escape, quoteattr

import orjson

from engine.database.query.parameters import to_microseconds
from memql.catalog.catalog import KINDS
from memql.types.plain_nodes import PLAIN_KIND, list_labels
from memql.types.temporal.python_conversion import TemporalValue, type_name
from memql.types.values import FOREVER, Value, from_json, to_plain_json

Change: TypeAlias = Mapping[str, Any]
"""The `item` or `relation` of a line of an export."""

_KINDS = {kind.name for kind in KINDS} - {PLAIN_KIND}
_TYPES = {bool: "boolean", int: "long", float: "double", str: "string"}
_NOT_XML = re.compile("[\x00-\x08\x0b\x0c\x0e-\x1f\ufffe\uffff]")
"""Characters that XML can't hold, even as references."""


@dataclass(slots=True)
class GraphSelection:
    """Collects the nodes with one of `labels`, or else those of the tenant's own graph, from the lines of an export.
    What has expired by `now`, in microseconds, is left out."""

    labels: Set[str]
    now: int
    nodes: dict[str, Change] = field(default_factory=dict)
    _relations: list[Change] = field(default_factory=list)

    def add_line(self, line: Mapping[str, Any]) -> None:
        change = line.get("item") or line.get("relation")
        if not change or change.get("erased") or (to_microseconds(change.get("validTo")) or FOREVER) <= self.now:
            return
        if "relation" in line:
            self._relations.append(change)
        elif self.labels & {change["kind"], *change.get("labels", ())} or not (self.labels or change["kind"] in _KINDS):
            self.nodes[change["id"]] = change

    def list_relations(self) -> list[Change]:
        return [each for each in self._relations if each["source"] in self.nodes and each["target"] in self.nodes]


def write_graphml(nodes: Sequence[Change], relations: Sequence[Change]) -> Iterator[bytes]:
    """Yield the lines of a file. Its nodes have their property `id` as ID, if that is a distinct string for all."""
    own_ids = {node["id"]: own for node in nodes if isinstance(own := node.get("properties", {}).get("id"), str)}
    has_own_ids = len({_NOT_XML.sub("\ufffd", each) for each in own_ids.values()}) == len(nodes)
    ids = {node["id"]: quoteattr(own_ids[node["id"]] if has_own_ids else node["id"]) for node in nodes}
    keys: dict[str, str] = {}
    elements = []
    for node in nodes:
        labels = "".join(f":{label}" for label in list_labels(node["kind"], node.get("labels", ())))
        properties = dict(node.get("properties", {}))
        if has_own_ids:
            del properties["id"]
        data = (f'<data key="labels">{escape(labels)}</data>' if labels else "") + _write_data("node", properties, keys)
        elements.append(f"<node id={ids[node['id']]} labels={quoteattr(labels)}>{data}</node>")
    for relation in relations:
        weight = {"weight": relation["weight"]} if relation.get("weight", 1) != 1 else {}
        data = f'<data key="label">{escape(relation["kind"])}</data>'
        data += _write_data("edge", weight | relation.get("properties", {}), keys)
        ends = f"source={ids[relation['source']]} target={ids[relation['target']]}"
        elements.append(f'<edge id="{relation["id"]}" {ends} label={quoteattr(relation["kind"])}>{data}</edge>')
    lines = (
        '<?xml version="1.0" encoding="UTF-8"?>',
        '<graphml xmlns="http://graphml.graphdrawing.org/xmlns">',
        '<key id="labels" for="node" attr.name="labels" attr.type="string"/>',
        '<key id="label" for="edge" attr.name="label" attr.type="string"/>',
        *(f'<key id="{key}" {declaration}/>' for declaration, key in keys.items()),
        '<graph edgedefault="directed">' if has_own_ids else '<graph edgedefault="directed" memql.ids="built-in">',
        *elements,
        "</graph>",
        "</graphml>",
    )
    return ((_NOT_XML.sub("\ufffd", line).replace("\r", "&#xD;") + "\n").encode() for line in lines)


def _write_data(tag: str, properties: Mapping[str, Any], keys: dict[str, str]) -> str:
    """Return the properties as elements, and add their keys to `keys`: one for each name and type."""
    parts = []
    for name, stored in properties.items():
        value = from_json(stored)
        key = keys.setdefault(f'for="{tag}" attr.name={quoteattr(name)} {_declare_type(value)}', f"d{len(keys)}")
        text = plain if isinstance(plain := to_plain_json(value), str) else orjson.dumps(plain).decode()
        parts.append(f'<data key="{key}">{escape(text)}</data>')
    return "".join(parts)


def _declare_type(value: Value) -> str:
    if type(value) in _TYPES:
        return f'attr.type="{_name_type(value)}"'
    member_types = {_name_type(each) for each in value} if isinstance(value, list) else set()
    if len(member_types) == 1 and "json" not in member_types:
        return f'attr.type="string" attr.list="{member_types.pop()}"'
    return f'attr.type="string" memql.type="{_name_type(value)}"'


def _name_type(value: Value) -> str:
    return type_name(value) if isinstance(value, TemporalValue) else _TYPES.get(type(value), "json")

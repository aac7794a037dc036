"""Write items and relations of an export as GraphML, with labels and lists as APOC has them.

What GraphML has no type for is a string. Further attributes of its key, which other programs ignore, say what it is.
A name has one key, as igraph demands. If its values have several types, those attributes stand at the values.
"""

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence, Set
from dataclasses import dataclass, field
from typing import Any, NamedTuple
from xml.sax.saxutils import escape, quoteattr

import orjson

from memql.catalog.kinds import KINDS
from memql.types.plain_nodes import PLAIN_KIND, list_labels
from memql.types.temporal.python_conversion import TemporalValue, type_name
from memql.types.values import FOREVER, Value, from_json, to_microseconds, to_plain_json

Change = Mapping[str, Any]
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
    node_keys = _Keys("node", "labels", (node.get("properties", {}) for node in nodes))
    edge_keys = _Keys("edge", "label", map(_read_edge_properties, relations))

    elements = []
    for node in nodes:
        labels = "".join(f":{label}" for label in list_labels(node["kind"], node.get("labels", ())))
        # The property `id` is data too, since APOC drops the IDs of nodes by default.
        data = node_keys.write_data(labels, node.get("properties", {}))
        elements.append(f"<node id={ids[node['id']]} labels={quoteattr(labels)}>{data}</node>")
    for relation in relations:
        data = edge_keys.write_data(relation["kind"], _read_edge_properties(relation))
        ends = f"source={ids[relation['source']]} target={ids[relation['target']]}"
        elements.append(f'<edge id="{relation["id"]}" {ends} label={quoteattr(relation["kind"])}>{data}</edge>')

    lines = (
        '<?xml version="1.0" encoding="UTF-8"?>',
        '<graphml xmlns="http://graphml.graphdrawing.org/xmlns">',
        *node_keys.declare(),
        *edge_keys.declare(),
        '<graph edgedefault="directed">' if has_own_ids else '<graph edgedefault="directed" memql.ids="built-in">',
        *elements,
        "</graph>",
        "</graphml>",
    )
    return ((_NOT_XML.sub("\ufffd", line).replace("\r", "&#xD;") + "\n").encode() for line in lines)


def _read_edge_properties(relation: Change) -> Mapping[str, Any]:
    weight = {"weight": relation["weight"]} if relation.get("weight", 1) != 1 else {}
    return {**weight, **relation.get("properties", {})}


class _ValueType(NamedTuple):
    """The type of a value, or of the members of a list."""

    name: str
    is_list: bool = False

    @property
    def own_attribute(self) -> str:
        return f'memql.{"list" if self.is_list else "type"}="{self.name}"'

    @property
    def key_attributes(self) -> str:
        is_standard = self.name in _TYPES.values()
        name = self.name if is_standard else "string"
        attributes = f'attr.type="string" attr.list="{name}"' if self.is_list else f'attr.type="{name}"'
        return attributes if is_standard else f"{attributes} {self.own_attribute}"


_EMPTY_LIST = _ValueType("json", is_list=True)


class _Keys:
    """The keys of all nodes or of all edges. `label_key` is the ID of the key for their labels or types."""

    def __init__(self, tag: str, label_key: str, all_properties: Iterable[Mapping[str, Any]]) -> None:
        self._tag = tag
        self._label_key = label_key
        types: defaultdict[str, set[_ValueType]] = defaultdict(set)
        for properties in all_properties:
            for name, stored in properties.items():
                types[name].add(_find_type(from_json(stored)))
        self._types = {name: _find_common_type(types[name]) for name in types}
        self._ids = {name: f"{tag[0]}{number}" for number, name in enumerate(types)}

    def declare(self) -> Iterator[str]:
        # A property keeps its name. APOC and TinkerPop find the labels by the ID of their key.
        label_name = self._label_key
        while label_name in self._types:
            label_name += "_"
        yield f'<key id="{self._label_key}" for="{self._tag}" attr.name="{label_name}" attr.type="string"/>'
        for name, type_ in self._types.items():
            yield f'<key id="{self._ids[name]}" for="{self._tag}" attr.name={quoteattr(name)} {type_.key_attributes}/>'

    def write_data(self, label: str, properties: Mapping[str, Any]) -> str:
        parts = [f'<data key="{self._label_key}">{escape(label)}</data>'] if label else []
        for name, stored in properties.items():
            value = from_json(stored)
            type_ = _find_type(value)
            attribute = "" if type_ == self._types[name] else f" {type_.own_attribute}"
            text = plain if isinstance(plain := to_plain_json(value), str) else orjson.dumps(plain).decode()
            parts.append(f'<data key="{self._ids[name]}"{attribute}>{escape(text)}</data>')
        return "".join(parts)


def _find_type(value: Value) -> _ValueType:
    if value == []:
        return _EMPTY_LIST
    member_types = {_name_type(member) for member in value} if isinstance(value, list) else set()
    if len(member_types) == 1 and "json" not in member_types:
        return _ValueType(member_types.pop(), is_list=True)
    return _ValueType(_name_type(value))


def _find_common_type(types: Set[_ValueType]) -> _ValueType:
    """Return a type as which other programs can read values of all these types."""
    is_list = any(type_.is_list for type_ in types)
    names = {type_.name for type_ in types if type_ != _EMPTY_LIST} or {"string"}
    if names == {"long", "double"}:
        names = {"double"}
    if len(names) == 1 and all(type_.is_list == is_list for type_ in types):
        return _ValueType(names.pop(), is_list)
    return _ValueType("string")


def _name_type(value: Value) -> str:
    return type_name(value) if isinstance(value, TemporalValue) else _TYPES.get(type(value), "json")

"""Read the nodes and edges of a GraphML file, with the types that its keys declare.

GraphML has no labels, lists or times. Labels and lists are read as APOC and TinkerPop write them, and times as
`writer.py` does.
"""

import json
import math
import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any
from xml.etree.ElementTree import Element, TreeBuilder
from xml.parsers import expat

from engine.database.query.parameters import apply_types
from engine.runtime.refusals import RefusedError
from memql.errors import invalid
from memql.functions.function import describe_value
from memql.types.values import INT64, TIME_TYPES, Value, ValueMismatch
from server.text_files import decode_text

MAX_DEFAULT_VALUES = 10_000_000
"""Each default is copied to each node or edge, so that a small file could fill the memory."""

_LINE = " line"
"""The attribute that holds the line of an element. No attribute of XML has a space in its name."""
_ROOT = re.compile(r"\s*(?:(?:<\?[^>]*>|<!--.*?-->|<!DOCTYPE[^\[>]*(?:\[.*?\])?\s*>)\s*)*+<(?:\w+:)?graphml\b", re.S)
_BOOLEANS = {"true": True, "1": True, "false": False, "0": False}
_INTEGERS, _FLOATS = ("int", "integer", "long", "short", "byte"), ("float", "double")
_BUILT_IN_NAMES = ("owner", "domain", "external_key", "metadata")
"""Properties of a node that a file must not set by chance: the first two decide who sees it."""


@dataclass(frozen=True, slots=True)
class GraphElement:
    """A node with its labels and ID, or an edge with its type, if it has one, and the IDs of its ends."""

    line: int
    names: tuple[str, ...]
    ids: tuple[str, ...]
    properties: dict[str, Value]


@dataclass(slots=True)
class GraphFile:
    nodes: list[GraphElement] = field(default_factory=list)
    edges: list[GraphElement] = field(default_factory=list)
    notices: dict[str, None] = field(default_factory=dict)


def is_graphml(head: str) -> bool:
    return bool(_ROOT.match(head))


def read_graphml(data: bytes, file_name: str) -> GraphFile:
    """Return the graphs of a file, nested ones included, as one. Raise `RefusedError` at its first mistake."""
    return _Reader(file_name).read(data)


class _Reader:
    def __init__(self, file_name: str) -> None:
        self._file_name, self._result = file_name, GraphFile()
        self._keys: dict[str, dict[str, Element]] = {"node": {}, "edge": {}}
        self._defaults: dict[str, list[tuple[str, Element]]] = {"node": [], "edge": []}
        self._has_labels = False

    def read(self, data: bytes) -> GraphFile:
        root = self._parse_xml(data)
        if root.tag != "graphml":
            raise self._error(root, f"the file begins with <{root.tag[:80]}>", "GraphML begins with <graphml>")
        for element in root.iter("hyperedge"):
            raise self._error(element, "hyperedges can't be imported", "replace it with a node and an edge to each end")
        for key in root.iter("key"):
            for tag in self._keys if key.get("for", "all") == "all" else self._keys.keys() & {key.get("for")}:
                self._keys[tag][key.get("id", "")] = key
                self._defaults[tag] += [(key.get("id", ""), default) for default in key.findall("default")]
        if sum(len(each) * len(list(root.iter(tag))) for tag, each in self._defaults.items()) > MAX_DEFAULT_VALUES:
            message = f"the defaults of the keys add up to more than {MAX_DEFAULT_VALUES:,} values"
            raise self._error(root, message, "remove the defaults that you don't need")
        graphs = list(root.iter("graph"))
        nodes: dict[str, GraphElement] = {}
        for graph, element in ((each, child) for each in graphs for child in each.findall("node")):
            node = self._read_node(element, keeps_id=graph.get("memql.ids") != "built-in")
            if (first := nodes.setdefault(node.ids[0], node)) is not node:
                raise self._error(element, f"the node in line {first.line} has the same id", "give each its own id")
        self._result.nodes += nodes.values()
        for graph, element in ((each, child) for each in graphs for child in each.findall("edge")):
            self._result.edges.append(self._read_edge(element, nodes))
            if element.get("directed", graph.get("edgedefault")) in ("false", "undirected"):
                notice = "an undirected edge is one relation: match it with -[]-, or the option direction: 'both'"
                self._result.notices[notice] = None
        return self._result

    def _parse_xml(self, data: bytes) -> Element:
        parser, builder = expat.ParserCreate(namespace_separator=" "), TreeBuilder()

        def start(name: str, attributes: dict[str, str]) -> None:
            builder.start(name.rpartition(" ")[2], attributes | {_LINE: str(parser.CurrentLineNumber)})

        def refuse_definitions(*_: object) -> None:
            # Entities can expand to gigabytes or name files, and default attributes multiply as well.
            message = "the file defines or uses entities or attributes of a DOCTYPE, which are not read"
            raise self._error(parser.CurrentLineNumber, message, "write their values into the text")

        parser.StartElementHandler, parser.CharacterDataHandler = start, builder.data
        parser.EndElementHandler = lambda name: builder.end(name.rpartition(" ")[2])
        parser.EntityDeclHandler = parser.AttlistDeclHandler = parser.SkippedEntityHandler = refuse_definitions
        text: str | bytes = data
        with suppress(UnicodeDecodeError):  # Editors change the encoding, but not the declaration that names it.
            text = decode_text(data)
        try:
            parser.Parse(text, True)
        except expat.ExpatError as error:
            hint = "check that the file is complete, is in UTF-8, and has &amp; and &lt; for & and <"
            raise self._error(error.lineno, f"this is not XML: {expat.ErrorString(error.code)}", hint) from None
        except (LookupError, ValueError):
            raise self._error(1, "the encoding of the file is not supported", "save it as UTF-8") from None
        return builder.close()

    def _read_node(self, element: Element, *, keeps_id: bool) -> GraphElement:
        if (node_id := element.get("id")) is None:
            raise self._error(element, "the node has no id", 'write <node id="…">')
        labels = element.get("labels", "")
        properties: dict[str, Value] = {"id": node_id} if keeps_id else {}
        for key_id, name, value in self._read_data(element):
            is_labels = name == "labels" and str(value).startswith(":") and (not labels or key_id == "labels")
            if is_labels or name == "labelV":
                labels = str(value)
            elif name in _BUILT_IN_NAMES and not (name == "metadata" and isinstance(value, dict)):
                properties[f"graphml_{name}"] = value
                self._result.notices[f"`{name}` has a meaning in MemQL, and is imported as `graphml_{name}`"] = None
            else:
                properties[name] = value
        self._has_labels |= bool(labels)
        names = tuple(dict.fromkeys(filter(None, labels.split(":"))))
        return GraphElement(_line(element), names, (node_id,), properties)

    def _read_edge(self, element: Element, nodes: Mapping[str, GraphElement]) -> GraphElement:
        for end in ("source", "target"):
            if element.get(end) not in nodes:
                message = f"the {end} of the edge, {describe_value(element.get(end))}, is not the id of a node"
                raise self._error(element, message, "add that node, or correct the id")
        kind, properties = element.get("label", ""), {}
        for key_id, name, value in self._read_data(element):
            # Where nodes have no labels, as in Gephi's files, that of an edge is a caption.
            if name == "labelE" or (name == "label" and (key_id == "label" if kind else self._has_labels)):
                kind = str(value).removeprefix(":")
            else:
                properties[name] = value
        ids = (element.attrib["source"], element.attrib["target"])
        return GraphElement(_line(element), (kind,) if kind else (), ids, properties)

    def _read_data(self, element: Element) -> Iterator[tuple[str, str, Value]]:
        """Yield the ID of the key, the name and the value of each property, the defaults first."""
        own_data = [(data.get("key", ""), data) for data in element.findall("data")]
        for key_id, data in dict(self._defaults[element.tag] + own_data).items():
            key = self._keys[element.tag].get(key_id, data)  # Gephi leaves some keys undeclared.
            name = key.get("attr.name") or key_id
            if len(data) or "yfiles.type" in key.attrib:  # A drawing, of which only the caption is data.
                parts = (each for each in data.iter() if each.tag in ("NodeLabel", "EdgeLabel", "Label", "Label.Text"))
                if caption := next(filter(None, ((each.get("Text") or each.text or "").strip() for each in parts)), ""):
                    yield key_id, "label", caption
                continue
            type_name = key.get("memql.type") or key.get("attr.type", "string").lower()
            member_type, text = key.get("attr.list"), data.text or ""
            try:
                value = _parse_list(text, member_type) if member_type else _parse_value(text, type_name)
            except (ValueError, KeyError, RecursionError):
                expected = f"list of {member_type}" if member_type else type_name
                message = f"`{name[:80]}` has the type {expected[:80]}, but is {describe_value(text)}"
                raise self._error(data, message, "correct the value, or give its key the type string") from None
            if value is not None and (value != "" or data.tag != "default"):
                yield key_id, name, value

    def _error(self, place: Element | int, message: str, hint: str) -> RefusedError:
        line = place if isinstance(place, int) else _line(place)
        return RefusedError(invalid("INVALID_GRAPHML", message, f"{self._file_name}:{line}", hint))


def _line(element: Element) -> int:
    return int(element.attrib[_LINE])


def _parse_list(text: str, member_type: str) -> Value:
    if not isinstance(members := json.loads(text.strip() or "null"), list | None):
        raise ValueError(text)
    return members and [None if each is None else _parse_value(str(each), member_type) for each in members]


def _parse_value(text: str, type_name: str) -> Value:
    """Return a value of this type, or None for a missing one. Raise `ValueError` or `KeyError` if it is none."""
    if type_name == "string":
        return text
    if not (text := text.strip()) or text.lower() == "nan":  # igraph writes NaN for a missing number.
        return None
    if type_name in _INTEGERS:
        value: Any = int(text.removesuffix(".0"))
    elif type_name in _FLOATS:
        value = float(text)
    elif type_name in TIME_TYPES:
        value = apply_types(text, type_name)
    else:
        value = json.loads(text) if type_name == "json" else {"boolean": _BOOLEANS}[type_name][text.lower()]
    is_too_large = (type(value) is int and value not in INT64) or (type(value) is float and math.isinf(value))
    if is_too_large or isinstance(value, ValueMismatch):
        raise ValueError(text)
    result: Value = value
    return result

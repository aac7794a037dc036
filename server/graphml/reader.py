"""Read the nodes and edges of a GraphML file, with the types that its keys declare.

GraphML has no labels, lists or times. Labels and lists are read as APOC and TinkerPop write them, and times as
`writer.py` does.

The file is parsed twice, first for its keys. Only one node or edge is a tree of elements at a time: the tree of a whole
file would take twenty times its size.
"""

import json
import math
import re
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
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
_RENAMED_LABELS = {"Event": "GraphmlEvent", "Stream": "GraphmlStream"}
"""Kinds that only the recording of messages creates."""


@dataclass(frozen=True, slots=True)
class GraphElement:
    """A node with its labels and ID, or an edge with its type, if it has one, and the IDs of its ends."""

    line: int
    names: tuple[str, ...]
    ids: tuple[str, ...]
    property_names: tuple[str, ...]
    """Shared among elements, since a dictionary for each would double the memory."""
    values: tuple[Value, ...]

    @property
    def properties(self) -> dict[str, Value]:
        return dict(zip(self.property_names, self.values, strict=True))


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


_Handler = Callable[[Element, Element], None]
"""Takes a complete element, and its parent without any children."""


class _ElementStream:
    """Passes the elements with certain tags to their handlers, and keeps none. If one is within another, it is no part
    of that one's tree. `counts` has the number of elements by tag, and `root` is without its children."""

    def __init__(self, parser: expat.XMLParserType, handlers: Mapping[str, _Handler]) -> None:
        self._parser = parser
        self._handlers = handlers
        self.root = Element("")
        self.counts = Counter[str]()
        self._ancestors = [self.root]
        self._builders: list[TreeBuilder] = []
        parser.StartElementHandler = self._start
        parser.EndElementHandler = self._end
        parser.CharacterDataHandler = self._add_text

    def _start(self, name: str, attributes: dict[str, str]) -> None:
        tag = name.rpartition(" ")[2]
        attributes[_LINE] = str(self._parser.CurrentLineNumber)
        self._ancestors.append(Element(tag, attributes))
        self.root = self._ancestors[1]
        self.counts[tag] += 1
        if tag in self._handlers:
            self._builders.append(TreeBuilder())
        if self._builders:
            self._builders[-1].start(tag, attributes)

    def _add_text(self, text: str) -> None:
        if self._builders:
            self._builders[-1].data(text)

    def _end(self, _name: str) -> None:
        tag = self._ancestors.pop().tag
        if self._builders:
            self._builders[-1].end(tag)
        if tag in self._handlers:
            self._handlers[tag](self._builders.pop().close(), self._ancestors[-1])


class _Reader:
    def __init__(self, file_name: str) -> None:
        self._file_name, self._result = file_name, GraphFile()
        self._keys: dict[str, dict[str, Element]] = {"node": {}, "edge": {}}
        self._defaults: dict[str, list[tuple[str, Element]]] = {"node": [], "edge": []}
        self._has_labels = False
        self._nodes: dict[str, GraphElement] = {}
        self._shared_names: dict[tuple[str, ...], tuple[str, ...]] = {}

    def read(self, data: bytes) -> GraphFile:
        encoding = None
        with suppress(UnicodeDecodeError):  # Editors change the encoding, but not the declaration that names it.
            data = decode_text(data).encode()
            encoding = "utf-8"

        outline = self._parse_xml(data, encoding, {"key": self._add_key, "hyperedge": self._refuse_hyperedge})
        root = outline.root
        if root.tag != "graphml":
            raise self._error(root, f"the file begins with <{root.tag[:80]}>", "GraphML begins with <graphml>")
        if sum(len(defaults) * outline.counts[tag] for tag, defaults in self._defaults.items()) > MAX_DEFAULT_VALUES:
            message = f"the defaults of the keys add up to more than {MAX_DEFAULT_VALUES:,} values"
            raise self._error(root, message, "remove the defaults that you don't need")

        self._parse_xml(data, encoding, {"node": self._add_node, "edge": self._add_edge})
        self._result.nodes = sorted(self._nodes.values(), key=lambda node: node.line)
        for index, edge in enumerate(self._result.edges):
            self._result.edges[index] = self._complete_edge(edge)
        return self._result

    def _parse_xml(self, data: bytes, encoding: str | None, handlers: Mapping[str, _Handler]) -> _ElementStream:
        parser = expat.ParserCreate(encoding, namespace_separator=" ")
        stream = _ElementStream(parser, handlers)

        def refuse_definitions(*_: object) -> None:
            # Entities can expand to gigabytes or name files, and default attributes multiply as well.
            message = "the file defines or uses entities or attributes of a DOCTYPE, which are not read"
            raise self._error(parser.CurrentLineNumber, message, "write their values into the text")

        parser.EntityDeclHandler = parser.AttlistDeclHandler = parser.SkippedEntityHandler = refuse_definitions
        try:
            parser.Parse(data, True)
        except expat.ExpatError as error:
            hint = "check that the file is complete, is in UTF-8, and has &amp; and &lt; for & and <"
            raise self._error(error.lineno, f"this is not XML: {expat.ErrorString(error.code)}", hint) from None
        except LookupError, ValueError:
            raise self._error(1, "the encoding of the file is not supported", "save it as UTF-8") from None
        return stream

    def _refuse_hyperedge(self, element: Element, _parent: Element) -> None:
        raise self._error(element, "hyperedges can't be imported", "replace it with a node and an edge to each end")

    def _add_key(self, key: Element, _parent: Element) -> None:
        for tag in self._keys if key.get("for", "all") == "all" else self._keys.keys() & {key.get("for")}:
            self._keys[tag][key.get("id", "")] = key
            self._defaults[tag] += [(key.get("id", ""), default) for default in key.findall("default")]

    def _add_node(self, element: Element, parent: Element) -> None:
        if parent.tag != "graph":
            return
        if (node_id := element.get("id")) is None:
            raise self._error(element, "the node has no id", 'write <node id="…">')
        if first := self._nodes.get(node_id):
            raise self._error(element, f"the node in line {first.line} has the same id", "give each its own id")

        labels = element.get("labels", "")
        properties: dict[str, Value] = {} if parent.get("memql.ids") == "built-in" else {"id": node_id}
        for key_id, name, value in self._read_data(element):
            # Beside the attribute, a key that only has such a name is a property of the node's own.
            role = key_id if "labels" in element.attrib else name
            if role == "labelV" or (role == "labels" and str(value).startswith(":")):
                labels = str(value)
            elif name in _BUILT_IN_NAMES and not (name == "metadata" and isinstance(value, dict)):
                properties[f"graphml_{name}"] = value
                self._note_renaming(name, f"graphml_{name}")
            else:
                properties[name] = value

        self._has_labels |= bool(labels)
        names = [name for name in labels.split(":") if name]
        for name in filter(_RENAMED_LABELS.__contains__, names):
            self._note_renaming(name, _RENAMED_LABELS[name])
        stored_names = tuple(dict.fromkeys(_RENAMED_LABELS.get(name, name) for name in names))
        self._nodes[node_id] = self._create_element(_line(element), stored_names, (node_id,), properties)

    def _note_renaming(self, name: str, new_name: str) -> None:
        self._result.notices[f"`{name}` has a meaning in MemQL, and is imported as `{new_name}`"] = None

    def _add_edge(self, element: Element, parent: Element) -> None:
        if parent.tag != "graph":
            return
        for end in ("source", "target"):
            if end not in element.attrib:
                raise self._error(element, f"the edge has no {end}", 'write <edge source="…" target="…">')
        if element.get("directed", parent.get("edgedefault")) in ("false", "undirected"):
            notice = "an undirected edge is one relation: match it with -[]-, or the option direction: 'both'"
            self._result.notices[notice] = None

        kind = element.get("label", "")
        properties = {}
        for key_id, name, value in self._read_data(element):
            is_type = key_id in ("label", "labelE") if element.get("label") else name == "labelE"
            if is_type:
                kind = str(value).removeprefix(":")
            else:
                properties[name] = value
        ids = self._share_ids((element.attrib["source"], element.attrib["target"]))
        self._result.edges.append(self._create_element(_line(element), (kind,) if kind else (), ids, properties))

    def _complete_edge(self, edge: GraphElement) -> GraphElement:
        """Check and settle what depends on all nodes, which may come after the edge."""
        for end, node_id in zip(("source", "target"), edge.ids, strict=True):
            if node_id not in self._nodes:
                message = f"the {end} of the edge, {describe_value(node_id)}, is not the id of a node"
                raise self._error(edge.line, message, "add that node, or correct the id")
        # Where nodes have no labels, as in Gephi's files, that of an edge is a caption.
        if edge.names or not self._has_labels or "label" not in edge.property_names:
            return edge
        properties = edge.properties
        kind = str(properties.pop("label")).removeprefix(":")
        return self._create_element(edge.line, (kind,) if kind else (), edge.ids, properties)

    def _share_ids(self, ids: tuple[str, ...]) -> tuple[str, ...]:
        """Return the nodes' own strings for these IDs, so that an edge needs no copies."""
        return tuple(self._nodes[id_].ids[0] if id_ in self._nodes else id_ for id_ in ids)

    def _create_element(
        self, line: int, names: tuple[str, ...], ids: tuple[str, ...], properties: Mapping[str, Value]
    ) -> GraphElement:
        share = self._shared_names.setdefault
        property_names = tuple(properties)
        values = tuple(properties.values())
        return GraphElement(line, share(names, names), ids, share(property_names, property_names), values)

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
            declaration = data if data.get("memql.type") or data.get("memql.list") else key
            type_name = declaration.get("memql.type") or declaration.get("attr.type", "string").lower()
            member_type = declaration.get("memql.list") or declaration.get("attr.list")
            text = data.text or ""
            try:
                value = _parse_list(text, member_type) if member_type else _parse_value(text, type_name)
            except ValueError, KeyError, RecursionError:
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

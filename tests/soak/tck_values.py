"""Values in the notation of openCypher's conformance suite, and their comparison.

They have a parser of their own: with MemQL's, a mistake in reading a literal would be on both sides of a comparison.
"""

import math
import re
from collections import Counter
from collections.abc import Hashable
from dataclasses import dataclass

_TOKEN = re.compile(r"'(?:\\.|[^'\\])*'|`[^`]*`|-?[\d.]+(?:[eE][-+]?\d+)?|-Inf|\w+|<-|->|\S", re.DOTALL)
_CONSTANTS = {"null": None, "true": True, "false": False}
_ESCAPES = {"n": "\n", "t": "\t", "r": "\r", "b": "\b", "f": "\f"}


@dataclass
class Node:
    labels: frozenset[str]
    properties: dict


@dataclass
class Rel:
    kind: str
    properties: dict


@dataclass
class Path:
    nodes: list[Node]
    relations: list[Rel]
    is_forward: list[bool]


def parse_value(text: str):
    """Parse a value such as `[1, (:A {name: 'x'})]`. Raise ValueError if the text is none."""
    parser = _ValueParser(text)
    value = parser.read_value()
    parser.expect("")
    return value


def comparison_key(value, *, ignores_list_order: bool = False) -> Hashable:
    """Return a key that is equal for equal values of the same type: 1, 1.0 and true differ, and NaN equals NaN."""

    def key(value) -> Hashable:
        match value:
            case list() if ignores_list_order:
                return list, frozenset(Counter(map(key, value)).items())
            case list():
                return list, tuple(map(key, value))
            case dict():
                return dict, frozenset((name, key(each)) for name, each in value.items())
            case Node():
                return Node, value.labels, key(value.properties)
            case Rel():
                return Rel, value.kind, key(value.properties)
            case Path():
                return Path, tuple(map(key, value.nodes + value.relations)), tuple(value.is_forward)
            case float() if math.isnan(value):
                return float, "NaN"
        return type(value), value

    return key(value)


class _ValueParser:
    def __init__(self, text: str) -> None:
        self._text = text
        self._tokens = ["", *reversed(_TOKEN.findall(text))]

    def read_value(self):
        token = self._take()
        match token:
            case "[" if self._tokens[-1] == ":":
                return self._read_relation()
            case "[":
                return self._read_sequence(self.read_value, "]")
            case "{":
                return self._read_map()
            case "(":
                return self._read_node()
            case "<":
                return self._read_path()
        if token in _CONSTANTS:
            return _CONSTANTS[token]
        if token.startswith("'"):
            return re.sub(r"\\(.)", lambda escape: _ESCAPES.get(escape[1], escape[1]), token[1:-1])
        return int(token) if token.lstrip("-").isdigit() else float(token)

    def expect(self, token: str) -> None:
        if not self._accept(token):
            raise ValueError(f"expected {token or 'the end'} in the value {self._text}")

    def _accept(self, token: str) -> bool:
        is_next = self._tokens[-1] == token
        if is_next:
            self._tokens.pop()
        return is_next

    def _take(self) -> str:
        if not self._tokens[-1]:
            raise ValueError(f"the value {self._text} is incomplete")
        return self._tokens.pop()

    def _read_sequence(self, read_element, end: str) -> list:
        elements = []
        while not self._accept(end):
            if elements:
                self.expect(",")
            elements.append(read_element())
        return elements

    def _read_map(self) -> dict:
        return dict(self._read_sequence(self._read_entry, "}"))

    def _read_entry(self) -> tuple:
        name = self._take().strip("`")
        self.expect(":")
        return name, self.read_value()

    def _read_element(self, end: str) -> tuple[list[str], dict]:
        """Return the labels and properties of a node or relation whose opening bracket was read."""
        labels = []
        while self._accept(":"):
            labels.append(self._take().strip("`"))
        properties = self._read_map() if self._accept("{") else {}
        self.expect(end)
        return labels, properties

    def _read_node(self) -> Node:
        labels, properties = self._read_element(")")
        return Node(frozenset(labels), properties)

    def _read_relation(self) -> Rel:
        (kind,), properties = self._read_element("]")
        return Rel(kind, properties)

    def _read_path(self) -> Path:
        path = Path([self.read_value()], [], [])
        while not self._accept(">"):
            is_forward = self._take() == "-"
            path.relations.append(self.read_value())
            self.expect("->" if is_forward else "-")
            path.nodes.append(self.read_value())
            path.is_forward.append(is_forward)
        return path

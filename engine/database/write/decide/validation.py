"""Validate the input of commands: texts, names, numbers, times and properties, against the catalog and the limits.

A `Validator` collects all problems of a command, each with its place, so that a client can correct them at once.
"""

import math
from array import array
from collections.abc import Mapping, Sequence
from datetime import datetime

import numpy as np
import orjson

from engine.limits import Limits
from engine.model.commands import Embedding, Values
from engine.model.events import Vector
from engine.model.principal import Principal
from engine.runtime.refusals import RefusedError
from memql.catalog.catalog import PROPERTY_NAME, Catalog
from memql.catalog.kinds import ADDED_PROPERTIES, PAYLOAD_KINDS, RESERVED, Property
from memql.errors import Problem, Reason, Refusal, forbidden, over_limit, suggest_name
from memql.types.plain_nodes import ACCESS_PROPERTIES, PLAIN_KIND, rename_hint
from memql.types.values import (
    FOREVER,
    Value,
    ValueMismatch,
    check_printable,
    check_text,
    convert_value,
    micros,
    to_json,
)

MAX_PROBLEMS = 20
"""Maximum number of problems that one refusal reports."""


class Validator:
    """Collects the problems of one command. An exceeded limit is reported alone, without the other problems."""

    def __init__(self, catalog: Catalog, limits: Limits) -> None:
        self.catalog = catalog
        self.limits = limits
        self.problems: list[Problem] = []
        self._limit_refusal: Refusal | None = None

    def refusal(self) -> Refusal | None:
        """Return a refusal with the collected problems, or None if there are none."""
        if self._limit_refusal:
            return self._limit_refusal
        return Refusal(Reason.INVALID, tuple(self.problems[:MAX_PROBLEMS])) if self.problems else None

    def raise_problems(self) -> None:
        """Raise `RefusedError` if there are problems."""
        if refusal := self.refusal():
            raise RefusedError(refusal)

    def add_problem(self, code: str, message: str, place: str, hint: str = "") -> None:
        self.problems.append(Problem(code, message, place, hint))

    def check_limit(self, limit: str, count: int, place: str) -> bool:
        """Check a count against the limit of that name. Return whether it is within the limit."""
        maximum = getattr(self.limits, limit)
        if count > maximum and not self._limit_refusal:
            self._limit_refusal = over_limit(limit, maximum, count, place)
        return bool(count <= maximum)

    def check_text(self, text: str, place: str) -> None:
        """Check a text for people to read and search: not empty, and of limited length."""
        if not text or text.isspace():
            self.add_problem("EMPTY", "there is no text here", place, "write something, or omit the entry")
        elif self.check_limit("text_characters", len(text), place) and (mismatch := check_text(text)):
            self.add_problem("BAD_CHARACTER", mismatch.message, place, "remove it")

    def check_reason(self, reason: str | None) -> None:
        if reason is not None:
            self.check_text(reason, "reason")

    def check_key(self, key: str | None, place: str) -> None:
        """Check an external key."""
        self.check_name(key, place, "key_characters")

    def check_name(self, name: str | None, place: str, limit: str = "name_characters") -> None:
        """Check a short text of one line: a name, key, role or label."""
        if name is None:
            return
        if not name.strip():
            self.add_problem("EMPTY", "a name is expected", place, "give one, or omit it")
        elif self.check_limit(limit, len(name), place):
            mismatch = check_printable(name)
            if mismatch or "\n" in name or "\r" in name or "\t" in name:
                message = mismatch.message if mismatch else "a name must be a single line"
                self.add_problem("BAD_CHARACTER", message, place, "remove it")

    def check_fraction(self, value: float | None, place: str) -> None:
        if value is not None and not 0 <= value <= 1:
            self.add_problem("OUT_OF_RANGE", f"{value} is not between 0 and 1", place)

    def check_weight(self, weight: float, place: str) -> None:
        if not math.isfinite(weight):
            self.add_problem("OUT_OF_RANGE", "a weight is a finite number", place)

    def resolve_valid_time(
        self, start: datetime | None, end: datetime | None, place: str, default_start: int, default_end: int = FOREVER
    ) -> tuple[int, int]:
        """Return the valid time in microseconds, end exclusive, with the defaults for missing bounds."""
        if start is None and end is None:
            return default_start, default_end
        valid_from = self.resolve_time(start, default_start, f"{place}valid_from")
        valid_to = self.resolve_time(end, default_end, f"{place}valid_to")
        if valid_to <= valid_from:
            self.add_problem(
                "BAD_TIME", "the end is not after the start", f"{place}valid_to", "`valid_to` is exclusive"
            )
        return valid_from, valid_to

    def resolve_time(self, time: datetime | None, default: int, place: str) -> int:
        """Return a time in microseconds, or `default` if it is None."""
        if time is None:
            return default
        try:
            return micros(time)
        except OverflowError:
            self.add_problem("BAD_TIME", "this time is out of range in UTC", place, "years 1 to 9999 are supported")
            return default

    def check_properties(
        self,
        kind: str,
        declared_properties: Mapping[str, Property],
        values: Values,
        place: str,
        *,
        is_plain: bool = False,
    ) -> dict[str, Value]:
        """Return the properties converted to their declared types. Null is kept; it removes a property. Plain nodes
        and their relations (`is_plain`) take almost any name."""
        reserved_names = ACCESS_PROPERTIES if kind == PLAIN_KIND else () if is_plain else RESERVED
        properties: dict[str, Value] = {}
        for name, value in values.items():
            property_place = f"{place}{name}"
            if name in reserved_names:
                self.add_problem("RESERVED_NAME", f"`{name}` is not a property that can be set", property_place)
            elif name in declared_properties:
                type_name = self._choose_type(kind, declared_properties[name], value)
                limit = "payload_characters" if name == "payload" and kind in PAYLOAD_KINDS else "text_characters"
                properties[name] = self._convert_value(value, type_name, property_place, limit)
            elif is_plain or kind == PLAIN_KIND:
                self.check_name(name, property_place)
                properties[name] = self._convert_value(value, "any", property_place)
            elif not self.catalog.open:
                hint = suggest_name(name, declared_properties) or f"declare it for {kind} with `declareProperty`"
                self.add_problem("UNKNOWN_PROPERTY", f"`{kind}` has no property `{name[:80]}`", property_place, hint)
            elif not PROPERTY_NAME.match(name):
                self.add_problem("BAD_NAME", "a property's name is letters, digits and _", property_place)
            else:
                properties[name] = self._convert_value(value, "any", property_place)
        return properties

    def _choose_type(self, kind: str, declaration: Property, value: object) -> str:
        """Return the type that a value must have. Before a property was built in, an open catalog took any value under
        its name, and still does."""
        was_undeclared = self.catalog.open and ADDED_PROPERTIES.get((kind, declaration.name)) == declaration.type
        is_other_type = was_undeclared and isinstance(convert_value(value, declaration.type), ValueMismatch)
        return "any" if is_other_type else declaration.type

    def _convert_value(self, value: object, type_name: str, place: str, text_limit: str = "text_characters") -> Value:
        converted_value = convert_value(value, type_name)
        if isinstance(converted_value, ValueMismatch):
            self.add_problem("INVALID_TYPE", converted_value.message, place + converted_value.place)
            return None
        if isinstance(converted_value, str):
            self.check_limit(text_limit, len(converted_value), place)
        elif isinstance(converted_value, list):
            self.check_limit("list_members", len(converted_value), place)
        return converted_value

    def check_size(self, properties: Mapping[str, Value], place: str) -> None:
        """Check the total size of an item's properties."""
        total = 0
        for value in properties.values():
            total += len(value) if isinstance(value, str) else 8 if not isinstance(value, list | dict) else 0
            if isinstance(value, list | dict):
                total += len(orjson.dumps(to_json(value)))
        self.check_limit("properties_bytes", total, place)

    def check_labels(self, labels: Sequence[str], place: str, *, is_plain: bool = False) -> tuple[str, ...]:
        self.check_limit("list_members", len(labels), place)
        for index, label in enumerate(labels):
            label_place = f"{place}[{index}]"
            self.check_name(label, label_place)
            kind = self.catalog.kinds.get(label)
            if is_plain and kind and not kind.is_declared:
                self.add_problem(
                    "RESERVED_NAME", f"a plain node cannot have `{label}`", label_place, rename_hint(label)
                )
            elif not (is_plain or kind or self.catalog.open or label in self.catalog.labels):
                hint = (
                    suggest_name(label, {*self.catalog.labels, *self.catalog.kinds}) or "declare it with `declareLabel`"
                )
                self.add_problem("UNKNOWN_LABEL", f"no label `{label[:80]}`", label_place, hint)
        return tuple(dict.fromkeys(labels))

    def check_plain_permission(self, principal: Principal) -> None:
        """Raise `RefusedError` unless the operator lets the principal write plain nodes."""
        if not self.limits.allows_plain_nodes(is_admin=principal.admin):
            message = f"you may not write plain nodes (`limits.plain_nodes` is `{self.limits.plain_nodes}`)"
            raise RefusedError(forbidden("FORBIDDEN", message, "", "use a built-in kind, or ask the operator"))

    def check_embedding(self, embedding: Embedding | None, text: str, place: str) -> Vector | None:
        """Return the vector to record: float32, finite, not zero."""
        if embedding is None:
            return None
        if not text:
            self.add_problem("NO_TEXT", "there is no text for this embedding", place)
            return None
        self.check_name(embedding.model, f"{place}.model")
        numbers, passages = embedding.vector, embedding.passages
        count = max(1, len(passages))
        if len(numbers) % (4 * count if isinstance(numbers, bytes) else count):
            self.add_problem("BAD_VECTOR", "the length must be a multiple of 4 bytes (float32)", f"{place}.vector")
            return None
        # `array` and `vdot` return infinity for numbers that are too large; other functions of numpy also warn.
        data = numbers if isinstance(numbers, bytes) else np.array(array("f", numbers), "<f4").tobytes()
        vectors = np.frombuffer(data, "<f4")
        if not self.check_limit("embedding_width", len(vectors) // count, f"{place}.vector"):
            return None
        if not all(1e-30 < float(np.vdot(vector, vector)) < 1e30 for vector in vectors.reshape(count, -1)):
            self.add_problem("BAD_VECTOR", "a vector must be finite and not zero", f"{place}.vector")
            return None
        return Vector(embedding.model, data, passages)

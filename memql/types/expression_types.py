"""The types of expressions, which the binder infers before the query runs.

The type `any` stands for a value whose type is known only at run time. A definite type that cannot be the expected one
is an error; `any` is accepted, and checked once there is a value.
"""

from collections.abc import Iterable
from dataclasses import dataclass, field, replace

from memql.types.values import SCALARS

type TypeName = str
"""One of `any`, `null`, `list`, `map`, `node`, `relation`, `path`, or the type of a scalar, a time or a duration."""

_TYPE_GROUPS = {
    "number": frozenset({"integer", "float"}),
    "temporal": frozenset({"date", "datetime", "localdatetime", "time", "localtime"}),
    "entity": frozenset({"node", "relation"}),
}
"""Names that stand for several types in signatures."""


@dataclass(frozen=True, slots=True)
class Type:
    """The type of an expression.

    `member` is the type of the members of a list. `kinds` are the possible kinds of a node or relation, None for any.
    `fields` are the entries of a map, where they are known. `is_historical` marks a node or relation read AS OF an
    earlier time, which has no state values, since those are not versioned.
    """

    name: TypeName
    nullable: bool = True
    member: Type | None = None
    kinds: frozenset[str] | None = None
    fields: tuple[tuple[str, Type], ...] | None = None
    is_historical: bool = False
    may_be_plain: bool = False
    """Whether a node of a pattern may be a plain node."""
    labels: frozenset[str] = field(default=frozenset(), compare=False, repr=False)
    unique_keys: frozenset[str] = field(default=frozenset(), compare=False, repr=False)
    """The labels that the pattern of such a node requires, and the properties that are unique for one of them. Both
    serve only for estimates."""

    def __str__(self) -> str:
        if self.name == "list":
            return f"{self.member}[]" if self.member and self.member.name in SCALARS else "list"
        return self.name

    def as_non_null(self) -> Type:
        """Return this type without null."""
        return replace(self, nullable=False)

    def as_nullable(self) -> Type:
        """Return this type with null."""
        return replace(self, nullable=True)


ANY = Type("any")
NULL = Type("null")
BOOLEAN, INTEGER, FLOAT, STRING = Type("boolean"), Type("integer"), Type("float"), Type("string")
DATE, DATETIME, MAP, PATH = Type("date"), Type("datetime"), Type("map"), Type("path")
NODE, RELATION = Type("node"), Type("relation")


def list_of(member: Type) -> Type:
    return Type("list", member=member)


def parse_type(text: str) -> Type:
    """Parse the type of a property or a parameter as it is declared: `string`, `float[]`."""
    return list_of(parse_type(text[:-2])) if text.endswith("[]") else Type(text)


def fits_type(actual: Type, expected: str) -> bool:
    """Return whether a value of type `actual` can have one of the expected types: `string`, `number|string`, `any`."""
    if actual.name in ("any", "null") or expected == "any":
        return True
    return any(actual.name == each or actual.name in _TYPE_GROUPS.get(each, ()) for each in expected.split("|"))


def common_type(types: Iterable[Type]) -> Type:
    """Return the narrowest type that holds the values of all given types."""
    all_types = list(types)
    nullable = any(candidate.nullable or candidate.name == "null" for candidate in all_types)
    non_null_types = [candidate for candidate in all_types if candidate.name != "null"]
    if not non_null_types:
        return NULL
    names = {candidate.name for candidate in non_null_types}
    if len(names) > 1:
        return Type("float" if names == {"integer", "float"} else "any", nullable)
    if names == {"list"}:
        return Type("list", nullable, common_type(candidate.member or ANY for candidate in non_null_types))
    kinds: frozenset[str] | None = frozenset()
    for candidate in non_null_types:
        kinds = None if kinds is None or candidate.kinds is None else kinds | candidate.kinds
    is_historical = any(candidate.is_historical for candidate in non_null_types)
    if names == {"map"}:
        same_fields = all(candidate.fields == non_null_types[0].fields for candidate in non_null_types)
        return Type("map", nullable, fields=non_null_types[0].fields if same_fields else None)
    return Type(
        non_null_types[0].name,
        nullable,
        kinds=kinds if non_null_types[0].name in _TYPE_GROUPS["entity"] else None,
        is_historical=is_historical,
    )


def describe_types(expected: str) -> str:
    """Describe expected types in words for an error message: "a number, a string or a list"."""
    phrases = {"temporal": "a date or time", "integer": "an integer", "any": "any value"}
    names = expected.replace("entity", "node|relation").split("|")
    *first_phrases, last_phrase = (phrases.get(each, f"a {each}") for each in names)
    return f"{', '.join(first_phrases)} or {last_phrase}" if first_phrases else last_phrase

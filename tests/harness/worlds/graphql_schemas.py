"""Generate random schemas, values and operations for tests of an executor. The same seed generates the same case.

A world is a module of Strawberry types, generated as text. Its values are valid or invalid: wrong types, null where it
is not allowed, NaN, exceptions, tuples and generators instead of lists, awaitables, objects of other classes. Its
operations have fragments, conditions, aliases, arguments, and the same field several times.
"""

import asyncio
import random
import sys
from collections.abc import Callable, Coroutine, Generator, Iterator
from dataclasses import dataclass, field
from enum import Enum
from itertools import count
from types import ModuleType, SimpleNamespace
from typing import Any

import strawberry
from graphql import GraphQLError, Undefined
from strawberry.extensions import FieldExtension

LEAF_TYPES = (
    "str",
    "int",
    "float",
    "bool",
    "ID",
    "Loud",
    "Moment",
    "Place",
    "Any_",
    "Color",
    "Size",
    "datetime",
    "Picky",
)
HEAD = """
import datetime as dt
import enum
from datetime import datetime
from typing import Annotated, Any, Generic, NewType, TypeVar
import strawberry
from strawberry import Info, Private
from strawberry.scalars import ID, JSON as Any_
from server.graphql.execution.field_access import SHARED, reads_object_only, read_as
from server.graphql.execution.selection import path_of, requested_fields
from tests.harness.worlds.graphql_schemas import PassThroughExtension, transform_value

T = TypeVar("T")
Loud, Moment, Place, Picky = NewType("Loud", str), NewType("Moment", int), NewType("Place", int), NewType("Picky", str)

@strawberry.enum
class Color(enum.Enum):
    RED = "r"
    GREEN = strawberry.enum_value("g", name="VERT")

@strawberry.input
class Point:
    x: int = 1
    y: list[str] | None = None

@strawberry.enum
class Size(str, enum.Enum):
    S = "small"
    L = "large"
"""
TAIL = """
@strawberry.type
class Box(Generic[T]):
    content: T
    contents: list[T]
"""


class UnknownObject:
    """An object that no type of a schema accepts. All instances have the same `repr`, so that messages can be
    compared."""

    def __repr__(self) -> str:
        return "odd"


class CustomAwaitable(UnknownObject):
    """An awaitable that is not a coroutine."""

    def __init__(self, value: object) -> None:
        self.value = value

    def __await__(self) -> Generator[Any, None, object]:
        yield from asyncio.sleep(0).__await__()
        return self.value


class Text(str):
    __slots__ = ()


class Number(int):
    pass


class PassThroughExtension(FieldExtension):
    def resolve(self, next_: Callable[..., Any], source: Any, info: Any, **kwargs: Any) -> Any:
        return next_(source, info, **kwargs)


def transform_value(value: Any) -> Any:
    """Return a changed or new value, as the getter of a property could."""
    if value in (7, "b"):
        return None
    return list(value) if type(value) is list else value


_EDGE_VALUES: dict[str, tuple[Any, ...]] = {
    "str": (Text("t"), b"t", None),
    "int": (2**31, -(2**31) - 1, 2**31 - 1, 2.0, True, Number(3), float("nan")),
    "float": (float("nan"), float("inf"), float("-inf"), True, 2**70, 1),
    "bool": (0, 1, None),
    "ID": (7, 7.5, True, Text("i")),
    "Color": ("r", "RED", "b"),
    "Size": ("small", "S", Text("large")),
    "Picky": ("none", "undefined", "later", ValueError("p")),
    "Any_": (ValueError("a"), Undefined, float("nan"), CustomAwaitable(1), UnknownObject()),
    "Moment": (-1, "t", None),
}
"""For each leaf type, values that are only just valid, or only just invalid."""


def _serialize_loud(value: Any) -> str:
    text: str = value.upper()
    return text


def _serialize_picky(value: Any) -> Any:
    """Convert some of the values to ones that are not allowed in a response."""
    return {"none": None, "undefined": Undefined, "later": CustomAwaitable(1)}.get(value, value)


def _serialize_moment(value: Any) -> str:
    if value < 0:
        raise ValueError(f"before time: {value}")
    return f"t{value}"


SERIALIZERS: dict[str, Callable[[Any], Any]] = {
    "Loud": _serialize_loud,
    "Moment": _serialize_moment,
    "Place": int,
    "Picky": _serialize_picky,
}


@dataclass
class FieldType:
    """The type of a field: a name, or a list of another type."""

    name: str = ""
    item_type: FieldType | None = None
    nullable: bool = False

    def __str__(self) -> str:
        text = f"list[{self.item_type}]" if self.item_type else self.name
        return f"{text} | None" if self.nullable else text

    @property
    def innermost_name(self) -> str:
        return self.item_type.innermost_name if self.item_type else self.name


@dataclass
class FieldSpec:
    """A field of a type. `source` says how the field gets its value: see `WorldGenerator._class_body`."""

    name: str
    type_: FieldType
    source: str = "plain"
    argument_names: tuple[str, ...] = ()
    is_shared: bool = False


@dataclass
class World:
    """A generated schema. `types` has the fields of each type, `possible_types` the object types that its values can
    have."""

    source: str
    schema: strawberry.Schema
    module: ModuleType
    types: dict[str, list[FieldSpec]]
    possible_types: dict[str, list[str]]
    interfaces: dict[str, list[str]]
    is_async: bool
    is_incremental: bool = False


_WORLD_NUMBERS = count()


class WorldGenerator:
    """Generates one world."""

    def __init__(self, rng: random.Random) -> None:
        self.rng = rng
        self.is_async = rng.random() < 0.4
        self.has_resolvers = rng.random() < 0.6
        self.has_unusual_classes = rng.random() < 0.3
        # The order in which awaited values arrive isn't fixed; without them, an incremental response has one order.
        self.is_incremental = not self.is_async and rng.random() < 0.25
        self.types: dict[str, list[FieldSpec]] = {}
        self.possible_types: dict[str, list[str]] = {}
        self.interfaces: dict[str, list[str]] = {}

    def generate(self) -> World:
        rng = self.rng
        objects = [f"T{number}" for number in range(rng.randint(2, 5))]
        interfaces = [f"I{number}" for number in range(rng.randint(0, 2))]
        unions = [f"U{number}" for number in range(rng.randint(0, 2))]
        for name in interfaces:
            self.types[name], self.possible_types[name] = (
                self._generate_fields(name, objects, interfaces, unions, 3),
                [],
            )
        for name in objects:
            self.interfaces[name] = [interface for interface in interfaces if rng.random() < 0.5]
            inherited = [spec for interface in self.interfaces[name] for spec in self.types[interface]]
            self.types[name] = inherited + self._generate_fields(name, objects, interfaces, unions, 5)
            self.possible_types[name] = [name]
            for interface in self.interfaces[name]:
                self.possible_types[interface].append(name)
        for name in [interface for interface in interfaces if not self.possible_types[interface]]:
            self.interfaces[objects[0]].append(name)
            self.types[objects[0]] = self.types[objects[0]] + self.types[name]
            self.possible_types[name].append(objects[0])
        text = [HEAD]
        for name in unions:
            self.possible_types[name], self.types[name] = rng.sample(objects, rng.randint(1, len(objects))), []
        for name in interfaces:
            text += [f"@strawberry.interface\nclass {name}:", *self._class_body(self.types[name])]
        for name in objects:
            own_fields = [spec for spec in self.types[name] if spec.name.startswith(name.lower())]
            bases = f"({', '.join(self.interfaces[name])})" if self.interfaces[name] else ""
            text += [f"@strawberry.type\nclass {name}{bases}:", *self._class_body(own_fields)]
            if self.has_unusual_classes and rng.random() < 0.4:
                text += self._unusual_members(name, own_fields)
        text.append(TAIL)
        for name in unions:
            text.append(f"{name} = Annotated[{' | '.join(self.possible_types[name])}, strawberry.union({name!r})]")
        content_type = rng.choice(objects)
        self.types["Box"] = [
            FieldSpec("content", FieldType(content_type)),
            FieldSpec("contents", FieldType(item_type=FieldType(content_type))),
        ]
        self.possible_types["Box"] = ["Box"]
        roots = [FieldSpec("box", FieldType(f"Box[{content_type}]", nullable=rng.random() < 0.5))]
        for number in range(5):
            source = rng.choice(("async", "root_async", "plain", "plain")) if self.is_async else "plain"
            argument_names = ("a", "b", "c") if source == "root_async" else ()
            roots.append(
                FieldSpec(f"q{number}", self._generate_type(objects + interfaces + unions, 0.9), source, argument_names)
            )
        self.types["Query"] = roots
        text += ["@strawberry.type\nclass Query:", *self._class_body(roots)]
        return self._build_world("\n".join(text))

    def _build_world(self, code: str) -> World:
        module = ModuleType(f"executor_world_{next(_WORLD_NUMBERS)}")
        sys.modules[module.__name__] = module
        exec(code, module.__dict__)  # noqa: S102  # generated above
        scalars = {
            getattr(module, name): strawberry.scalar(name=name, serialize=serialize)
            for name, serialize in SERIALIZERS.items()
        }
        object_types: list[Any] = [getattr(module, name) for name in self.interfaces]
        config = strawberry.schema.config.StrawberryConfig(
            scalar_map=scalars, enable_experimental_incremental_execution=self.is_incremental
        )
        schema = strawberry.Schema(module.Query, types=object_types, config=config)
        del sys.modules[module.__name__]
        return World(
            code, schema, module, self.types, self.possible_types, self.interfaces, self.is_async, self.is_incremental
        )

    def _unusual_members(self, name: str, own_fields: list[FieldSpec]) -> list[str]:
        """Return code that makes the objects of a class behave unlike plain instances of it."""
        plain_names = [spec.name for spec in own_fields if spec.source == "plain"]
        match self.rng.choice(("type", "attribute", "property", "property")):
            case "type":
                return ["    @classmethod\n    def is_type_of(cls, value, info) -> bool: return isinstance(value, cls)"]
            case "attribute":
                return [
                    "    def __getattr__(self, name): return 1 if name == 'z' else object.__getattribute__(self, name)"
                ]
            case "property" if plain_names:
                quoted_name = repr(self.rng.choice(plain_names))
                return [
                    f"setattr({name}, {quoted_name}, property("
                    f"lambda self: transform_value(vars(self)[{quoted_name}]), "
                    f"lambda self, value: vars(self).__setitem__({quoted_name}, value)))"
                ]
        return []

    def _generate_fields(
        self, type_name: str, objects: list[str], interfaces: list[str], unions: list[str], max_fields: int
    ) -> list[FieldSpec]:
        rng, fields = self.rng, []
        sources = ["plain"] * 12
        if self.has_resolvers:
            sources += ["resolver", "object_only", "path", "extension", "arguments"] + (
                ["async"] if self.is_async else []
            )
        for number in range(rng.randint(2, max_fields)):
            name, source = f"{type_name.lower()}_{number}", rng.choice(sources)
            field_type = self._generate_type(objects + interfaces + unions, 0.35)
            if source in ("arguments", "path"):
                fields.append(
                    FieldSpec(
                        name, FieldType("str", nullable=True), source, ("a", "b") if source == "arguments" else ("a",)
                    )
                )
            else:
                fields.append(FieldSpec(name, field_type, source, is_shared=rng.random() < 0.3))
        return fields

    def _generate_type(self, names: list[str], composite_probability: float) -> FieldType:
        rng = self.rng
        is_composite = rng.random() < composite_probability
        type_ = FieldType(
            rng.choice(names if is_composite else LEAF_TYPES), nullable=is_composite or rng.random() < 0.4
        )
        while rng.random() < (0.45 if is_composite else 0.15):
            type_ = FieldType(item_type=type_, nullable=rng.random() < 0.5)
            type_.item_type.nullable = rng.random() < 0.5  # type: ignore[union-attr]
        return type_

    def _class_body(self, fields: list[FieldSpec]) -> Iterator[str]:
        """Yield the code of the fields, by their sources: a plain attribute, an attribute behind a resolver, or what a
        resolver computes from its arguments or its path."""
        for spec in fields:
            name, type_ = spec.name, f'"{spec.type_}"'
            private = f"    h_{name}: Private[Any]"
            match spec.source:
                case "plain":
                    default = " = strawberry.field(metadata=SHARED)" if spec.is_shared else ""
                    yield f"    {name}: {type_}{default}"
                case "resolver":
                    yield f"{private}\n    @strawberry.field\n    def {name}(self) -> {type_}: return self.h_{name}"
                case "async":
                    yield f"{private}\n    @strawberry.field"
                    yield f"    async def {name}(self) -> {type_}: return self.h_{name}"
                case "root_async":
                    yield (
                        f"    @strawberry.field\n"
                        f"    async def {name}(info: Info, a: int = 1, b: str = 'x', c: Point | None = None)"
                        f" -> {type_}:\n"
                        f"        if a == 3: raise ValueError(f'{{b}}{{c}}{{requested_fields(info._raw_info)}}')\n"
                        f"        return info.root_value.h_{name}"
                    )
                case "extension":
                    yield f"    {name}: {type_} = strawberry.field(extensions=[PassThroughExtension()])"
                case "object_only":
                    yield (
                        f"{private}\n    @strawberry.field\n    @reads_object_only\n"
                        f"    def {name}(self) -> {type_}: return self.h_{name}"
                    )
                case "path":
                    yield (
                        f"{private}\n    @strawberry.field\n"
                        f"    @read_as(lambda path, name: lambda root: repr((path, name, root.h_{name})))\n"
                        f"    def {name}(self, info: Info, a: int = 20) -> {type_}:\n"
                        f"        return repr((path_of(info.path), info.field_name, self.h_{name}))"
                    )
                case "arguments":
                    yield (
                        f"    @strawberry.field\n    def {name}(self, a: int, b: str = 'x') -> {type_}:\n"
                        "        return None if a == 3 else f'{a}{b}'"
                    )
        yield "    pass"


@dataclass
class ValueGenerator:
    """Creates the values of a world; the same `rng` creates the same ones. `is_single_use` is set if one of them can be
    read only once."""

    world: World
    rng: random.Random
    invalid_ratio: float
    is_single_use: bool = field(default=False)
    _coroutines: list[Coroutine[Any, Any, Any]] = field(default_factory=list)
    _previous_objects: dict[str, Any] = field(default_factory=dict)

    def close(self) -> None:
        """Close the coroutines that were not awaited."""
        for coroutine in self._coroutines:
            coroutine.close()

    def create_root(self) -> SimpleNamespace:
        fields_by_name = {
            f"h_{each.name}" if each.source in ("async", "root_async") else each.name: each
            for each in self.world.types["Query"]
        }
        return SimpleNamespace(**{name: self.create_value(each.type_, 3) for name, each in fields_by_name.items()})

    def create_value(self, type_: FieldType, depth: int) -> Any:
        rng = self.rng
        if rng.random() < self.invalid_ratio:
            return self._create_invalid(type_, depth)
        if type_.nullable and rng.random() < 0.15:
            return None
        if type_.item_type:
            is_empty = depth <= 0 and type_.innermost_name in self.world.possible_types
            return [self.create_value(type_.item_type, depth - 1) for _ in range(0 if is_empty else rng.randint(0, 3))]
        if type_.name.startswith("Box"):
            return self.create_object("Box", depth)
        if type_.name in self.world.possible_types:
            if depth < -3 or (depth <= 0 and type_.nullable):
                return None
            return self.create_object(rng.choice(self.world.possible_types[type_.name]), depth - 1)
        if self.invalid_ratio and rng.random() < 0.01:
            leaf = self._create_leaf(type_.name)
            return rng.choice((ValueError(leaf), CustomAwaitable(leaf) if self.world.is_async else leaf))
        return self._create_leaf(type_.name)

    def create_object(self, name: str, depth: int) -> Any:
        if name in self._previous_objects and self.rng.random() < 0.2:
            return self._previous_objects[name]
        attributes = {}
        for spec in self.world.types[name]:
            if spec.source in ("plain", "extension"):
                attributes[spec.name] = self.create_value(spec.type_, depth)
            elif spec.source == "path":
                attributes[f"h_{spec.name}"] = self.rng.randint(0, 9)
            elif spec.source != "arguments":
                attributes[f"h_{spec.name}"] = self.create_value(spec.type_, depth)
        instance = getattr(self.world.module, name)(**attributes)
        if self.rng.random() < self.invalid_ratio / 4:
            strawberry.cast(getattr(self.world.module, self.rng.choice(list(self.world.interfaces))), instance)
        self._previous_objects[name] = instance
        return instance

    def _create_leaf(self, name: str) -> Any:
        rng, module = self.rng, self.world.module
        match name:
            case "int" | "Place" | "Moment":
                return rng.choice((*range(10), 2**30, 2**31 - 1))
            case "float":
                return rng.choice((0.5, -1e300, 0.0, 3))
            case "bool":
                return rng.random() < 0.5
            case "Color" | "Size":
                members: list[Enum] = list(getattr(module, name))
                return rng.choice(members)
            case "Any_":
                return rng.choice(({"a": [1, None]}, "x", 7, [1.5], True))
            case "datetime":
                return module.dt.datetime(2026, 1, rng.randint(1, 28))
        return rng.choice(("a", "", "é\u2028'\"\\", "none" if self.invalid_ratio and name == "Picky" else "b"))

    def _create_invalid(self, type_: FieldType, depth: int) -> Any:
        rng = self.rng
        valid_values = ValueGenerator(self.world, rng, 0)
        module = self.world.module
        kind = rng.randrange(24)
        if kind > 19 and type_.name in _EDGE_VALUES:
            return rng.choice(_EDGE_VALUES[type_.name])
        if kind < 12:
            invalid_values: tuple[Any, ...] = (
                None, None, Undefined, float("nan"), float("inf"), 2**40, -1, True, "r", "small", "none", "undefined",
                "later", b"x", UnknownObject(), UnknownObject, ValueError("v"), GraphQLError("g"), KeyError("k"),
                Text("t"), Number(3), 3.0, 1.5, {}, {"a": 1}, [], [None], [UnknownObject()], (), module.Color.RED,
                module.Size.L, module.Color, lambda: 1,
            )  # fmt: skip
            return rng.choice(invalid_values)
        value = valid_values.create_value(type_, min(depth, 1))
        match kind:
            case 12 | 13 if isinstance(value, list):
                self.is_single_use = True
                return (each for each in value)
            case 14 | 15 if isinstance(value, list):
                return tuple(value)
            case 16:
                return SimpleNamespace(**vars(value)) if hasattr(value, "__dict__") else {"x": value}
            case 17 | 20 if self.world.is_async:
                self.is_single_use = True
                self._coroutines.append(_return_async(value))
                return self._coroutines[-1]
            case 18 | 21 if self.world.is_async:
                return CustomAwaitable(value)
            case 19 if type(value).__name__ in self.world.interfaces:
                subclass = type("Subclass", (type(value),), {})
                value.__class__ = subclass
                return value
        return self.create_object(rng.choice(list(self.world.interfaces)), min(depth, 0))


async def _return_async(value: object) -> object:
    await asyncio.sleep(0)
    if isinstance(value, Exception):
        raise value
    return value


class RandomOperation:
    """A random operation of a world, as text. `variables` chooses new values for its variables."""

    def __init__(self, world: World, rng: random.Random) -> None:
        self.world, self.rng = world, rng
        # A union that no field uses is not in the schema.
        schema_types = ("Box", *world.schema._schema.type_map)
        self._types = [name for name in world.types if name in schema_types and name != "Query"]
        self._fragments: list[tuple[str, str]] = []
        self._parts: list[str] = []
        for number in range(rng.randint(0, 3)):
            on = rng.choice([name for name in self._types if name != "Box"])
            body = self._selection(on, 2)
            self._fragments.append((f"F{number}", on))
            self._parts.append(f"fragment F{number} on {on} {body}")
        self.text = (
            'query ($t: Boolean = true, $u: Boolean!, $w: Boolean!, $i: Int, $s: String = "s") '
            + self._selection("Query", 4)
            + "\n"
            + "\n".join(self._parts)
        )

    def variables(self) -> dict[str, Any]:
        rng = self.rng
        values: dict[str, Any] = {"u": rng.random() < 0.5, "w": rng.random() < 0.5}
        if rng.random() < 0.5:
            values["t"] = rng.choice((True, False, None) if rng.random() < 0.2 else (True, False))
        if rng.random() < 0.7:
            values["i"] = rng.choice((1, 2, 3, None))
        return values

    def _selection(self, type_name: str, depth: int) -> str:
        rng, fields = self.rng, self.world.types[type_name]
        parts = []
        for _ in range(rng.randint(1, 4)):
            kind = rng.random()
            if kind < 0.08 or not fields:
                parts.append(f"{rng.choice(('', 'kind: '))}__typename{self._condition()}")
            elif kind < 0.85 or type_name == "Query":
                parts.append(self._field(rng.choice(fields), depth))
        if type_name != "Query" and depth > 0:
            for _ in range(rng.choice((0, 0, 0, 1, 2)) if fields else rng.randint(1, 3)):
                parts.append(self._fragment(type_name, depth))
        parts = parts or ["__typename"]
        if rng.random() < 0.15:
            parts.append(rng.choice(parts))
        return "{ " + " ".join(parts) + " }"

    def _field(self, spec: FieldSpec, depth: int) -> str:
        rng, type_name = self.rng, spec.type_.innermost_name
        name = spec.name.replace("_", "")
        name = spec.name.split("_")[0] + spec.name.split("_")[1].capitalize() if "_" in spec.name else name
        alias = rng.choice(("", "", "", f"a{name}: ", f"__b{name}: ", "same: " if rng.random() < 0.5 else ""))
        subselection = ""
        if type_name in self.world.types or type_name.startswith("Box"):
            if depth <= 0:
                return f"{alias}__typename" if not alias else f"z{alias}__typename"
            subselection = " " + self._selection("Box" if type_name.startswith("Box") else type_name, depth - 1)
        arguments = ""
        if spec.argument_names == ("a", "b"):
            arguments = rng.choice(("(a: 1)", '(a: 2, b: "y")', "(a: 3, b: $s)", '(a: 4, b: "\\"\'{x}\\n")', "(a: $i)"))
        elif spec.argument_names and rng.random() < 0.6:
            arguments = rng.choice(("(a: 5)", "(a: $i)"))
            if spec.source == "root_async":
                other_arguments = (
                    "(b: $s)",
                    "(a: 3, b: $s)",
                    "(c: {x: 2})",
                    "(a: 3, c: {y: [$s]})",
                    "(c: null, a: $i)",
                    "(a: 3)",
                )
                arguments = rng.choice((arguments, *other_arguments))
        if spec.argument_names and rng.random() < 0.03:
            arguments = rng.choice(
                ('(a: "1")', "(a: {})", "(a: 2147483648)", "(b: 1, a: 1)", "(a: null)", "(z: 1)", "")
            )
        stream = ""
        if spec.type_.item_type and self.world.is_incremental and rng.random() < 0.15:
            stream = f" @stream(initialCount: {rng.randint(0, 2)}{rng.choice(('', ', if: $u'))})"
        return f"{alias}{name}{arguments}{self._condition()}{stream}{subselection}"

    def _fragment(self, type_name: str, depth: int) -> str:
        rng = self.rng
        overlapping_types = [
            name
            for name in self._types
            if set(self.world.possible_types[name]) & set(self.world.possible_types[type_name])
        ]
        fragment_names = [name for name, on in self._fragments if on in overlapping_types]
        if fragment_names and rng.random() < 0.5:
            return f"...{rng.choice(fragment_names)}{self._condition()}"
        on = rng.choice([*overlapping_types, ""])
        if on == "Box" or (not on and not self.world.types[type_name]):
            on = type_name
        defer_directive = ""
        if self.world.is_incremental and rng.random() < 0.2:
            defer_directive = rng.choice((" @defer", " @defer(if: $u)", ' @defer(label: "l")'))
        if on == type_name == "Box" or not on:
            return f"...{self._condition()}{defer_directive} {self._selection(type_name, depth - 1)}"
        return f"... on {on}{self._condition()}{defer_directive} {self._selection(on, depth - 1)}"

    def _condition(self) -> str:
        rng = self.rng
        if rng.random() > 0.15:
            return ""
        value = rng.choice(("true", "false", "$t", "$u", "$w"))
        return f" @{rng.choice(('skip', 'include'))}(if: {value})"

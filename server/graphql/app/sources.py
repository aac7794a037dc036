"""The field `_sources`: the sentences that tell the values of a node, as far as the caller may see their texts."""

from collections.abc import Iterator, Sequence
from typing import Annotated

import strawberry
from strawberry.scalars import JSON

from engine.database.read.read_view import ReadView
from engine.model.claims import OBJECT, SUBJECT, Claim, Statement, is_claim, is_member, read_claim
from engine.model.state import ItemState
from memql.types.values import to_plain_json
from server.graphql.types.scalars import Timestamp
from server.typedefs.definitions import NodeType, TypeDefinitions

SOURCES = "_sources"
DEFAULT_SOURCES = 50
MAX_SOURCES = 1_000
FirstSources = Annotated[int, strawberry.argument(description=f"At most so many; up to {MAX_SOURCES:,}.")]


@strawberry.type(description="What one sentence says about a field of a node, as a language model has read it.")
class ValueSource:
    id: strawberry.ID = strawberry.field(description="The ID of the claim. Forgetting it withdraws the value.")
    field: str | None = strawberry.field(description="The field; null if the sentence is about the whole node.")
    value: JSON | None = strawberry.field(description="The value, a member of a list, or the name of a related node.")
    ends: bool = strawberry.field(description="Whether the sentence says that this value, or the node, has ended.")
    is_applied: bool = strawberry.field(
        description="Whether the node agrees with it. It doesn't if a later text or a person has given another value."
    )
    sentence: str = strawberry.field(description="The sentence.")
    source: str | None = strawberry.field(description="The name of its conversation or document.")
    event_id: strawberry.ID | None = strawberry.field(description="The ID of its message or section in the main API.")
    valid_from: Timestamp = strawberry.field(description="When it was said, or when its section was put.")


def has_sources(types: TypeDefinitions, node: NodeType) -> bool:
    """A text about another type may tell a relation of this one."""
    return node.extract is not None or any(types.nodes[field.type.name].extract for field in node.relations)


class SourceReader:
    """Reads the sources of one node."""

    def __init__(self, view: ReadView, types: TypeDefinitions, type_: NodeType, node: ItemState) -> None:
        self._view = view
        self._types = types
        self._type = type_
        self._node = node

    def read(self, field: str | None, count: int) -> list[ValueSource]:
        """Return the latest sources, of one field or of all."""
        sources: list[ValueSource] = []
        for claim, kind in sorted(self._list_claims(), key=lambda entry: entry[0].order, reverse=True):
            is_subject = kind == SUBJECT
            name = self._find_field(claim.statement, is_subject=is_subject)
            is_of_node = is_subject and claim.statement.category in ("name", "end")
            if len(sources) < count and (name or is_of_node) and field in (None, name):
                sources.append(self._describe(claim, name, is_subject=is_subject))
        return sources

    def _list_claims(self) -> Iterator[tuple[Claim, str]]:
        for kind in (OBJECT, SUBJECT):
            versions = self._view.scope.visible_versions(self._view.expand([self._node.root], "in", [kind]).ends)
            yield from ((read_claim(item), kind) for item in self._view.items(versions[versions > 0]) if is_claim(item))

    def _find_field(self, statement: Statement, *, is_subject: bool) -> str | None:
        if statement.category != "relation" or statement.other is None:
            return next((field.name for field in self._type.properties if field.property == statement.property), None)

        is_out = (statement.direction == "out") == is_subject
        wanted = (statement.property, is_out, (statement.other if is_subject else statement.subject).label)
        for field in self._type.relations:
            if (field.relation_type, field.direction == "out", self._types.nodes[field.type.name].label) == wanted:
                return field.name
        return None

    def _describe(self, claim: Claim, field: str | None, *, is_subject: bool) -> ValueSource:
        view, statement = self._view, claim.statement
        steps = view.expand([claim.item.root], "out", ["DERIVED_FROM"])
        event = _first(view.last_known_items(steps.ends[steps.rows.argsort()[:1]]))
        stream = _first(view.last_known_items([event.stream] if event else []))

        value = statement.value if is_subject else statement.subject.name or None
        return ValueSource(
            id=strawberry.ID(claim.item.id),
            field=field,
            value=None if value is None else JSON(to_plain_json(value)),
            ends=statement.negated or statement.category == "end",
            is_applied=self._has_value(claim, is_subject=is_subject) != statement.negated,
            sentence=str(claim.item.properties.get("sentence", "")),
            source=str(stream.properties["name"]) if stream and "name" in stream.properties else None,
            event_id=strawberry.ID(event.id) if event else None,
            valid_from=Timestamp(claim.item.valid_from),
        )

    def _has_value(self, claim: Claim, *, is_subject: bool) -> bool:
        """Return whether the node has the value of a claim; any value if the claim names none."""
        view, statement = self._view, claim.statement
        if statement.category in ("name", "end"):
            return statement.category == "name"
        if statement.category == "relation":
            is_out = (statement.direction == "out") == is_subject
            related = set(view.expand([self._node.root], "out" if is_out else "in", [statement.property]).ends.tolist())
            if is_subject and not (statement.other and statement.other.key):
                return bool(related)
            return not related.isdisjoint(
                view.expand([claim.item.root], "out", [OBJECT if is_subject else SUBJECT]).ends.tolist()
            )

        stored = self._node.properties.get(statement.property)
        if statement.value is None:
            return stored not in (None, [])
        return statement.value in (stored if is_member(statement) and isinstance(stored, list) else [stored])


def _first(items: Sequence[ItemState]) -> ItemState | None:
    return items[0] if items else None

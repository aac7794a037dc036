"""Turn the input of a typed mutation into the steps of one statement, and write them as one record, or not at all."""

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any

import numpy as np

from engine.database.query.plan_runner import run_or_refuse
from engine.database.query.writes.statement import retry_conflicts
from engine.database.read.read_options import ReadOptions
from engine.model.commands import (
    Absences,
    AddItem,
    Command,
    Curate,
    Relate,
    RetireItem,
    RetireRelation,
    ReviseItem,
    ReviseRelation,
)
from engine.model.record_format import Receipt, create_receipt
from engine.model.state import ItemState, RelationState
from engine.runtime.clock import Clock, create_uuid
from engine.runtime.refusals import RefusedError, unwrap
from engine.tenant.tenant import Tenant
from memql.errors import Problem, Refusal, invalid, not_found, over_limit
from memql.functions.function import describe_value
from memql.types.plain_nodes import PLAIN_KIND
from memql.types.values import Value, to_plain_json
from server.graphql.app.classes import read_input
from server.graphql.app.objects import ApiClasses
from server.graphql.app.rows import RowReader
from server.graphql.app.scalars import to_stored
from server.graphql.context import Context
from server.typedefs.definitions import NodeType, PropertiesType, RelationField

_STEP = re.compile(r"steps\[(\d+)\]")


class WriteDraft:
    """The steps of one mutation, each with its place in the input. The first ones are for the nodes that it returns.
    The methods raise `RefusedError`."""

    def __init__(self, reader: RowReader, reason: str | None, clock: Clock) -> None:
        self._reader, self._view, self._reason, self._clock = reader, reader.view, reason, clock
        self.steps: list[Command] = []
        self.places: list[str] = []
        self.read_ids: set[str] = set()
        self.absences = Absences()
        self._links: set[tuple[str, str, str]] = set()

    def create(self, node: NodeType, inputs: Mapping[str, Any]) -> None:
        """Create a node for each input, by its place."""
        ids = [self._add_node(node, input_, place) for place, input_ in inputs.items()]
        for id_, (place, input_) in zip(ids, inputs.items(), strict=True):
            self._link_new_node(node, id_, input_, place)

    def update(self, node: NodeType, keys: Mapping[str, Any], input_: Any, if_version: int | None) -> None:
        state, values = self._require(node, keys, ""), read_input(input_)
        changes, is_plain = _read_properties(node, values), state.kind == PLAIN_KIND
        command = ReviseItem(
            id=state.id, set=changes, if_version=if_version, keep_derived=is_plain, reason=self._reason
        )
        self._add(command, "input")
        for field in (each for each in node.relations if each.name in values):
            self._change_relations(node, field, state, values[field.name], f"input.{field.name}")

    def delete(self, node: NodeType, keys: Mapping[str, Any], if_version: int | None) -> None:
        """Its relations stay in the journal, where no read finds them, and return with it if this is undone."""
        state = self._require(node, keys, "")
        is_plain = state.kind == PLAIN_KIND
        self._add(RetireItem(id=state.id, if_version=if_version, keep_derived=is_plain, reason=self._reason), "")

    def _add(self, step: Command, place: str) -> str:
        """Add a step, and return how later ones refer to its result."""
        if len(self.steps) == (maximum := self._view.limits.curated_steps):
            raise RefusedError(over_limit("curated_steps", maximum, maximum + 1, place))
        self.steps.append(step)
        self.places.append(place)
        return f"@{len(self.steps) - 1}"

    def _require(self, node: NodeType, keys: Mapping[str, Any], place: str) -> ItemState:
        self._view.check_deadline()
        if state := self._reader.find_by_key(node, keys, place):
            return state
        ((name, value),) = keys.items()
        field = next((each for each in node.keys if each.name == name), None)
        text = describe_value(to_plain_json(to_stored(field.type, value)) if field else value)
        refusal = not_found(node.name, "", place or name, "check the key, and whether you may read that node")
        problem = replace(refusal.problems[0], message=f"no `{node.name}` has the `{name}` {text}")
        raise RefusedError(replace(refusal, problems=(problem,)))

    # Nodes

    def _add_node(self, node: NodeType, input_: Any, place: str) -> str:
        properties = _read_new_properties(node, read_input(input_))
        is_kind = node.label in self._view.catalog.kinds
        for field in node.properties:
            if field.is_generated and not (is_kind and field.property == "id"):  # Such an item has its own.
                properties[field.property] = create_uuid(self._clock)
        command = AddItem(
            kind=node.label if is_kind else PLAIN_KIND, labels=() if is_kind else (node.label,), domain=node.domain,
            properties=properties, reason=self._reason,
        )  # fmt: skip
        return self._add(command, place)

    def _link_new_node(
        self, node: NodeType, id_: str, input_: Any, place: str, parent: tuple[NodeType, RelationField] | None = None
    ) -> None:
        """Add the relations of a new node. One that is created within the input of a `parent` has that relation."""
        values = read_input(input_)
        for field in node.relations:
            for path, link in _list_links(field, values.get(field.name), f"{place}.{field.name}"):
                self._link(node, field, id_, link, path, ())
            if _is_required(field) and not values.get(field.name) and not (parent and _is_inverse(field, *parent)):
                raise _missing_relation(node, field, f"{place}.{field.name}")

    # Relations

    def _change_relations(self, node: NodeType, field: RelationField, state: ItemState, value: Any, place: str) -> None:
        rows = self._reader.follow(field, np.array([state.dense])).relations
        assert rows is not None
        existing = self._view.relations(rows)
        # Another writer's relation would have been replaced, or would make this one needless.
        self.absences.relations.add((field.relation_type, frozenset({state.root})))
        if value is None and not field.type.is_list:
            self._unlink(node, field, existing, place)
        for path, link in _list_links(field, value, place):
            if link.get("disconnect") or link.get("update"):
                action = _choose_action(link, path)
                other = self._require(self._target(field), read_input(link[action]), f"{path}.{action}")
                matches = [each for each in existing if _other_end(field, each) == other.root]
                if action == "update":
                    self._revise(field, matches, link, path)
                else:
                    self._unlink(node, field, matches, path)
                    existing = [each for each in existing if each not in matches]
            else:
                self._link(node, field, state.id, link, path, existing)

    def _link(
        self, node: NodeType, field: RelationField, id_: str, link: Mapping[str, Any], place: str,
        existing: Sequence[RelationState],
    ) -> None:  # fmt: skip
        """Add a relation. One without properties isn't added twice, and a single one replaces the `existing`."""
        target, properties = self._reader.api.find_ends(field)
        action, root = _choose_action(link, place), 0
        if action == "create":
            other_id = self._add_node(target, link[action], f"{place}.create")
            self._link_new_node(target, other_id, link[action], f"{place}.create", (node, field))
        else:
            other = self._require(target, read_input(link[action]), f"{place}.connect")
            other_id, root = other.id, other.root
        kept = [] if properties else [each for each in existing if _other_end(field, each) == root]
        self.read_ids.update(each.id for each in kept)
        for replaced in (each for each in existing if not field.type.is_list and each not in kept):
            self._retire(replaced, place)
        source_id, target_id = (id_, other_id) if field.direction == "out" else (other_id, id_)
        if kept or (not properties and (source_id, field.relation_type, target_id) in self._links):
            return
        self._links.add((source_id, field.relation_type, target_id))
        given = read_input(link["properties"]) if link.get("properties") else {}
        values = _read_new_properties(properties, given) if properties else {}
        weight, values = self._split_weight(field, values, (node, target))
        self._add(
            Relate(
                source=source_id, kind=field.relation_type, target=target_id, properties=values,
                weight=1.0 if weight is None else weight, reason=self._reason,
            ),
            place,
        )  # fmt: skip

    def _revise(
        self, field: RelationField, relations: Sequence[RelationState], link: Mapping[str, Any], place: str
    ) -> None:
        target, properties = self._reader.api.find_ends(field)
        if not relations:
            refusal = not_found("relation", field.relation_type, f"{place}.update", "add one with `connect`")
            problem = replace(refusal.problems[0], message=f"`{field.name}` has no relation to this `{target.name}`")
            raise RefusedError(replace(refusal, problems=(problem,)))
        assert properties, "only such a field has the action `update`"
        values = _read_properties(properties, read_input(link["properties"]) if link.get("properties") else {})
        weight, values = self._split_weight(field, values, (target,))
        for each in relations:
            self.read_ids.add(each.id)
            self._add(ReviseRelation(id=each.id, set=values, weight=weight, reason=self._reason), place)

    def _split_weight(
        self, field: RelationField, values: dict[str, Value], ends: Sequence[NodeType]
    ) -> tuple[float | None, dict[str, Value]]:
        """Return the weight of a relation, and its properties. Only those of plain nodes have `weight` as one too."""
        weight = values.get("weight")
        if all(each.label in self._view.catalog.kinds for each in ends):
            values = {name: value for name, value in values.items() if name != "weight"}
        return float(weight) if isinstance(weight, int | float) else None, values

    def _unlink(self, node: NodeType, field: RelationField, relations: Sequence[RelationState], place: str) -> None:
        if _is_required(field) and relations:
            raise _missing_relation(node, field, place)
        for each in relations:
            self._retire(each, place)

    def _retire(self, relation: RelationState, place: str) -> None:
        self.read_ids.add(relation.id)
        self._add(RetireRelation(id=relation.id, reason=self._reason), place)

    def _target(self, field: RelationField) -> NodeType:
        return self._reader.api.types.nodes[field.type.name]


def _read_properties(type_: PropertiesType, values: Mapping[str, Any]) -> dict[str, Value]:
    return {each.property: to_stored(each.type, values[each.name]) for each in type_.properties if each.name in values}


def _read_new_properties(type_: PropertiesType, values: Mapping[str, Any]) -> dict[str, Value]:
    properties = {each.property: each.default for each in type_.properties} | _read_properties(type_, values)
    return {name: value for name, value in properties.items() if value is not None}


def _list_links(field: RelationField, value: Any, place: str) -> list[tuple[str, dict[str, Any]]]:
    if value is None or not field.type.is_list:
        return [] if value is None else [(place, read_input(value))]
    return [(f"{place}[{index}]", read_input(each)) for index, each in enumerate(value)]


def _choose_action(link: Mapping[str, Any], place: str) -> str:
    actions = [name for name, value in link.items() if name != "properties" and value is not None]
    if len(actions) != 1:
        hint = "give one of `connect` and `create`, or in an update `disconnect` or `update`"
        raise RefusedError(invalid("INVALID_VALUE", "a relation needs exactly one action", place, hint))
    return actions[0]


def _other_end(field: RelationField, relation: RelationState) -> int:
    return relation.target if field.direction == "out" else relation.source


def _is_required(field: RelationField) -> bool:
    return field.type.is_required and not field.type.is_list


def _is_inverse(field: RelationField, parent: NodeType, other: RelationField) -> bool:
    is_opposite = field.relation_type == other.relation_type and field.direction != other.direction
    return is_opposite and field.type.name == parent.name


def _missing_relation(node: NodeType, field: RelationField, place: str) -> RefusedError:
    return RefusedError(
        invalid("MISSING", f"a `{node.name}` needs its `{field.name}`", place, "`connect` or `create` one")
    )


def write_draft(
    api: ApiClasses, context: Context, tenant: Tenant, name: str, arguments: Mapping[str, Any],
    fill: Callable[[WriteDraft], None],
) -> Receipt:  # fmt: skip
    """Write the steps that `fill` adds to a draft, for the mutation `name`. If another writer changes what they rest
    on, they are drafted again. Raise `RefusedError` if they are refused. Blocks the calling thread."""
    principal, key = replace(context.principal, receives_grants=False), arguments.get("idempotency_key")
    given = sorted((argument, value) for argument, value in arguments.items() if value is not None)
    request = Curate(statement=name, parameters=ascii(given), read_at=0, read=(), steps=())
    if key is not None and (record := unwrap(tenant.find_previous(request, principal, key))):
        return create_receipt(record, repeated=True)

    def attempt(position: int) -> tuple[WriteDraft, Receipt | Refusal]:
        # After a failover the clock may be behind the last record, whose nodes must be found all the same.
        now = max(tenant.clock.now(), tenant.journal.last_recorded_at)
        with tenant.read_view(principal, ReadOptions(at_least=max(position, tenant.position), valid_at=now)) as view:
            draft = WriteDraft(RowReader(api, view, context.limits), arguments.get("reason"), tenant.clock)
            unwrap(run_or_refuse(lambda: fill(draft)))
        steps = {"read_at": view.position, "read": tuple(draft.read_ids), "steps": tuple(draft.steps)}
        command = request.model_copy(update={**steps, "absences": draft.absences})
        return draft, tenant.write_sync(command, principal, key, context.write_budget)

    draft, outcome = retry_conflicts(tenant, attempt)
    if isinstance(outcome, Refusal):
        raise RefusedError(replace(outcome, problems=tuple(_locate(each, draft) for each in outcome.problems)))
    assert outcome
    return outcome


def _locate(problem: Problem, draft: WriteDraft) -> Problem:
    step = _STEP.match(problem.place)
    return replace(problem, place=draft.places[int(step[1])]) if step else problem

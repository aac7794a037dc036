"""Turn the input of a typed mutation into the steps of one statement, and write them as one record, or not at all."""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any, NamedTuple

import numpy as np

from engine.database.projections.columns.key_index import hash_keys
from engine.database.query.plan_runner import run_or_refuse
from engine.database.read.read_options import ReadOptions
from engine.model.commands import (
    AddItem,
    Command,
    Curate,
    Relate,
    RetireItem,
    RetireRelation,
    ReviseItem,
    ReviseRelation,
)
from engine.model.permissions import may_delete
from engine.model.principal import is_principal_name
from engine.model.record_format import Receipt, create_receipt
from engine.model.state import ItemState, RelationState
from engine.model.statement_reads import NodeLookup, StatementReads
from engine.runtime.clock import Clock, create_uuid
from engine.runtime.refusals import RefusedError, unwrap
from engine.tenant.tenant import Tenant
from memql.errors import Problem, Refusal, conflict, invalid, not_found, over_limit
from memql.functions.function import describe_value
from memql.types.comparison import group_key
from memql.types.field_values import to_comparable
from memql.types.graph_values import entity_property
from memql.types.plain_nodes import PLAIN_KIND
from memql.types.temporal import parse_temporal
from memql.types.values import Value, instant, to_plain_json
from server.graphql.app.classes import read_input
from server.graphql.app.inputs import ID, is_kept_by_staff, is_shared_key
from server.graphql.app.objects import ApiClasses
from server.graphql.app.required_relations import RequiredRelations
from server.graphql.app.rows import RowReader
from server.graphql.app.scalars import to_operand, to_stored
from server.graphql.context import Context
from server.typedefs.definitions import NodeType, PropertiesType, RelationField

_STEP = re.compile(r"steps\[(\d+)\]")


class _End(NamedTuple):
    """How steps refer to a node, and its root; 0 for a new one."""

    id: str
    root: int = 0


class WriteDraft:
    """The steps of one mutation, each with its place in the input. The first ones are for the nodes that it returns.
    The methods raise `RefusedError`."""

    def __init__(self, reader: RowReader, reason: str | None, clock: Clock) -> None:
        self._reader, self._view, self._reason, self._clock = reader, reader.view, reason, clock
        self.steps: list[Command] = []
        self.places: list[str] = []
        self.read_ids: set[str] = set()
        self.reads = StatementReads(reader.view.scope.count)
        self._links: set[tuple[str, str, str]] = set()
        self._new_ids: dict[str, str] = {}
        """How steps refer to the new nodes, by their places."""
        self._written_keys: dict[tuple[NodeType, str, object], _End] = {}
        """The nodes to which this mutation gives a key, by their type, the name of the field, and its value."""
        self._required = RequiredRelations(reader)
        self._is_upsert = False
        self._owner: str | None = None
        self._owners: dict[str, str] = {}
        """The owners of the private nodes in the input, by their places."""

    def create(self, node: NodeType, inputs: Mapping[str, Any], owner: str | None = None) -> None:
        """Create a node for each input, by its place. All nodes come first, so that any `connect` finds them. The
        private ones belong to `owner`, or else to the caller."""
        self._set_owner(owner)
        for place, input_ in inputs.items():
            self._add_node(node, input_, place)
        for place, input_ in inputs.items():
            self._add_nested_nodes(node, input_, place)
        for place, input_ in inputs.items():
            self._link_new_node(node, input_, place)
        self._required.check()

    def update(self, node: NodeType, keys: Mapping[str, Any], input_: Any, if_version: int | None) -> None:
        state = self._require(node, keys, "")
        values = read_input(input_)
        changes = _read_changes(node, values, state) | self._stamp(node, "update")
        command = ReviseItem(
            id=state.id, set=changes, if_version=if_version, keep_derived=state.kind == PLAIN_KIND, reason=self._reason
        )
        self._add(command, "input")
        self._remember_keys(node, changes, _End(state.id, state.root))

        if node.is_private:
            self._owners["input"] = state.owner
        self._add_nested_nodes(node, input_, "input")
        for field in node.relations:
            if field.name in values:
                self._change_relations(node, field, state, values[field.name], f"input.{field.name}")
        self._required.check()

    def upsert(self, node: NodeType, key: Mapping[str, Any], input_: Any, owner: str | None) -> None:
        """Change the node with a key, or else create it. Either is drafted again if another writer comes first."""
        self._is_upsert = True
        self._set_owner(owner)
        if state := self._find_upserted(node, key, input_):
            self.read_ids.add(state.id)
            self.update(node, {ID: state.id}, input_, None)
            return
        for property_, value in _read_properties(node, key).items():
            self.reads.note_lookup(NodeLookup(labels=(node.label,), names=(property_,)), hash_keys([[value]]))
        self.create(node, {"input": input_}, owner)

    def delete(self, node: NodeType, keys: Mapping[str, Any], if_version: int | None) -> None:
        """Its relations stay in the journal, where no read finds them, and return with it if this is undone."""
        state = self._require(node, keys, "")
        is_plain = state.kind == PLAIN_KIND
        self._add(RetireItem(id=state.id, if_version=if_version, keep_derived=is_plain, reason=self._reason), "")

        for _, field in self._required.list_fields_to(state):
            # Another writer's new node may need this one.
            self.reads.note_step([field.relation_type], "any").origins.add(state.root)
        if may_delete(self._view.catalog, self._view.scope.principal, state):  # Else that refusal says more.
            self._required.check_deletion(state, next(iter(keys)))

    def _set_owner(self, owner: str | None) -> None:
        if owner is not None and not is_principal_name(owner):
            raise RefusedError(
                invalid("INVALID_VALUE", "this is not the ID of a user", "owner", "give one, or omit it")
            )
        self._owner = owner

    def _find_upserted(self, node: NodeType, key: Mapping[str, Any], input_: Any) -> ItemState | None:
        """Return the node of the owner to whom a new one would belong, unless all owners share the key."""
        if self._owner is None and is_shared_key(node, key):
            return self._reader.find_by_key(node, key, "input")

        owner = self._choose_owner(node, input_, "input")
        state = self._reader.find_by_key(node, key, "input", owner or self._view.scope.principal.id)
        # The staff keeps such nodes for others, and hardly means to create a second one for itself.
        if not (state or owner) and is_kept_by_staff(node) and self._reader.find_by_key(node, key, "input"):
            message = f"the `{node.name}` with this `{next(iter(key))}` belongs to another owner"
            hint = "say with `owner` whose node you mean, or give the key `@unique(scope: TENANT)`"
            raise RefusedError(conflict("OTHER_OWNER", message, "owner", hint))
        return state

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

    def _find_end(self, node: NodeType, key: Any, place: str) -> _End:
        """Return the node with a key, which this mutation may have written."""
        keys = read_input(key)
        for field in node.keys:
            if end := self._written_keys.get((node, field.name, to_operand(field.type, keys.get(field.name)))):
                return end
        state = self._require(node, keys, place)
        return _End(state.id, state.root)

    def _remember_keys(self, node: NodeType, properties: Mapping[str, Value], end: _End) -> None:
        for field in node.keys:
            if (value := properties.get(field.property)) is not None:
                self._written_keys[node, field.name, to_comparable(field.type.name, value)] = end

    def _stamp(self, type_: PropertiesType, operation: str) -> dict[str, Value]:
        """Return the properties with `@timestamp` that an operation sets. One mutation has one time."""
        now = instant(self._view.scope.valid_at or self._clock.now())
        fields = (field for field in type_.properties if operation in field.timestamps)
        return {
            field.property: now if field.type.name == "DateTime" else parse_temporal("time", now.timetz().isoformat())
            for field in fields
        }

    # Nodes

    def _add_node(self, node: NodeType, input_: Any, place: str) -> None:
        properties = _read_new_properties(node, read_input(input_)) | self._stamp(node, "create")
        is_kind = node.label in self._view.catalog.kinds
        for field in node.properties:
            if field.is_generated and not (is_kind and field.property == "id"):  # Such an item has its own.
                properties[field.property] = create_uuid(self._clock)
        command = AddItem(
            kind=node.label if is_kind else PLAIN_KIND, labels=() if is_kind else (node.label,), domain=node.domain,
            properties=properties, reason=self._reason, owner=self._choose_owner(node, input_, place),
        )  # fmt: skip
        id_ = self._add(command, place)
        self._new_ids[place] = id_
        self._remember_keys(node, properties, _End(id_))
        self._required.add_node(node, id_, place)

    def _choose_owner(self, node: NodeType, input_: Any, place: str) -> str | None:
        """A reply that the staff or a team adds to a customer's ticket is the customer's, or she couldn't read it."""
        if not node.is_private:
            return None
        if self._owner or not node.access.read:
            return self._owner

        parent_place = place.rsplit(".", 2)[0]
        if owner := self._owners.get(parent_place) or next(self._list_connected_owners(node, input_, place), None):
            self._owners[place] = owner
        return owner

    def _list_connected_owners(self, node: NodeType, input_: Any, place: str) -> Iterator[str]:
        for field, path, link in _list_all_links(node, input_, place):
            target = self._target(field)
            if target.is_private and link.get("connect"):
                state = self._reader.find_by_key(target, read_input(link["connect"]), f"{path}.connect")
                yield from [state.owner] if state else ()

    def _add_nested_nodes(self, node: NodeType, input_: Any, place: str) -> None:
        for field, path, link in _list_all_links(node, input_, place):
            if _choose_action(link, path) == "create":
                self._add_node(self._target(field), link["create"], f"{path}.create")
                self._add_nested_nodes(self._target(field), link["create"], f"{path}.create")

    def _link_new_node(self, node: NodeType, input_: Any, place: str) -> None:
        for field, path, link in _list_all_links(node, input_, place):
            self._link(node, field, self._new_ids[place], link, path, ())

    # Relations

    def _change_relations(self, node: NodeType, field: RelationField, state: ItemState, value: Any, place: str) -> None:
        if value is None and field.type.is_list:
            if self._is_upsert:  # Its input is that of a new node, where null adds no relations.
                return
            hint = "leave the field out to keep its relations, or `disconnect` each node"
            raise RefusedError(invalid("INVALID_VALUE", "null is no change of a list of relations", place, hint))

        rows = self._reader.follow(field, np.array([state.dense])).relations
        assert rows is not None
        stored = self._view.relations(rows)
        # Another writer's relation would have been replaced, or would make this one needless.
        self.reads.note_step([field.relation_type], "any").origins.add(state.root)
        if value is None:
            self._retire(stored, place)

        for path, link in _list_links(field, value, place):
            existing = [relation for relation in stored if relation.id not in self._required.removed_ids]
            match _choose_action(link, path):
                case "update":
                    self._revise(node, field, self._select(field, state, existing, link, path), link, path)
                case "disconnect":
                    self._retire(self._select(field, state, existing, link, path), path)
                case _:
                    self._link(node, field, state.id, link, path, existing)

    def _select(
        self,
        field: RelationField,
        state: ItemState,
        existing: Sequence[RelationState],
        link: Mapping[str, Any],
        place: str,
    ) -> list[RelationState]:
        """Return those of the `existing` relations that an `update` or a `disconnect` means."""
        action = _choose_action(link, place)
        target, properties = self._reader.api.find_ends(field)
        other = self._find_end(target, link[action], f"{place}.{action}")
        matches = [relation for relation in existing if _other_end(field, relation) == other.root]
        self.read_ids.update(relation.id for relation in matches)

        where = link.get("where")
        values = link.get("properties") if action == "disconnect" else None
        if where:
            ids = self._reader.match_relations(field, state, where, f"{place}.where")
            matches = [relation for relation in matches if relation.id in ids]
        if values and properties:
            matches = [relation for relation in matches if self._has_values(relation, properties, read_input(values))]

        is_new = _orient(field, state.id, other.id) in self._links
        # Two nodes that aren't connected are what a plain `disconnect` asks for.
        if matches or not (action == "update" or where or values or is_new):
            return matches
        hint = "check its properties" if where or values else "add one with `connect`, in an earlier mutation"
        refusal = not_found("relation", field.relation_type, f"{place}.{action}", hint)
        problem = replace(refusal.problems[0], message=f"`{field.name}` has no such relation to this `{target.name}`")
        raise RefusedError(replace(refusal, problems=(problem,)))

    def _has_values(self, relation: RelationState, type_: PropertiesType, values: Mapping[str, Any]) -> bool:
        (entity,) = self._reader.graph.relations(np.array([relation.row]))
        assert entity
        for field in type_.properties:
            stored = to_comparable(field.type.name, entity_property(entity, field.property))
            if field.name in values and group_key(stored) != group_key(to_operand(field.type, values[field.name])):
                return False
        return True

    def _link(
        self, node: NodeType, field: RelationField, id_: str, link: Mapping[str, Any], place: str,
        existing: Sequence[RelationState],
    ) -> None:  # fmt: skip
        """Add a relation. One without properties isn't added twice, and a single one replaces the `existing`."""
        target, properties = self._reader.api.find_ends(field)
        if link.get("create"):
            other = _End(self._new_ids[f"{place}.create"])
            self._link_new_node(target, link["create"], f"{place}.create")
        else:
            other = self._find_end(target, link["connect"], f"{place}.connect")

        kept = [relation for relation in existing if _other_end(field, relation) == other.root]
        if properties and self._is_upsert:
            self._revise(node, field, kept, link, place)
        elif properties:
            kept = []
        self.read_ids.update(relation.id for relation in kept)
        if not field.type.is_list:
            self._retire([relation for relation in existing if relation not in kept], place)
        triple = _orient(field, id_, other.id)
        if kept or (not properties and triple in self._links):
            return
        self._links.add(triple)
        self._required.add_relation(*triple)

        source_id, _, target_id = triple
        given = read_input(link["properties"]) if link.get("properties") else {}
        values: dict[str, Value] = {}
        if properties:
            values = _read_new_properties(properties, given) | self._stamp(properties, "create")
            values |= {own.property: create_uuid(self._clock) for own in properties.properties if own.is_generated}
        weight, values = self._split_weight(values, (node, target))
        self._add(
            Relate(
                source=source_id, kind=field.relation_type, target=target_id, properties=values,
                weight=1.0 if weight is None else weight, reason=self._reason,
            ),
            place,
        )  # fmt: skip

    def _revise(
        self,
        node: NodeType,
        field: RelationField,
        relations: Sequence[RelationState],
        link: Mapping[str, Any],
        place: str,
    ) -> None:
        target, properties = self._reader.api.find_ends(field)
        assert properties, "only such a field has the action `update`"
        given = read_input(link["properties"]) if link.get("properties") else {}
        for relation in relations:
            changes = _read_changes(properties, given, relation) | self._stamp(properties, "update")
            weight, values = self._split_weight(changes, (node, target))
            if "weight" in relation.properties:  # It has a plain node, which a kind may have adopted.
                values = changes
            self._add(ReviseRelation(id=relation.id, set=values, weight=weight, reason=self._reason), place)

    def _split_weight(
        self, values: dict[str, Value], ends: Sequence[NodeType]
    ) -> tuple[float | None, dict[str, Value]]:
        """Return the weight of a relation, and its properties. Only those of plain nodes have `weight` as one too."""
        weight = values.get("weight")
        if weight is None and "weight" in values:  # Without the property, reads would show the old weight.
            weight = 1.0
        if all(each.label in self._view.catalog.kinds for each in ends):
            values = {name: value for name, value in values.items() if name != "weight"}
        return float(weight) if isinstance(weight, int | float) else None, values

    def _retire(self, relations: Sequence[RelationState], place: str) -> None:
        for relation in relations:
            if relation.id not in self._required.removed_ids:  # Two fields can have the same relation.
                self.read_ids.add(relation.id)
                self._add(RetireRelation(id=relation.id, reason=self._reason), place)
                self._required.remove_relation(relation, place)

    def _target(self, field: RelationField) -> NodeType:
        return self._reader.api.types.nodes[field.type.name]


def _read_properties(type_: PropertiesType, values: Mapping[str, Any]) -> dict[str, Value]:
    return {each.property: to_stored(each.type, values[each.name]) for each in type_.properties if each.name in values}


def _read_changes(
    type_: PropertiesType, values: Mapping[str, Any], state: ItemState | RelationState
) -> dict[str, Value]:
    """Return the properties to set. An integer ID that a client sends back stays an integer, for Cypher to find it."""
    changes = _read_properties(type_, values)
    for field in type_.properties:
        stored = state.properties.get(field.property)
        if (
            field.type.name == "ID"
            and stored is not None
            and changes.get(field.property) == to_comparable("ID", stored)
        ):
            changes[field.property] = stored
    return changes


def _read_new_properties(type_: PropertiesType, values: Mapping[str, Any]) -> dict[str, Value]:
    properties = {each.property: each.default for each in type_.properties} | _read_properties(type_, values)
    return {name: value for name, value in properties.items() if value is not None}


def _list_links(field: RelationField, value: Any, place: str) -> list[tuple[str, dict[str, Any]]]:
    if value is None or not field.type.is_list:
        return [] if value is None else [(place, read_input(value))]
    return [(f"{place}[{index}]", read_input(each)) for index, each in enumerate(value)]


def _list_all_links(node: NodeType, input_: Any, place: str) -> Iterator[tuple[RelationField, str, dict[str, Any]]]:
    values = read_input(input_)
    for field in node.relations:
        for path, link in _list_links(field, values.get(field.name), f"{place}.{field.name}"):
            yield field, path, link


def _choose_action(link: Mapping[str, Any], place: str) -> str:
    actions = [name for name, value in link.items() if name not in ("properties", "where") and value is not None]
    if len(actions) != 1:
        hint = "give one of `connect` and `create`, or in an update `disconnect` or `update`"
        raise RefusedError(invalid("INVALID_VALUE", "a relation needs exactly one action", place, hint))
    if link.get("where") and actions[0] in ("connect", "create"):
        message = "`where` chooses among existing relations"
        raise RefusedError(invalid("INVALID_VALUE", message, f"{place}.where", "use it with `disconnect` or `update`"))
    return actions[0]


def _other_end(field: RelationField, relation: RelationState) -> int:
    return relation.target if field.direction == "out" else relation.source


def _orient(field: RelationField, own_id: str, other_id: str) -> tuple[str, str, str]:
    """Return the source, the type and the target of a relation in a field."""
    if field.direction == "out":
        return own_id, field.relation_type, other_id
    return other_id, field.relation_type, own_id


def write_draft(
    api: ApiClasses, context: Context, tenant: Tenant, name: str, arguments: Mapping[str, Any],
    fill: Callable[[WriteDraft], None],
) -> Receipt:  # fmt: skip
    """Write the steps that `fill` adds to a draft, for the mutation `name`. If another writer changes what they rest
    on, they are drafted again. Raise `RefusedError` if they are refused. Blocks the calling thread."""
    principal, key = replace(context.principal, receives_grants=False), arguments.get("idempotency_key")
    given = sorted((argument, value) for argument, value in arguments.items() if value is not None)
    # The stored digests of requests lack an unset `where`, and a retry must have the same digest.
    parameters = ascii(given).replace(", where=UNSET)", ")")
    request = Curate(statement=name, parameters=parameters, read_at=0, read=(), steps=())
    if key is not None and (record := unwrap(tenant.find_previous(request, principal, key))):
        return create_receipt(record, repeated=True)

    def attempt(_is_rerun: bool) -> tuple[WriteDraft, Receipt | Refusal]:
        # After a failover the clock may be behind the last record, whose nodes must be found all the same.
        now = max(tenant.clock.now(), tenant.journal.last_recorded_at)
        with tenant.read_view(principal, ReadOptions(at_least=tenant.position, valid_at=now)) as view:
            draft = WriteDraft(RowReader(api, view, context.limits), arguments.get("reason"), tenant.clock)
            unwrap(run_or_refuse(lambda: fill(draft)))
        steps = {"read_at": view.position, "read": tuple(draft.read_ids), "steps": tuple(draft.steps)}
        command = request.model_copy(update={**steps, "reads": draft.reads})
        return draft, tenant.write_sync(command, principal, key, context.write_budget)

    draft, outcome = tenant.contention.write(attempt)
    if isinstance(outcome, Refusal):
        raise RefusedError(replace(outcome, problems=tuple(_locate(each, draft) for each in outcome.problems)))
    assert outcome
    return outcome


def _locate(problem: Problem, draft: WriteDraft) -> Problem:
    step = _STEP.match(problem.place)
    return replace(problem, place=draft.places[int(step[1])]) if step else problem

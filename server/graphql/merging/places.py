"""Find the journal that the arguments of a field name: by an owner, the domain ORGANIZATION, or an ID."""

import asyncio
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from engine.model.commands import Command
from engine.model.partitions import is_shared
from engine.model.principal import CONSOLIDATION_ID, Principal
from engine.runtime.refusals import RefusedError
from engine.tenant.tenant import Tenant
from memql.catalog.access_rules import is_team_owner
from memql.catalog.partitions import HOME, Partition
from memql.errors import Reason, Refusal, invalid
from server.graphql.journal_calls.calls import decode_principal, encode_principal, gather
from server.graphql.merging.root_field import RootField
from server.graphql.types.scalars import Domain

_REFERENCE_NAMES = ("stream", "source", "target")
"""The members of a write's input that name the items beside which it is written."""


async def locate(field: RootField, ids: Iterable[str]) -> dict[str, Partition]:
    """Return the journals that write the items and relations with these IDs, as far as there are any. Raise
    `RefusedError` if an unavailable journal may have one."""
    principal, missing, places = field.context.principal, set(ids), dict[str, Partition]()
    users = None if principal.admin or field.reads_all_users else [principal.id, *principal.owners]
    failures: list[RefusedError] = []

    async def ask(partition: Partition) -> None:
        try:
            places.update(await field.call(partition, "locate", {"ids": sorted(missing), "users": users}))
        except RefusedError as error:
            failures.append(error)

    here = field.context.route.partition
    for journals in ([here], [each for each in field.journals if each != here]):
        if missing:
            await gather(ask, journals)
            missing -= places.keys()
    if missing and failures:
        raise failures[0]
    return places


async def locate_here(tenant: Tenant, call: Mapping[str, Any]) -> dict[str, Partition]:
    """Respond to `locate`. What belongs to other groups than those of the `users` is left out."""
    partitions = tenant.catalog.partitions
    assert partitions
    groups = call["users"] and set(map(partitions.group_of, call["users"]))

    def find() -> Iterator[tuple[str, Partition]]:
        with tenant.read_view(Principal("")) as view:
            for id_ in call["ids"]:
                relation = None if (item := view.index.item(id_)) else view.index.relation(id_)
                ends = view.index.items([relation.source, relation.target]).values() if relation else ()
                owners = [each.owner for each in ([item] if item else ends) if not is_shared(each)]
                if (item or relation) and not owners:
                    yield id_, HOME
                elif owners and (not groups or partitions.group_of(owners[0]) in groups):
                    yield id_, tenant.catalog.partition

    return await asyncio.to_thread(lambda: dict(find()))


async def has_request(field: RootField, journal: Partition, key_path: str) -> bool:
    """Return whether the caller has used the idempotency key at this path of the arguments in a journal."""
    if (key := field.read(key_path)) is None:
        return False
    call = {"principal": encode_principal(field.context.principal), "key": key}
    return bool(await field.call(journal, "has_request", call))


async def has_request_here(tenant: Tenant, call: Mapping[str, Any]) -> bool | Refusal:
    # No request equals an empty one, so a key that was used is refused.
    previous = await asyncio.to_thread(
        tenant.find_previous, Command(), decode_principal(call["principal"]), call["key"]
    )
    return previous if isinstance(previous, Refusal) and previous.reason is Reason.UNAVAILABLE else previous is not None


def list_references(input_: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    """Return what decides where a write or a lookup belongs, each with an `id`, an `owner`, a `domain` or none."""
    members = [input_[name] for name in _REFERENCE_NAMES if isinstance(input_.get(name), Mapping)]
    members += ({"id": each} for each in (input_.get("run"), *(input_.get("itemIds") or ())) if each)
    if "sharer" in input_:  # A block belongs to its recipient.
        return [{"owner": input_.get("recipient")}]
    has_own_place = "content" in input_ or input_.get("owner") or not members  # as an answer in any stream
    return [input_, *members] if has_own_place else members


def choose_place(field: RootField, references: Sequence[Mapping[str, Any]], ids: Mapping[str, Partition]) -> Partition:
    """Return the journal for some references. A partition comes before the home, since it has copies of all there."""
    places = [_find_place(field, each, ids) for each in references]
    named = next((each for each in places if each not in (None, HOME)), None)
    return named if named is not None else HOME if set(places) == {HOME} else field.own_partition


def _find_place(field: RootField, reference: Mapping[str, Any], ids: Mapping[str, Partition]) -> Partition | None:
    if reference.get("id"):
        return ids.get(reference["id"])
    if reference.get("domain") is Domain.ORGANIZATION or is_team_owner(reference.get("owner") or ""):
        return HOME
    return field.partitions.partition_of(reference["owner"]) if reference.get("owner") else None


async def find_place(field: RootField, references: Sequence[Mapping[str, Any]]) -> Partition:
    return choose_place(field, references, await locate(field, list_ids(references)))


def list_ids(references: Iterable[Mapping[str, Any]]) -> list[str]:
    return [each["id"] for each in references if each.get("id")]


async def find_common_place(field: RootField, ids: Sequence[str]) -> Partition:
    """Return the one journal that has all these items, or copies of them."""
    places = await locate(field, ids)
    if len(set(places.values()) - {HOME}) > 1:
        message = "these items are in different partitions of the tenant"
        raise RefusedError(invalid("SPANS_PARTITIONS", message, "", "send a request for the items of each user"))
    return choose_place(field, [{"id": each} for each in places], places)


async def find_filtered_place(field: RootField, where: Mapping[str, Any] | None) -> Partition | None:
    """Return a journal that has all items which can match a filter; None if there may be none."""
    if not where:
        return None
    if _list_values(where.get("domain")) == {Domain.ORGANIZATION}:
        return HOME
    owners = _list_values(where.get("owner"))  # Every journal has runs of consolidation.
    if len(places := set(map(field.partitions.partition_of, owners))) == 1 and CONSOLIDATION_ID not in owners:
        return places.pop()
    # What belongs to a stream of the organization may be private, as answers are.
    if where.get("stream") and (place := await find_place(field, [where["stream"]])) != HOME:
        return place
    for condition in where.get("and") or ():
        if (found := await find_filtered_place(field, condition)) is not None:
            return found
    return None


def _list_values(condition: Mapping[str, Any] | None) -> set[Any]:
    if not condition:
        return set()
    return set(condition.get("in") or ()) if condition.get("eq") is None else {condition["eq"]}

"""Run the writes of a batch: each as a command of its own, or all of them as the steps of one statement.

A statement is decided step by step and stored as one journal record: all of its writes take effect, or none. Separate
writes are decided one after the other and committed together.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from hashlib import sha256
from typing import Any

import orjson

from engine.database.write.command_embedding import embed_command
from engine.database.write.request_keys import MAX_KEY_CHARACTERS
from engine.model.commands import Command, Curate, RecordEvents
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.model.write_budget import WriteBudget
from engine.tenant.tenant import Tenant
from memql.errors import Problem, Refusal, invalid
from server.graphql.types.command_inputs import to_plain_data
from server.graphql.types.scalars import OnError
from server.graphql.types.write_inputs import WriteRequest, build_command, join_path, prefix_places

_STEP = re.compile(r"steps\[(\d+)\]\.?")


def write_atomically(
    tenant: Tenant, writes: Sequence[WriteRequest], principal: Principal, key: str | None, budget: WriteBudget
) -> list[Receipt] | Refusal:
    """Run the writes as one journal record and return a receipt for each. An id `@n` stands for what write n creates.
    Blocks the calling thread."""
    commands: list[Command] = []
    for index, write in enumerate(writes):
        if write.command_type is RecordEvents and len(write.command_input.events) != 1:
            hint = "use one write for each event"
            return invalid("INVALID_VALUE", "one event is expected", f"{write.place}.events", hint)
        if write.command_type is RecordEvents and write.command_input.on_error is OnError.SKIP:
            message = "an atomic batch skips nothing: all of its writes succeed, or none"
            return invalid("INVALID_VALUE", message, f"{write.place}.onError", "omit it, or `atomic`")
        command = build_command(write, index)
        if isinstance(command, Refusal):
            return command
        commands.append(command)
    requests = [
        {write.command_type.__name__: to_plain_data(write.command_input, write.command_type)} for write in writes
    ]
    statement = Curate(
        # These names are part of the request's digest, so they don't follow the public ones.
        statement="writeMany" if len(writes) > 1 else writes[0].command_type.__name__,
        parameters=orjson.dumps(requests, option=orjson.OPT_SORT_KEYS, default=str).decode(),
        read_at=0, read=(), steps=tuple(commands),
    )  # fmt: skip
    receipt = tenant.write_sync(statement, principal, key, budget)
    if isinstance(receipt, Refusal):
        return _locate_problems(receipt, writes)
    return [receipt.select((id_,)) for id_ in receipt.ids]


def write_separately(
    tenant: Tenant, batch: Mapping[int, WriteRequest], principal: Principal, key: str | None, budget: WriteBudget
) -> list[Receipt | Refusal] | Refusal:
    """Run each write on its own and return a receipt or a refusal for each. A write without an idempotency key gets one
    that is derived from `key` and its index in `batch`. Blocks the calling thread."""
    writes, indexes = list(batch.values()), list(batch)
    commands = [build_command(write) for write in writes]
    embedded_commands = _embed_commands(tenant, [each for each in commands if not isinstance(each, Refusal)])
    if isinstance(embedded_commands, Refusal):
        return embedded_commands
    valid_writes = [index for index, command in enumerate(commands) if not isinstance(command, Refusal)]
    keys = (_key_of_write(writes[index], indexes[index], key) for index in valid_writes)
    keyed_commands = list(zip(embedded_commands, keys, strict=True))
    receipts = tenant.write_batch(keyed_commands, principal, budget) if keyed_commands else ()
    outcomes: list[Any] = commands
    for index, receipt in zip(valid_writes, receipts, strict=True):
        outcomes[index] = prefix_places(receipt, writes[index].place) if isinstance(receipt, Refusal) else receipt
    return outcomes


def _key_of_write(write: WriteRequest, index: int, batch_key: str | None) -> str | None:
    """Return the idempotency key of a write that is not part of an atomic batch."""
    own_key: str | None = write.command_input.idempotency_key
    if own_key is not None:
        return own_key
    if not batch_key or len(batch_key) > MAX_KEY_CHARACTERS:
        return batch_key  # It is invalid, and refused as such.
    key = f"{batch_key}/{index}"
    return key if len(key) <= MAX_KEY_CHARACTERS else f"{sha256(batch_key.encode()).hexdigest()}/{index}"


def _embed_commands(tenant: Tenant, commands: Sequence[Command]) -> Sequence[Command] | Refusal:
    """Return the commands with the embeddings of their texts, which are computed in one batch."""
    statement = Curate(statement="", read_at=0, read=(), steps=tuple(commands))
    embedded_statement = embed_command(statement, tenant.catalog, tenant.embedder, tenant.limits)
    if isinstance(embedded_statement, Refusal):
        return embedded_statement
    assert isinstance(embedded_statement, Curate)
    return embedded_statement.steps


def _locate_problems(refusal: Refusal, writes: Sequence[WriteRequest]) -> Refusal:
    """Return the refusal of a statement with each problem at its place in the mutation's input."""

    def locate(problem: Problem) -> Problem:
        step = _STEP.match(problem.place)
        if step is None:
            return problem
        return replace(problem, place=join_path(writes[int(step[1])].place, problem.place[step.end() :]))

    return replace(refusal, problems=tuple(map(locate, refusal.problems)))

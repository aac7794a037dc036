"""A root field of an operation on a partitioned tenant, and the ways to run it in the tenant's journals."""

from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Self

import structlog
from graphql import GraphQLResolveInfo, OperationType

from engine.model.partitions import MisplacedWrite
from engine.runtime.refusals import RefusedError
from memql.catalog.partitions import HOME, Partition
from memql.errors import Refusal, invalid
from server.graphql.journal_calls.calls import JournalCalls, gather
from server.graphql.merging.part_values import find_codec
from server.graphql.merging.parts import encode_identity
from server.graphql_calls import PARTITION_REQUIRED
from server.routing.peers import decode_refusal
from server.routing.routes import PARTITION_HEADER, spans_partitions


@dataclass(frozen=True, slots=True)
class Answer:
    """What one journal has made of a field: its response or, to be merged, the `value` of its resolver."""

    partition: Partition
    data: Any
    errors: Sequence[Mapping[str, Any]]
    refusal: Refusal | None
    value: Any
    notes: Mapping[str, Any]

    @property
    def has_failed(self) -> bool:
        return bool(self.errors or self.refusal)

    @property
    def code(self) -> str:
        return self.refusal.problems[0].code if self.refusal else ""


class FailedPartError(Exception):
    """One journal has failed, and its answer is that of the whole field."""

    def __init__(self, answer: Answer) -> None:
        self.answer = answer


def require_partition(message: str, alternative: str = "") -> RefusedError:
    hint = f"send the header `{PARTITION_HEADER}` with `user:ID`, a number or `home`; a command takes --partition"
    return RefusedError(invalid(PARTITION_REQUIRED, message, "", f"{hint}{alternative and '. Or '}{alternative}"))


@dataclass(frozen=True, slots=True)
class RootField(JournalCalls):
    """`arguments` have their names in the schema. `operation` is what a journal needs to run the operation."""

    info: GraphQLResolveInfo[Any]
    arguments: Mapping[str, Any]
    operation: Mapping[str, Any]
    reads_all_users: bool = False
    """Whether the field may meet nodes that a rule lets the caller read in every partition."""

    @property
    def journals(self) -> list[Partition]:
        return self.partitions.partitions if self.reads_all_users else JournalCalls(self.context).journals

    @property
    def spans_partitions(self) -> bool:
        return self.reads_all_users or spans_partitions(self.partitions, self.context.principal)

    @property
    def own_partition(self) -> int:
        return self.partitions.partition_of(self.context.principal.id)

    def read(self, path: str) -> Any:
        """Return the argument at a path such as `input.stream`; None if it is missing."""
        value: Any = self.arguments
        for name in filter(None, path.split(".")):
            value = value.get(name) if isinstance(value, Mapping) else None
        return value

    async def run(
        self, partition: Partition, changes: Mapping[str, Any] | None = None, *, is_merged: bool = True, **options: Any
    ) -> Answer:
        """Run the field in one journal, with `changes` to its arguments. Its resolver gets the `options` if it
        `is_merged`. Raise `RefusedError` if the journal is unavailable."""
        context, is_query = self.context, self.info.operation.operation is OperationType.QUERY
        call = self._describe_call() | {"changes": changes or {}, "options": options, "is_merged": is_merged}
        if not is_query:
            context.note_effects()
        result = await self.call(partition, "field", call, is_repeatable=is_query)
        refusal = result["refusal"] and decode_refusal(result["refusal"])
        if not isinstance(refusal, MisplacedWrite):
            context.show_position(result["position"])
            context.used_journals.add(partition)
        value = find_codec(self.info.schema).decode(result["value"]) if is_merged else None
        return Answer(partition, result["data"], result["errors"], refusal, value, result["notes"])

    async def inspect(self, partition: Partition, handler: str) -> Answer:
        """Have a handler look at the field in one journal, in place of its resolver. It puts its result in `notes`."""
        result = await self.call(partition, handler, self._describe_call())
        if result["refusal"]:
            raise RefusedError(decode_refusal(result["refusal"]))
        return Answer(partition, None, result["errors"], None, None, result["notes"])

    def _describe_call(self) -> dict[str, Any]:
        return {
            **self.operation,
            "key": self.info.path.key,
            "identity": encode_identity(self.context.identity),
            "request_id": structlog.contextvars.get_contextvars().get("request_id", ""),
            "changes": {},
            "options": {},
            "is_merged": False,
        }

    async def run_alone(
        self, partition: Partition, check: Callable[[Partition], Awaitable[None]] | None = None
    ) -> Answer:
        """Run the field in one journal, or in another if its write turns out to belong there. `check` is called with
        each of them before."""

        async def run(journal: Partition) -> Answer:
            if check:
                await check(journal)
            return await self.run(journal, is_merged=False)

        answer = await run(partition)
        return await run(answer.refusal.partition) if isinstance(answer.refusal, MisplacedWrite) else answer

    async def run_checked(self, partition: Partition, check_home: Callable[[Self], Awaitable[None]]) -> Answer:
        """Run the field alone, and `check_home` before it if that is at home."""

        async def check(journal: Partition) -> None:
            if journal == HOME:
                await check_home(self)

        return await self.run_alone(partition, check)

    async def run_in_all(self, changes: Mapping[str, Any] | None = None, **options: Any) -> list[Answer]:
        """Run the field in all `journals`. Raise `FailedPartError` if one fails."""
        return check_answers(await gather(lambda each: self.run(each, changes, **options), self.journals))


def check_answers(answers: list[Answer]) -> list[Answer]:
    if failed := next((each for each in answers if each.has_failed), None):
        raise FailedPartError(failed)
    return answers

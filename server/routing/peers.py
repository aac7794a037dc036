"""Calls between the journals of a partitioned tenant, each of which any process or node may have."""

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from typing import Any

import orjson

from engine.database.journal.record_log import NOT_OWNER
from engine.model.partitions import MisplacedWrite
from engine.runtime.refusals import RefusedError
from engine.tenant.partitions.journals import name_journal
from engine.tenant.registry import TenantRegistry
from engine.tenant.tenant import Tenant
from memql.catalog.partitions import Partition, PartitionMap, describe_partition
from memql.errors import Problem, Reason, Refusal, unavailable

type Handler = Callable[[Tenant, Any], Awaitable[Any]]
"""Takes an open journal and the argument of a call, and returns JSON data or a refusal. It may run twice,
unless the call says otherwise."""
Send = Callable[[str, bytes, bool], Awaitable[bytes | None]]
"""Sends a call to the process with a journal, and returns the response; None if this process has the journal. Raises
`TimeoutError` if no process responds for it. The flag says whether it may be sent again after a lost connection."""

CALL_VERSION = 1
"""The newest format of calls. A process responds to all up to this one. tests/releases has recorded calls of each."""
_MOVE_SECONDS, _MOVE_ATTEMPTS = 0.05, 300
"""How a call is repeated while its journal moves to another node."""
_UNKNOWN_CALL = unavailable(
    "CLUSTER_VERSION",
    "a journal of this tenant is on a node whose release doesn't know the calls of this one",
    "install the same release on all nodes",
)


async def _send_nowhere(journal: str, body: bytes, is_repeatable: bool) -> None:
    return None


class Peers:
    """Makes calls, and responds to them."""

    def __init__(self, registry: TenantRegistry) -> None:
        self.registry = registry
        self.send: Send = _send_nowhere
        self.find_version: Callable[[], int] = lambda: CALL_VERSION
        """Returns the newest format that all processes or nodes know. No call may use what a later one has added."""
        self.handlers: dict[str, Handler] = {}
        self._tasks: set[asyncio.Task[Any]] = set()

    async def call(
        self, tenant: str, partitions: PartitionMap, partition: Partition, name: str, argument: Any = None,
        *, is_repeatable: bool = True,
    ) -> Any:  # fmt: skip
        """Return the result of the handler `name` for one journal of a tenant, which is opened if necessary. Raise
        `RefusedError` if it is refused, or if the journal is unavailable for some seconds."""
        journal = name_journal(tenant, partition)
        call = {
            "version": self.find_version(),
            "journal": journal,
            "map": partitions.id,
            "handler": name,
            "argument": argument,
        }
        body, result = orjson.dumps(call), NOT_OWNER
        for _ in range(_MOVE_ATTEMPTS):
            try:
                response = await self.send(journal, body, is_repeatable)
            except TimeoutError:
                break
            result = await self._run(call) if response is None else _decode_result(response)
            if result != NOT_OWNER:
                break
            await asyncio.sleep(_MOVE_SECONDS)
        if result == NOT_OWNER:
            message = f"{describe_partition(partition)} of the tenant is unavailable"
            result = unavailable("PARTITION_UNAVAILABLE", message, "retry in a moment", is_temporary=True)
        if isinstance(result, Refusal):
            raise RefusedError(result)
        return result

    async def respond(self, body: bytes) -> bytes:
        """Return the response to the call of another process, which the caller has authenticated."""
        call = orjson.loads(body)
        is_known = 1 <= call.get("version", 0) <= CALL_VERSION and call["handler"] in self.handlers
        result = await self._run(call) if is_known else _UNKNOWN_CALL
        if not isinstance(result, Refusal):
            return orjson.dumps({"result": result})
        return orjson.dumps(encode_refusal(result))

    async def _run(self, call: Mapping[str, Any]) -> Any:
        # A thread goes on if its task is cancelled, so the journal is released only after the handler has ended.
        task = asyncio.create_task(self._run_handler(call))
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return await asyncio.shield(task)

    async def close(self) -> None:
        """Wait for the running handlers, so that their journals can be closed."""
        await asyncio.gather(*self._tasks, return_exceptions=True)

    async def _run_handler(self, call: Mapping[str, Any]) -> Any:
        registry, name = self.registry, call["journal"]
        open_tenant = registry.acquire_if_open(name)
        tenant = open_tenant if open_tenant else await asyncio.to_thread(registry.acquire, name, create=False)
        if isinstance(tenant, Refusal):
            return tenant
        try:
            if tenant.catalog.partitions is None or tenant.catalog.partitions.id != call["map"]:
                if not tenant.log.is_current():  # It has moved while it was opened, and may have no records here.
                    return NOT_OWNER
                message = f"`{name}` belongs to another tenant of this name"
                return unavailable("PARTITION_DIFFERS", message, "restore the whole tenant from one backup")
            return await self.handlers[call["handler"]](tenant, call["argument"])
        except RefusedError as error:
            return error.refusal
        finally:
            if tenant.needs_repair:  # Its last user closes it, which takes time.
                await asyncio.to_thread(registry.release, name)
            else:
                registry.release(name)


def _decode_result(response: bytes) -> Any:
    data = orjson.loads(response)
    return data["result"] if "result" in data else decode_refusal(data)


def encode_refusal(refusal: Refusal) -> dict[str, Any]:
    problems = [
        {"code": problem.code, "message": problem.message, "place": problem.place, "hint": problem.hint}
        for problem in refusal.problems
    ]
    place = {"partition": refusal.partition} if isinstance(refusal, MisplacedWrite) else {}
    return {"reason": refusal.reason.value, "problems": problems, "is_temporary": refusal.is_temporary, **place}


def decode_refusal(data: Mapping[str, Any]) -> Refusal:
    problems = tuple(
        Problem(problem["code"], problem["message"], problem["place"], problem["hint"]) for problem in data["problems"]
    )
    if "partition" in data:
        return MisplacedWrite(Reason(data["reason"]), problems, data["partition"])
    return Refusal(Reason(data["reason"]), problems, is_temporary=data["is_temporary"])

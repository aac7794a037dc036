"""A store for LangGraph. `memql.adapters.langchain` has the middleware that remembers conversations.

>>> store = MemQLStore(db.user("ann"))
>>> graph = builder.compile(store=store)
>>> store.put(("notes",), "seat", {"text": "Prefers aisle seats"})
>>> store.search(("notes",), query="seats")
"""

import asyncio
import json
import operator
from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import timedelta
from itertools import takewhile
from typing import Any

from langgraph.runtime import Runtime, get_runtime
from langgraph.store.base import (
    BaseStore,
    GetOp,
    Item,
    ListNamespacesOp,
    MatchCondition,
    Op,
    PutOp,
    Result,
    SearchItem,
    SearchOp,
    get_text_at_path,
    validate_op_namespace,
)

from memql import client
from memql.client.messages import replace_surrogates

from .prompts import UserSelector, select_user, to_question

RANKED_ITEMS = 200
"""More than a search of the server finds. `offset` and `limit` select a page of these."""
FILTERED_IDS = 900
"""If more items match a filter than the server takes in a condition, the filter is applied after the ranking."""

_KEY_PREFIX = "langgraph:"
_COMPARISONS = {"$gt": operator.gt, "$gte": operator.ge, "$lt": operator.lt, "$lte": operator.le}


class MemQLStore(BaseStore):
    """Keeps each item as a memory of `user`, with the value as its payload and the indexed fields as its text.

    `user` may be a function of the `Runtime`; the store then works only within a run. A `ttl` counts from the last
    `put`: reads don't renew it.
    """

    supports_ttl = True

    def __init__(self, user: UserSelector[Runtime[Any]]) -> None:
        self._user = user

    def batch(self, ops: Iterable[Op]) -> list[Result]:
        user = select_user(self._user(get_runtime()) if callable(self._user) else self._user, None)
        operations = list(ops)
        for op in operations:
            validate_op_namespace(op)
        # As in LangGraph's own stores, the reads of a batch don't see its writes.
        results = [None if isinstance(op, PutOp) else _read(user, op) for op in operations]
        for op in operations:
            if isinstance(op, PutOp):
                _put(user, op)
        return results

    async def abatch(self, ops: Iterable[Op]) -> list[Result]:
        return await asyncio.to_thread(self.batch, list(ops))


def _read(user: client.User, op: GetOp | SearchOp | ListNamespacesOp) -> Result:
    if isinstance(op, SearchOp):
        return _search(user, op)
    if isinstance(op, ListNamespacesOp):
        return _list_namespaces(user, op)
    memory = user.get(key=_encode_key(op.namespace, op.key))
    return Item(**_to_fields(memory)) if memory else None


def _put(user: client.User, op: PutOp) -> None:
    key = _encode_key(op.namespace, op.key)
    if op.value is None:
        _delete(user, key)
        return
    value = dict(op.value)
    if op.index is None:
        lines = list(_describe(value))
    else:
        lines = [text for path in op.index or () for text in get_text_at_path(value, path)]
    expires = None if op.ttl is None else timedelta(minutes=op.ttl)
    user.remember(replace_surrogates("\n".join(lines)).strip(), key=key, payload=value, expires=expires)


def _delete(user: client.User, key: str) -> None:
    try:
        user.forget(key=key)
    except (client.NotFoundError, client.ConflictError) as error:
        if error.code not in ("NOT_FOUND", "RETIRED"):
            raise


def _describe(value: object, name: str = "") -> Iterator[str]:
    """Yield a line such as `food: pizza` for each field, which reads better in a prompt than JSON."""
    if isinstance(value, Mapping):
        for key, each in value.items():
            yield from _describe(each, f"{name} {key}".strip())
    elif isinstance(value, list | tuple):
        for each in value:
            yield from _describe(each, name)
    elif value is not None:
        yield f"{name}: {value}"


def _search(user: client.User, op: SearchOp) -> list[SearchItem]:
    # Filters are applied here: the server doesn't look into payloads, and metadata can't have every JSON value.
    where, end = _select_prefix(user, op.namespace_prefix), op.offset + op.limit
    question, conditions = to_question(op.query or ""), op.filter or {}
    if conditions or not question:
        memories = user.memories(where=where, limit=None if conditions else end)
        memories = [memory for memory in memories if _matches_fields(memory.payload, conditions)]
        if not question or not memories:
            return [SearchItem(**_to_fields(memory)) for memory in memories[op.offset : end]]
        if len(memories) <= FILTERED_IDS:
            where["id"] = [memory.id for memory in memories]
    limit = RANKED_ITEMS if conditions else min(end, RANKED_ITEMS)
    hits = user.search(question, where=where, limit=limit, kinds=["Memory"], min_relevance=0)
    matching = [hit for hit in hits if _matches_fields(hit.item.payload, conditions)]
    return [SearchItem(**_to_fields(hit.item), score=hit.score) for hit in matching[op.offset : end]]


def _matches_fields(value: object, conditions: Mapping[str, Any]) -> bool:
    return isinstance(value, dict) and all(_matches(value.get(name), each) for name, each in conditions.items())


def _matches(value: object, condition: object) -> bool:
    if isinstance(condition, list | tuple):
        return (
            isinstance(value, list)
            and len(value) == len(condition)
            and all(map(_matches, value, condition, strict=True))
        )
    if not isinstance(condition, Mapping):
        return value == condition
    if any(name.startswith("$") for name in condition):
        return all(_compare(value, name, operand) for name, operand in condition.items())
    return _matches_fields(value, condition)


def _compare(value: Any, name: str, operand: Any) -> bool:
    if name in ("$eq", "$ne"):
        return bool(value == operand) == (name == "$eq")
    if name not in _COMPARISONS:
        raise ValueError(f"unknown operator {name} in a filter; use $eq, $ne, {', '.join(_COMPARISONS)}")
    try:
        return bool(_COMPARISONS[name](float(value), float(operand)))
    except TypeError, ValueError:  # Texts, such as dates, are ordered too. A missing field matches nothing.
        return isinstance(value, str) and isinstance(operand, str) and bool(_COMPARISONS[name](value, operand))


def _list_namespaces(user: client.User, op: ListNamespacesOp) -> list[tuple[str, ...]]:
    conditions = op.match_conditions or ()
    prefix = next((condition.path for condition in conditions if condition.match_type == "prefix"), ())
    memories = user.memories(where=_select_prefix(user, tuple(takewhile(lambda label: label != "*", prefix))))
    namespaces = {_decode_key(memory)[0] for memory in memories}
    matching = (each for each in namespaces if all(_matches_path(each, condition) for condition in conditions))
    return sorted({namespace[: op.max_depth] for namespace in matching})[op.offset : op.offset + op.limit]


def _matches_path(namespace: tuple[str, ...], condition: MatchCondition) -> bool:
    start = 0 if condition.match_type == "prefix" else len(namespace) - len(condition.path)
    pairs = zip(condition.path, namespace[start:], strict=False)
    return len(namespace) >= len(condition.path) and all(pattern in ("*", label) for pattern, label in pairs)


def _encode_key(namespace: Sequence[str], key: str) -> str:
    """Return a key such as `langgraph:["users.ann.", "seat"]`. Labels have no periods, and JSON escapes the rest."""
    return _KEY_PREFIX + json.dumps(["".join(f"{label}." for label in namespace), key])


def _decode_key(memory: client.Item) -> tuple[tuple[str, ...], str]:
    labels, key = json.loads(str(memory.key).removeprefix(_KEY_PREFIX))
    return tuple(labels.split(".")[:-1]), key


def _select_prefix(user: client.User, prefix: Sequence[str]) -> dict[str, Any]:
    return {"owner": user.id, "key": {"startsWith": _encode_key(prefix, "").removesuffix('", ""]')}}


def _to_fields(memory: client.Item) -> dict[str, Any]:
    namespace, key = _decode_key(memory)
    times = {"created_at": memory.valid_from, "updated_at": memory.recorded_at}
    return {"namespace": namespace, "key": key, "value": memory.payload, **times}

"""The option `arbitrate` of a search: let the language model find the hits that others replace or repeat.

Nothing is written, so any reader can ask for it. Whatever fails, the search answers without it and says so.
"""

import asyncio
import threading
from collections import defaultdict
from collections.abc import Sequence
from contextlib import nullcontext
from dataclasses import dataclass, field
from functools import partial
from typing import NamedTuple

from engine.memory.llm.arbiter import HitVerdict, describe_item, judge_hits
from engine.memory.llm.model_extractor import ModelFactExtractor
from engine.model.state import ItemState
from engine.openai_api.failure import Failure
from engine.runtime.cancellation import start_in_thread
from server.graphql.context import Context

MAX_HITS, MAX_HIT_CHARACTERS = 30, 2_000
"""The first hits that are compared, and the length up to which one is: the model has to see all that is left out."""
MAX_OWNERS = 3
"""Calls for one search. Each has the hits of one owner and domain."""
MAX_RUNNING_CALLS = 4
"""Calls of all searches of a process. One that is late still occupies its thread."""
MAX_DAILY_SHARE = 0.5
"""Share of the day's limits after which searches leave the model to consolidation."""

_running_calls = threading.BoundedSemaphore(MAX_RUNNING_CALLS)


class Hit(NamedTuple):
    """`text` is what the caller gets of the item. One that `is_required` can only make others needless."""

    item: ItemState
    text: str
    is_required: bool = False


@dataclass(slots=True)
class Arbitration:
    """The dense ids of the hits to leave out, and a notice for each of them and for each failure."""

    needless: set[int] = field(default_factory=set)
    notices: list[str] = field(default_factory=list)


async def arbitrate_hits(context: Context, question: str, hits: Sequence[Hit]) -> Arbitration:
    """Return the model's verdicts on hits. What others have shared with the caller is not sent."""
    extractor = await context.run_on_tenant(lambda tenant: tenant.extractor)
    if not isinstance(extractor, ModelFactExtractor):
        return Arbitration(notices=[_describe_failure("this server has no language model")])
    scopes: defaultdict[tuple[str, str], list[Hit]] = defaultdict(list)
    for hit in hits[:MAX_HITS]:
        if context.principal.can_see(hit.item.owner, hit.item.domain) and 0 < len(hit.text) <= MAX_HIT_CHARACTERS:
            scopes[hit.item.owner, hit.item.domain].append(hit)
    groups = [group for group in scopes.values() if len(group) > 1][:MAX_OWNERS]
    calls = [start_in_thread(partial(_call_model, extractor, question, group)) for group in groups]
    if calls:
        with context.deadline.paused() if context.deadline else nullcontext():
            await asyncio.wait(calls, timeout=extractor.model.options.search_seconds)
    result = Arbitration()
    for group, call in zip(groups, calls, strict=True):
        verdicts = call.result() if call.done() else "the language model took longer than `llm.search_seconds`"
        if isinstance(verdicts, str):
            result.notices.append(_describe_failure(verdicts))
            continue
        for verdict in verdicts:
            old, new = group[verdict.old - 1], group[verdict.new - 1]
            if not old.is_required:
                cause = "replaces it" if verdict.verdict == "replaces" else "says the same"
                result.needless.add(old.item.dense)
                result.notices.append(f"arbitration left out `{old.item.id}`: `{new.item.id}` {cause}")
    return result


def _call_model(extractor: ModelFactExtractor, question: str, hits: Sequence[Hit]) -> list[HitVerdict] | str:
    """Return the verdicts, or why there are none."""
    if extractor.model.daily_budget.used_share >= MAX_DAILY_SHARE:
        return "the rest of `llm.calls_per_day` or `llm.tokens_per_day` is kept for consolidation"
    if not _running_calls.acquire(blocking=False):
        return "too many searches are waiting for the language model"
    try:
        statements = [describe_item(hit.item, hit.text) for hit in hits]
        verdicts = judge_hits(extractor.model, question, statements, extractor.create_budget())
    finally:
        _running_calls.release()
    return f"the language model failed ({verdicts.problem.code})" if isinstance(verdicts, Failure) else verdicts


def _describe_failure(cause: str) -> str:
    return f"the hits are not arbitrated: {cause}"

"""Give a context as the results of a search.

mem0's clients keep the first few results, and drop those with low scores. So what must be read together is one result:
a line with its later statements, all that always holds, and a computed list. A program may delete a result that it has
found, so the last two have IDs that can't be deleted.
"""

from dataclasses import dataclass

from memql.client.connection import AsyncConnection
from memql.client.core.protocol import Document
from memql.client.variables import without_none
from server.http.rest.mem0.filters import Filter
from server.http.rest.mem0.memories import ITEMS, PROFILE, STATE, Node, read_all, to_memory
from server.http.rest.mem0.types import FoundMemory, SearchRequest

_CONTEXT = Document(
    "Context",
    """query Context($input: SearchInput!, $maxTokens: Int!, $now: DateTime) {
    result: promptContext(input: $input, maxTokens: $maxTokens, profile: true, now: $now) {
        stateText notices hits { relevance } lines { label id text heading reason origin }
    }
}""",
)
_DEFAULT_COUNT, _TOKENS_PER_RESULT, _MIN_TOKENS, _MAX_TOKENS = 10, 100, 1_000, 4_000
_MIN_SCORE, _MAX_SCORE = 0.5, 0.9
"""OpenClaw's plugin drops what has less than half of the best score, and deletes without asking above 0.9."""
_MATCHING_RELEVANCE = 0.3
"""From here on, a line that is always there also answers the query."""
_SAFE_PLACES = 3
"""No client that is known keeps fewer results."""


@dataclass(slots=True, eq=False)
class _Result:
    """`lead` is the most relevant of its lines, and gives it its ID unless it has one of its own."""

    lead: Node
    relevance: float
    texts: list[str]
    is_standing: bool = False
    id: str = ""


async def search_memories(
    connection: AsyncConnection, user: str, request: SearchRequest, item_filter: Filter
) -> tuple[list[FoundMemory], list[str]]:
    """Return the results, the best first, and the notices of the context."""
    count = request.top_k or request.limit or _DEFAULT_COUNT
    variables = without_none(
        input=without_none(text=request.query, where=item_filter or None),
        maxTokens=min(max(count * _TOKENS_PER_RESULT, _MIN_TOKENS), _MAX_TOKENS),
        now=request.reference_date,
    )
    context = await connection.read(_CONTEXT, variables)
    nodes = await _read_items(connection, context["lines"], item_filter)
    groups = _group_lines(context, [line for line in context["lines"] if line["id"] in nodes])
    ranked = _gather_standing(sorted(groups, key=lambda result: -result.relevance), count)
    results = [_to_found(result, nodes[result.lead["id"]], user) for result in ranked]
    return [each for each in results if each.score >= (request.threshold or 0)][:count], context["notices"]


async def _read_items(connection: AsyncConnection, lines: list[Node], item_filter: Filter) -> dict[str, Node]:
    """Return the items of the lines by their IDs. A context doesn't apply its filter to the profile, but mem0's users
    keep agents and runs apart by filters."""
    nodes: dict[str, Node] = {}
    for is_profile in (False, True):
        ids = [line["id"] for line in lines if (line["label"][0] == "P" or line["reason"] != "MATCH") == is_profile]
        where = {"and": [{"id": {"in": ids}}, item_filter if is_profile else {}]}
        if ids:
            nodes |= {node["id"]: node for node in await read_all(connection, ITEMS, where)}
    return nodes


def _group_lines(context: Node, lines: list[Node]) -> list[_Result]:
    """Return a result for each line that has come by itself, with those that it brought along."""
    relevances = {str(number): hit["relevance"] for number, hit in enumerate(context["hits"], 1)}
    # A line of the profile that matches comes again with the number of the memory which said it.
    numbered = {line["text"]: line for line in reversed(lines) if line["label"] in relevances}
    by_label = {line["label"]: numbered.get(line["text"], line) if line["label"][0] == "P" else line for line in lines}
    standing = {by_label[line["label"]]["label"] for line in lines if line["reason"] == "ALWAYS"}
    computed = [line for line in lines if line["label"][0] == "S"]
    groups = {STATE: _Result(computed[0], 1.0, [context["stateText"]], id=STATE)} if computed else {}
    for line in (line for line in lines if by_label[line["label"]] is line and line not in computed):
        first = line
        for _ in lines:
            first = by_label.get(first["origin"], first)
        relevance = relevances.get(line["label"], 0 if line["label"] in standing else _MATCHING_RELEVANCE)
        result = groups.setdefault(first["label"], _Result(line, relevance, [], first["label"] in standing))
        if relevance > result.relevance:
            result.lead, result.relevance = line, relevance
        result.texts.append(f"{line['heading']}: {line['text']}" if line["heading"] else line["text"])
    return list(groups.values())


def _gather_standing(ranked: list[_Result], count: int) -> list[_Result]:
    """Join what always holds, unless it is among the best matches. It comes second: a program may take the first result
    for the answer."""
    best = [each for each in ranked[: max(1, min(count - 1, _SAFE_PLACES))] if each.relevance >= _MATCHING_RELEVANCE]
    standing = [each for each in ranked if each.is_standing and each not in best]
    results = [each for each in ranked if each not in standing]
    if standing:
        texts = [text for each in standing for text in each.texts]
        results.insert(1, _Result(standing[0].lead, results[0].relevance if results else 0, texts, id=PROFILE))
    return results


def _to_found(result: _Result, node: Node, user: str) -> FoundMemory:
    fields = to_memory({**node, "id": result.id, "properties": {}} if result.id else node, user)
    score = round(_MIN_SCORE + (_MAX_SCORE - _MIN_SCORE) * result.relevance, 3)
    return FoundMemory.model_validate({**fields, "memory": "\n".join(result.texts), "score": score})

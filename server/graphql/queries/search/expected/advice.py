"""Say what has left an item out of a context, and what a developer can write to get it."""

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from engine.database.read.read_view import ReadView
from engine.memory.context.records.lookup import RecordList
from engine.memory.context.steps import Step
from engine.model.documents import is_section
from engine.model.state import ItemState
from engine.text.speaker_labels import quote_name
from memql.catalog.type_constraints import NodeConstraint
from memql.types.plain_nodes import PLAIN_KIND
from server.graphql.queries.search.expected.targets import name_type

_MAX_KEY_CHARACTERS = 80

NOT_FOUND = (
    "There is no such item, or this user may not see it: check the user and the reference, which is an ID, a key, "
    '`{kind: "Type", key: "its key"}` for a record, or `{key: "document#heading"}` for a section.'
)
_UNTYPED_NODE = (
    "The node has no type, so contexts don't describe it: define a type with `@context` for its label, or add "
    f'"{PLAIN_KIND}" to `kinds` to search its texts.'
)
_ADVICE: Mapping[Step, str] = {
    Step.NOT_CONSOLIDATED: "The message is no memory yet: pass `waitForMemories: true`, or ask again later.",
    Step.NO_MEMORY: "The message has no memory, since it says too little, was kept out of memory or was forgotten: "
    "store what matters of it with `remember`.",
    Step.NOT_CURRENT: "It was forgotten, removed or superseded, or isn't true at this time: store it again, or pass "
    "`asOf` or `validAt` for a time when it was.",
    Step.FICTION: "Its conversation is fiction: name that as `conversation`, or remove the mark with "
    "`set_fiction(False)`.",
    Step.NO_SPACE: "It was chosen, but didn't fit beside the lines that go before it: raise `maxTokens`.",
    Step.ARBITRATION: "The language model has judged that another line replaces or repeats it: leave out `arbitrate`.",
    Step.REPEATED: "The context or the request says the same already: to have it quoted, pass `minRelevance: 0`, and "
    "leave the other line out with `where`.",
}
_CALL_ADVICE: Mapping[Step, str] = {
    Step.CALL_NOT_READ: "A context has only your own calls, and only those of tools that the tenant reads: see "
    "`memql calls`.",
    Step.NOT_REQUESTED: "The request is empty, so no call was searched: ask about it, or get the `recap` of its "
    "conversation.",
    Step.CALL_GATE: 'The request seemed not to be about calls: name an identifier of the call, or add "AgentCall" to '
    "`kinds`.",
    Step.OUTRANKED: "Other calls match the request better: name one of its identifiers, or filter by its conversation.",
    Step.NO_SPACE: "Better lines took the room of calls, or another one says the same: name one of its identifiers, or "
    "raise `maxTokens`.",
}
_CAUSES: Mapping[Step, str] = {
    Step.NOT_REQUESTED: "The request is empty, so nothing was searched",
    Step.DOCUMENT_GATE: "The request seemed to need no document",
    Step.OUTRANKED: "It doesn't match the request, or so many others match better that it wasn't scored",
    Step.MATCH_LIMIT: "The request seemed to need no memory, so it got only its best matches, or none",
    Step.RELEVANCE: "It has too little to do with the request, or far less than other lines",
}


def advise_on_call(view: ReadView, step: Step, call: ItemState) -> str:
    return _CALL_ADVICE.get(step) or advise_on_text(view, step, call)


def advise_on_text(view: ReadView, step: Step, item: ItemState, failed_filters: Sequence[str] = ()) -> str:
    """Return the advice for a memory, a section, or any other item that is no typed node."""
    match step:
        case Step.WITHHELD:
            return _describe_withholding(view)
        case Step.KIND if item.kind == PLAIN_KIND:
            return _UNTYPED_NODE
        case Step.KIND:
            return f'Such items aren\'t searched: add "{item.kind}" to `kinds`.'
        case Step.FILTER:
            places = ", ".join(f"`{place}`" for place in failed_filters or ["where"])
            return f"It doesn't match {places}: change that, or leave it out."
        case _ if step in _ADVICE:
            return _ADVICE[step]
    return f"{_CAUSES[step]}: {', or '.join(_list_text_remedies(view, step, item))}."


def advise_on_pin(view: ReadView) -> str:
    return (
        f"It is pinned, but didn't fit into the tokens or the {view.limits.pinned_lines} pinned lines of a context: "
        "raise `maxTokens` or `limits.pinned_lines`, or unpin others."
    )


class MissingNode(NamedTuple):
    """A typed node without a line of its own."""

    item: ItemState
    type: NodeConstraint
    neighbour_label: str | None
    """That of a line that names it as a neighbour."""
    partial_list: RecordList | None
    """A list of its type that has more members than lines."""
    would_always_help: bool


def advise_on_node(view: ReadView, step: Step, node: MissingNode) -> str:
    """Return the advice for the step that has kept a typed node from a line of its own."""
    name = name_type(node.type)
    naming = _describe_naming(view, node.item, node.type)
    always = f"add `@context(always: true)` to `{name}`, or " if node.would_always_help else ""

    match step:
        case Step.WITHHELD:
            text = _describe_withholding(view)
        case Step.NOT_CURRENT | Step.NO_SPACE:
            text = _ADVICE[step]
        case Step.FILTER:
            text = "A context with `where` has records only with the profile: pass `profile: true`, or no filter."
        case Step.TYPE_WITHOUT_CONTEXT:
            text = f"Its type has no `@context`: {always}add `@context` to `{name}` for requests that are about it."
        case Step.RECORD_LIMIT:
            text = f"The context already describes as many single records as it may: {naming}, and name fewer others."
        case Step.BEYOND_LIST if node.partial_list:
            share = f"{len(node.partial_list.listed)} of {node.partial_list.count:,}"
            text = f"The list of the type `{name}` has only {share}, and it isn't among these: {always}{naming}."
        case _:
            text = f"No key, name or wording of the request has led to it: {always}{naming}."
    return f"It is only a neighbor in line [{node.neighbour_label}]. {text}" if node.neighbour_label else text


def _list_text_remedies(view: ReadView, step: Step, item: ItemState) -> Iterator[str]:
    if is_section(item):
        yield "put the document with `always=True`"
    elif view.scope.principal.owns(item.owner):
        yield "`pin` it for every context with the profile"

    if step in (Step.NOT_REQUESTED, Step.OUTRANKED):
        yield "use its words in the request"
    else:
        yield "pass `minRelevance: 0`"


def _describe_naming(view: ReadView, node: ItemState, node_type: NodeConstraint) -> str:
    """Say how a request names this node. Without a key or a name that contexts read, it takes a search."""
    display = view.prompt_rules.displays.get(node_type.label)
    name = name_type(node_type)
    keys = [node.properties.get(key.name) for key in display.keys] if display else []
    sources = [source for source in view.catalog.types.name_properties if source.label == node_type.label]
    names = [node.properties.get(source.name) for source in sources]

    if words := [f"{name} {key}" for key in keys if key is not None and any(map(str.isdigit, str(key)))]:
        return f"put {quote_name(words[0][:_MAX_KEY_CHARACTERS])} into the request"
    if words := [value for value in names if isinstance(value, str)]:
        return f"ask about {quote_name(words[0][:_MAX_KEY_CHARACTERS])} by that name"
    return f'search for its words with `kinds: ["{node_type.label}"]`'


def _describe_withholding(view: ReadView) -> str:
    labels = ", ".join(view.catalog.settings.withheld_labels)
    cause = f"It has a withheld label ({labels}), or was derived from words that have one"
    remedy = "take that label out of the tenant's `withheldLabels`"
    if view.has_unscreened:
        return f"{cause}, or isn't screened yet: ask again, and if it stays out, {remedy}."
    return f"{cause}: {remedy}."

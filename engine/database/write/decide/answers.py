"""Decide answers of agents: what was answered from which versions of items, and what people think of it."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from engine.database.write.decide.decision import Decision, DecisionView, find_owner, may_read, neighbours
from engine.database.write.decide.declarations import check_built_in
from engine.database.write.decide.dependents import find_quoted_event
from engine.database.write.decide.items import find_editable_item, revise_item
from engine.database.write.decide.streams import find_stream
from engine.database.write.decide.validation import Validator
from engine.model.answer_query import read_answer_query
from engine.model.commands import GivenItem, RateAnswer, RecordAnswer, ReviseItem
from engine.model.events import Event, ItemRecorded, RelationRecorded, RelationRetired
from engine.model.grant import ORGANIZATION
from engine.model.principal import Principal
from engine.model.reference_resolution import ReferenceContext
from engine.model.references import ItemReference
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError
from engine.text.analyzer import STOP_WORDS, separate_words
from engine.text.citations import find_citations, remove_unknown_citations
from memql.catalog.kinds import ANSWER_KIND, ANSWERED_FROM, FEEDBACK, QUERY_PROPERTY
from memql.errors import conflict, forbidden, invalid, not_found
from memql.types.values import Value

_OWN_FIELDS = ("content", "question", "author", "model", "input_tokens", "output_tokens", "metadata", QUERY_PROPERTY)
_CHANGEABLE_PROPERTIES = frozenset({"feedback", "metadata"})
_ITEM_TEXTS = ("text", "content", "object", "name", "author", "payload", "metadata", "tags")
_STEM_LETTERS = 5
"""Words that begin with as many equal letters count as one: "allergy" repeats "allergic"."""


class _Source(NamedTuple):
    item: ItemState
    properties: dict[str, Value]


def record_answer(view: DecisionView, command: RecordAnswer, principal: Principal) -> Decision:
    """Record an answer with a relation to each item that it was given. `complete_answers` checks them."""
    check_built_in(view, ANSWER_KIND, ANSWERED_FROM)
    validator, kind = Validator(view.catalog, view.limits), view.catalog.kinds[ANSWER_KIND]
    validator.check_text(command.content, "content")
    for name in ("author", "model"):
        validator.check_name(getattr(command, name), name)
    for index, entry in enumerate(command.given_items):
        validator.check_name(entry.label, f"given_items[{index}].label")
    validator.check_limit("relations_per_command", len(command.given_items), "given_items")
    values = {name: value for name in _OWN_FIELDS if (value := getattr(command, name)) is not None}
    properties = validator.check_properties(ANSWER_KIND, kind.properties, values, "")
    validator.check_size(properties, "metadata")
    answered_at = validator.resolve_time(command.answered_at, view.recorded_at, "answered_at")
    stream = find_stream(view, command.stream, command.domain, principal, validator) if command.stream else None
    validator.raise_problems()

    citations = find_citations(command.content)
    sources = _find_sources(view, command.given_items, citations, principal)
    labels = {entry.label for entry in command.given_items}
    if query := read_answer_query(properties):
        labels.add(query.label)  # No node is behind a count of 0.
    if unknown_citations := [label for label in citations if label not in labels][: view.limits.list_members]:
        properties["unknown_citations"] = [*unknown_citations]
    owner = find_owner(command.owner, principal, "owner")
    properties["recipient"] = recipient = stream.owner if stream and stream.domain != "organization" else owner
    if command.owner is None and all(may_read(view, source.item, Principal(recipient)) for source in sources):
        owner = recipient

    creation = [stream.creation] if stream and stream.creation else []
    dense = view.next_dense + len(creation)
    answer = ItemRecorded(
        view.generate_id(kind.prefix), dense, dense, 1, 0, ANSWER_KIND, owner, command.domain, answered_at,
        stream=stream.root if stream else 0, properties=properties,
    )  # fmt: skip
    relations = [
        RelationRecorded(
            view.generate_id("rel"), row, row, 1, 0, ANSWERED_FROM, dense, source.item.root, 1.0, answered_at,
            properties=source.properties,
        )
        for row, source in enumerate(sources, view.next_row)
    ]  # fmt: skip
    return Decision((*creation, answer, *relations), (answer.id,))


def _find_sources(
    view: DecisionView, entries: Sequence[GivenItem], citations: Sequence[str], principal: Principal
) -> list[_Source]:
    """Return the given items with the properties of their relations, followed by the facts of the cited memories.
    If the answer cites nothing, add the facts of all given memories."""
    sources: list[_Source] = []
    for index, entry in enumerate(entries):
        place = f"given_items[{index}]"
        item = view.item(entry.id)
        if item is None or not may_read(view, item, principal):
            raise RefusedError(not_found("item", entry.id, f"{place}.id"))
        is_cited = entry.label in citations if entry.cited is None else entry.cited
        version = item.version if entry.version is None else entry.version
        label: dict[str, Value] = {"label": entry.label} if entry.label else {}
        sources.append(_Source(item, {**label, "cited": is_cited, "given_version": version}))
    places = {source.item.root: index for index, source in enumerate(sources)}
    for source in [each for each in sources if each.properties["cited"]] or list(sources):
        for fact in _find_told_facts(view, source.item):
            if fact.root in places:  # The profile gave it too, but the answer relies on its sentence.
                given = sources[places[fact.root]]
                cited = source.properties["cited"]
                sources[places[fact.root]] = _Source(given.item, {**given.properties, "cited": cited})
            elif may_read(view, fact, principal):
                places[fact.root] = len(sources)
                sources.append(_Source(fact, {**source.properties, "given_version": fact.version, "implied": True}))
    return sources


def _find_told_facts(view: DecisionView, memory: ItemState) -> Iterator[ItemState]:
    """Yield the current facts of the event that a memory quotes. "I live in Porto" is never corrected when its author
    moves, but its fact ends, and that outdates an answer which cited the memory."""
    event = find_quoted_event(view, memory)
    for root in neighbours(view, "DERIVED_FROM", event.root, "in") if event else ():
        item = view.item_by_root(root) if root != memory.root else memory
        is_current = not item.retired and item.valid_to > view.recorded_at
        if item.kind == "Fact" and is_current and (item.owner, item.domain) == (memory.owner, memory.domain):
            yield item


def rate_answer(view: DecisionView, command: RateAnswer, principal: Principal) -> Decision:
    check_built_in(view, ANSWER_KIND)
    context = ReferenceContext("id", (ANSWER_KIND,), is_change=True)
    answer = find_editable_item(view, ItemReference(id=command.id), principal, context)
    revision = ReviseItem(id=answer.id, set={"feedback": command.feedback}, reason=command.reason)
    return revise_item(view, revision, principal)


# The rules of all answers


def complete_answers(view: DecisionView, events: Sequence[Event], principal: Principal) -> None:
    """Check what a record does to answers, whichever command wrote it, and fill in the relations of new ones. `view` is
    the state before the events.

    An erasure finds the answers that may quote an item by these relations, so they never change.
    """
    new_answers: dict[int, ItemRecorded] = {}
    relations: dict[int, list[RelationRecorded]] = {}
    for event in events:
        if isinstance(event, ItemRecorded) and event.kind == ANSWER_KIND and not view.catalog.is_declared(ANSWER_KIND):
            _check_version(view, event, new_answers.get(event.root))
            if event.version == 1:
                new_answers[event.root] = event
        elif isinstance(event, RelationRecorded) and event.kind == ANSWERED_FROM:
            if event.source in new_answers and event.version == 1:
                relations.setdefault(event.source, []).append(event)
            else:
                _check_unchanged(view, event.source)
        elif isinstance(event, RelationRetired) and (old := view.relation(event.id)) and old.kind == ANSWERED_FROM:
            _check_unchanged(view, old.source)
    for root, answer in new_answers.items():
        answer.properties = {"recipient": answer.owner, **answer.properties}
        own_relations = relations.get(root, ())
        cites_any = any(relation.properties.get("cited") for relation in own_relations)
        for index, relation in enumerate(own_relations):
            _complete_relation(view, answer, relation, f"given_items[{index}]", principal)
            relation.weight = float(not cites_any or bool(relation.properties["cited"]))
        if not (view.catalog.is_declared(ANSWERED_FROM) or view.catalog.is_redeclared(ANSWERED_FROM, "left_unused")):
            _mark_unused(view, answer, own_relations, principal)


def _mark_unused(
    view: DecisionView, answer: ItemRecorded, relations: Sequence[RelationRecorded], principal: Principal
) -> None:
    """Mark the shared items that an answer neither cites nor copies. It doesn't depend on them: otherwise anybody could
    hide or erase it, by sharing something that gets into its context.

    A bare "Yes." may rest on any item. So an answer must show another source: by a citation, or else by its words.
    """
    reader = Principal(ORGANIZATION if answer.domain == "organization" else answer.owner)
    used: list[ItemState] = []
    uncited: dict[str, list[tuple[RelationRecorded, ItemState]]] = {}
    for relation in relations:
        item = view.item_by_root(relation.target)
        if relation.read_version < item.version:
            item = view.recorded_versions(item.root)[relation.read_version - 1]
        if (
            not relation.properties["cited"]
            and item.owner != answer.owner
            and any(view.is_granted(item, each) for each in (reader, principal))
        ):
            uncited.setdefault(item.owner, []).append((relation, item))
        else:
            used.append(item)
    if not uncited:
        return
    cites_any = any(relation.properties["cited"] for relation in relations)
    if not cites_any and not any(map(_AnswerWords(answer.properties, ()).shares_words, used)):
        return
    for owner, sources in uncited.items():
        # A cited memory doesn't account for the words of its fact: their owner may take back either.
        words = _AnswerWords(answer.properties, (item for item in used if item.owner != owner))
        for relation, item in sources:
            if not words.may_copy(item):
                relation.weight, relation.properties = 0.0, {**relation.properties, "left_unused": True}


def _check_version(view: DecisionView, event: ItemRecorded, first_version: ItemRecorded | None) -> None:
    properties = event.properties
    if not isinstance(content := properties.get("content"), str) or not content.strip():
        raise RefusedError(invalid("EMPTY", "an answer has a `content`", "content", "give what was answered"))
    if properties.get("feedback") not in (None, *FEEDBACK):
        hint = f"one of {', '.join(FEEDBACK)}"
        raise RefusedError(invalid("INVALID_VALUE", "this is not a valid value for `feedback`", "feedback", hint))
    if event.version > 1:
        old = (first_version or view.item_by_root(event.root)).properties
        if _fixed_properties(old) != _fixed_properties(properties):
            hint = "give feedback with `rateAnswer`, or record another answer"
            raise RefusedError(invalid("ANSWERS_ARE_FINAL", "what was answered cannot be changed", "set", hint))


def _fixed_properties(properties: Mapping[str, Value]) -> Mapping[str, Value]:
    return {name: value for name, value in properties.items() if name not in _CHANGEABLE_PROPERTIES}


def _check_unchanged(view: DecisionView, source: int) -> None:
    """Refuse a change of an ANSWERED_FROM relation that starts at this item, if it is an answer."""
    is_answer = source < view.next_dense and view.item_by_root(source).kind == ANSWER_KIND
    if is_answer and not view.catalog.is_declared(ANSWER_KIND):
        message = "the items that an answer was given cannot be changed"
        raise RefusedError(invalid("ANSWERS_ARE_FINAL", message, "", "record them together with the answer"))


def _complete_relation(
    view: DecisionView, answer: ItemRecorded, relation: RelationRecorded, place: str, principal: Principal
) -> None:
    source = view.item_by_root(relation.target) if relation.target < view.next_dense else None
    if source is None or source.kind == ANSWER_KIND:
        message = "an answer is given items that existed before it, and no other answer"
        raise RefusedError(invalid("INVALID_VALUE", message, place, "leave it out"))
    if source.erased:
        message = f"`{source.id}` was erased, and the answer may quote it"
        raise RefusedError(conflict("ERASED", message, place, "answer again from a new context"))
    version = relation.properties.get("given_version", source.version)
    if not isinstance(version, int) or not 1 <= version <= source.version:
        message = f"`{source.id}` has no version {version}"
        raise RefusedError(invalid("INVALID_VALUE", message, f"{place}.version", f"from 1 to {source.version}"))
    reader = Principal(ORGANIZATION if answer.domain == "organization" else answer.owner)
    if not may_read(view, source, reader) and (answer.domain == "organization" or answer.owner != principal.id):
        message = f"`{source.id}` is private, and the answer would be visible to others than its owner"
        raise RefusedError(forbidden("PRIVATE_SOURCE", message, place, "leave out `owner` and `domain`"))
    if version < source.version and not may_read(view, view.recorded_versions(source.root)[version - 1], principal):
        message = f"version {version} of `{source.id}` is not shared with you"
        raise RefusedError(forbidden("PRIVATE_SOURCE", message, f"{place}.version", "answer again from a new context"))
    if relation.properties.get("left_unused") is True:
        raise RefusedError(invalid("INVALID_VALUE", "only the server sets `left_unused`", place, "leave it out"))
    relation.read_version = version
    relation.properties = {"cited": False, **relation.properties, "given_version": version}
    if not principal.can_change(source.owner, source.domain):
        relation.properties = {**relation.properties, "read_only": True}


# Words that an answer has copied


class _AnswerWords:
    """The words of an answer that neither its question nor the items `others` account for.

    One word shows that it may have taken something from an item, since a name or a number can be the whole secret. A
    paraphrase in other words is not found.
    """

    def __init__(self, answer: Mapping[str, Value], others: Iterable[ItemState]) -> None:
        content = remove_unknown_citations(str(answer["content"]), ())
        self._content = _join_words([content, answer.get("metadata"), answer.get(QUERY_PROPERTY)])
        self._question = _join_words(answer.get("question"))
        self._others = "".join(map(_read_words, others))
        self._stems = _find_stems(self._content) - _find_stems(self._question + self._others)

    def shares_words(self, item: ItemState) -> bool:
        """Return whether the text of the item has one of these words. Its author's name shows no use of it."""
        words = _find_stems(_join_words([item.properties.get(name) for name in ("text", "content")]))
        return not self._stems.isdisjoint(words - _find_stems(_join_words([item.owner, item.properties.get("author")])))

    def may_copy(self, item: ItemState) -> bool:
        """Return whether the item has one of these words, or the answer or its question quotes it in full."""
        if not self._stems.isdisjoint(_find_stems(_read_words(item))):
            return True
        text = str(item.properties.get("text") or item.properties.get("content") or "")
        words = _join_words(text)
        # Two people may ask the same.
        is_quoted = words in self._content or (words in self._question and not text.rstrip().endswith("?"))
        return bool(words.strip()) and is_quoted and words not in self._others


def _read_words(item: ItemState) -> str:
    return _join_words([item.owner, *(item.properties.get(name) for name in _ITEM_TEXTS)])


def _join_words(value: object) -> str:
    """Return the folded words of a value and of all values in it, with a space before and after each."""
    if isinstance(value, Mapping | list):
        return "".join(map(_join_words, value.values() if isinstance(value, Mapping) else value))
    return "" if value is None else f" {' '.join(separate_words(str(value)).split())} "


def _find_stems(words: str) -> set[str]:
    return {
        word.removesuffix("s")[:_STEM_LETTERS] if word.isalpha() else word for word in set(words.split()) - STOP_WORDS
    }

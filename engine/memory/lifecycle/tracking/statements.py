"""Track a person's statements. One that its facts tell is not stored, and a later one then ends these facts."""

from collections.abc import Iterable, Iterator, Sequence
from functools import cache

import numpy as np

from engine.database.read.read_view import ReadView
from engine.database.read.tracked_items import list_own_versions, read_tags
from engine.database.search.weights import SELECTION_WEIGHTS
from engine.memory.context.messages import NEGATIONS, Message, Sentence, find_terms
from engine.memory.context.statements import instructions, tastes
from engine.memory.context.statements.reading import may_matter
from engine.memory.context.statements.sentence_facts import SentenceFacts, find_untold
from engine.memory.context.statements.sequence import MAX_COMPARED, StatementReader
from engine.memory.context.statements.statement import Statement
from engine.memory.lifecycle.proposals.verdicts import find_memory
from engine.memory.lifecycle.tracking.derived_item import DerivedItem
from engine.memory.lifecycle.tracking.update import Update
from engine.memory.reads.overrides import find_overrides, has_recorded_link, tell_erased_facts
from engine.memory.tracking.turns import PhraseModel, Source, Turn
from engine.model.commands import SupersedeItem
from engine.model.events import REPLACED_BY_STATEMENT
from engine.model.instruction_scope import holds_elsewhere, read_scope
from engine.model.state import ItemState
from engine.text.annotation import read_annotation
from engine.text.labels.classifier import Vector
from engine.text.labels.labels import MIN_PROBABILITY, Act
from engine.text.speakers import is_from_other
from memql.catalog.kinds import PINNED
from memql.types.values import FOREVER, Value

_REPETITION_REACH = 2_000
"""The memories before new ones among which an earlier wish for the same is looked for."""
_FACT_KINDS = {"procedure": Act.INSTRUCTION, "decision": Act.DECISION, "preference": Act.TASTE}
"""The categories of the facts that a statement can end."""


def may_concern_statements(turn: Turn, model: PhraseModel) -> bool:
    return any(map(may_matter, _read_message(turn).sentences))


def select_statements(update: Update) -> list[ItemState]:
    current = [item for item in update.stored if item.valid_to == FOREVER][-MAX_COMPARED:]
    return _select_related(update, ((item, read_tags(item)) for item in current))


def derive_statements(update: Update, items: Sequence[ItemState]) -> Iterator[DerivedItem | SupersedeItem]:
    view, own = update.view, update.read_all(items)
    chat, settings = _Chat(update), view.catalog.settings
    turns = sorted({it.id: it for it in (*_read_fact_sources(update, own), *own)}.values(), key=lambda turn: turn.order)
    messages = chat.add(turns)
    is_hidden = tell_erased_facts(view, np.array([each.item.dense for each in messages], np.int64))
    messages = [it for it, hidden in zip(messages, is_hidden, strict=True) if not (hidden or _is_others(view, it))]
    model = update.reader.model
    read_vector = chat.read_vector if model.classifier and not model.is_multilingual else None
    reader = StatementReader(chat.find_neighbour, cache(chat.list_instructions), read_vector)
    statements = reader.follow(sentence for message in messages for sentence in message.sentences)
    facts, own_ids = SentenceFacts(view, {each.sentence.message for each in statements}), {turn.id for turn in own}
    for statement in statements:
        sentence, told = statement.sentence, facts.find(statement.sentence, statement.kind)
        yield from filter(None, (_plan_ending(view, each.last, statement) for each in told))
        text = find_untold(sentence.text, statement.kind, () if statement.occasion or statement.is_given_up else told)
        is_own = sentence.message.item.id in own_ids and not sentence.annotation.is_from_model
        if text and is_own and not statement.has_any(settings.ignored_labels):
            yield _describe(statement, text, chat, is_pinned=statement.has_any(settings.pinned_labels))


class _Chat:
    """The turns of one update, by their messages."""

    def __init__(self, update: Update) -> None:
        self._update = update
        self._turns: dict[Message, Turn] = {}

    def add(self, turns: Iterable[Turn | None]) -> list[Message]:
        new = {_read_message(turn): turn for turn in turns if turn}
        self._turns |= new
        return list(new)

    def cite(self, sentence: Sentence) -> Source:
        return self._turns[sentence.message].cite(sentence)

    def find_neighbour(self, message: Message, is_next: bool) -> Message | None:
        turn = self._turns[message]
        return next(iter(self.add([turn.read_reply() if is_next else turn.previous])), None)

    def read_vector(self, sentence: Sentence) -> Vector:
        vector: Vector = self._turns[sentence.message].vectors[sentence.number]
        return vector

    def list_instructions(self) -> list[Sentence]:
        update = self._update
        memories = update.view.last_known_items(sorted(update.earlier)[-_REPETITION_REACH:])
        earlier = update.read_own(each.root for each in memories if _may_instruct(each))
        messages = self.add([*earlier, *update.turns])
        return [each for message in messages for each in message.sentences if instructions.is_clear(each)]


def _read_message(turn: Turn) -> Message:
    assert isinstance(turn.text, Message)
    return turn.text


def _may_instruct(memory: ItemState) -> bool:
    annotation, minimum = read_annotation(memory.properties), SELECTION_WEIGHTS["standing instruction"]
    return annotation is None or any(each[Act.INSTRUCTION] >= minimum for each in annotation.sentences)


def _is_others(view: ReadView, message: Message) -> bool:
    event = view.index.item(str(message.item.properties["external_key"])) if message.author else None
    return event is not None and is_from_other(event)


def _select_related(update: Update, items: Iterable[tuple[ItemState, Sequence[str]]]) -> list[ItemState]:
    """Return the items that share a word with a new sentence. Instructions with opposite styles need none."""
    sentences = [each for turn in update.turns for each in _read_message(turn).sentences if may_matter(each)]
    terms = {term for each in sentences for term in each.terms} - NEGATIONS
    things = {term for each in sentences if tastes.may_tell_taste(each) for term in each.terms} - tastes.NO_THINGS
    instructs = any(each.annotation[Act.INSTRUCTION] >= MIN_PROBABILITY for each in sentences)
    return [
        item
        for item, tags in items
        for wanted in [things if Act.TASTE in tags else terms]
        if (instructs and Act.INSTRUCTION in tags)
        or (wanted and not wanted.isdisjoint(find_terms(str(item.properties.get("text")))))
    ]


def _read_fact_sources(update: Update, turns: Sequence[Turn]) -> list[Turn]:
    """Return the turns that told the facts which the new ones may end, or which any of `turns` has ended."""
    if not turns:
        return []
    view, owner = update.view, _read_message(turns[0]).item.owner
    facts = view.items(list_own_versions(view.scope, owner, "Fact")[-view.limits.profile_facts :])
    kinds = ((fact, _FACT_KINDS.get(str(fact.properties.get("category")))) for fact in facts)
    current = [(fact, [kind]) for fact, kind in kinds if kind and fact.valid_to >= update.start]
    ended = view.last_known_items(view.expand([turn.sequence for turn in turns], "out", ["SUPERSEDES"]).ends.tolist())
    events = _read_sources(view, [*ended, *_select_related(update, current[-MAX_COMPARED:])])[-MAX_COMPARED:]
    return update.read_own(memory.root for each in events if (memory := find_memory(view, each)))


def _read_sources(view: ReadView, facts: Sequence[ItemState]) -> list[ItemState]:
    roots = np.unique(view.expand([each.root for each in facts], "out", ["DERIVED_FROM"]).ends)
    return [each for each in view.last_known_items(roots.tolist()) if not each.retired]


def _plan_ending(view: ReadView, fact: ItemState, statement: Statement) -> SupersedeItem | None:
    """The later memory supersedes the fact, so that it continues if that is forgotten."""
    later, predicate = statement.replaced_by, fact.properties.get("predicate")
    if later is None or later.annotation.is_from_model or fact.retired or fact.valid_to != FOREVER:
        return None
    if _FACT_KINDS.get(str(fact.properties.get("category"))) is not statement.kind:
        return None
    # A later word on a taste may confirm it, or give up only a part: "coffee after lunch".
    liked, told = (find_terms(str(fact.properties.get(name))) for name in ("object", "text"))
    if statement.kind is Act.TASTE and (
        statement.is_given_up or not liked <= tastes.read_things(later).given_up <= told
    ):
        return None
    memory, sources = later.message.item, _read_sources(view, [fact])
    earlier = {each.message.item.properties["external_key"] for each in (statement.sentence, *statement.repeats)}
    is_told_since = any(each.valid_from >= memory.valid_from and each.id not in earlier for each in sources)
    is_corrected = "text" in find_overrides(view, fact)
    # A relation from this version of the memory, even a retired one, shows that somebody has undone the ending.
    column, rows = view.adjacency.column, view.adjacency.rows_at(np.array([fact.root]))
    rows = rows[(column("source")[rows] == memory.root) & (column("born")[rows] > view.find_last_revision(memory).born)]
    was_undone = has_recorded_link(view, view.relations(rows))
    if is_told_since or is_corrected or was_undone or holds_elsewhere(predicate, sources, [memory]):
        return None
    return SupersedeItem(id=fact.id, by=memory.id, if_version=fact.version, reason=REPLACED_BY_STATEMENT)


def _describe(statement: Statement, text: str, chat: _Chat, *, is_pinned: bool) -> DerivedItem:
    memory, occasion, later = statement.sentence.message.item, statement.occasion, statement.replaced_by
    properties: dict[str, Value] = {
        "text": f"{text} (after: {occasion.text})" if occasion else text,
        "category": "statement",
        "title": statement.topic,
        "tags": [*statement.tags],
        "metadata": read_scope(memory) or None,
        PINNED: (is_pinned and memory.properties.get(PINNED) is not False) or None,
    }
    sources = [chat.cite(each) for each in (statement.sentence, occasion, *statement.repeats) if each]
    end = max(later.message.item.valid_from, memory.valid_from + 1) if later else FOREVER
    return DerivedItem("statement", properties, sources, [chat.cite(later)] if later else (), valid_to=end)

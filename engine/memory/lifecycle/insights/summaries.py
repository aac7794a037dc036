"""Summaries that a language model writes: of entities, and of threads.

That of an entity is written from its current facts, without possibly outdated ones. It is derived from all facts that
the model got, and supported by those that it cites. It stays as long as these are the entity's facts: one that is
outdated is retired, also if no model writes another.

That of a thread is written from all of its sentences. As a property of the thread, it is forgotten and erased with any
of them. The tracker removes it when they change.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from hashlib import sha256

from engine.database.read.read_view import ReadView
from engine.database.read.tracked_items import read_sentence_links, read_tags, read_tracked_items, select_sources
from engine.database.write.decide.dependents import SUMMARY_METHOD
from engine.memory.lifecycle.insights.groups import GroupKey, group_versions
from engine.memory.lifecycle.insights.reconciliation import STATEMENT, DerivedInsight, InsightChange, Reconciler
from engine.memory.reads.doubts import read_doubts
from engine.memory.reads.overrides import find_overrides
from engine.model.commands import Curate, ReviseItem
from engine.model.documents import read_metadata
from engine.model.state import ItemState
from memql.text.cleaning import clean_message, clean_text

MIN_FACTS, MAX_FACTS = 3, 30
"""Facts from which an entity has a summary, and the newest ones from which it is written."""
_MAX_GROUP_FACTS = 5_000
"""The newest facts of a group, among which those are chosen."""
_MAX_FACT_CHARACTERS = 300
_CONFIDENCE = 0.7
_END_REASON = "its facts have changed"


@dataclass(frozen=True, slots=True)
class EntityFacts:
    """The facts from which the summary of an entity is written."""

    entity: str
    facts: Sequence[ItemState]

    @property
    def texts(self) -> list[str]:
        return [clean_text(str(fact.properties["text"])).text for fact in self.facts]

    @property
    def digest(self) -> str:
        """A value that changes with the facts. It is made of their ids and versions, so it holds nothing to erase."""
        return sha256(" ".join(f"{fact.id}.{fact.version}" for fact in self.facts).encode()).hexdigest()[:16]

    def describe(self, text: str, cited: set[int], model: str) -> DerivedInsight:
        """Return the insight with this summary, which cites the facts with these indexes."""
        evidence = {self.facts[index].id: 1.0 for index in sorted(cited)}
        properties = {"method": SUMMARY_METHOD, "metadata": {"model": model, "facts_digest": self.digest}}
        sources = [fact.id for fact in self.facts]
        return DerivedInsight(self.entity, text, _CONFIDENCE, sources, evidence, (), properties, about=self.entity)


def find_missing_summaries(reconciler: Reconciler) -> list[EntityFacts]:
    """Return the entities without a current summary, those with the most facts first. Left out are those whose summary
    a person has corrected or forgotten."""
    stored = reconciler.read_stored("summary")
    missing = [
        entity
        for entity in _read_entities(reconciler.view, reconciler.key)
        if (
            not _is_kept(reconciler, stored[entity.entity], entity)
            if entity.entity in stored
            else reconciler.can_create("summary", entity.entity)
        )
    ]
    return sorted(missing, key=lambda entity: -len(entity.facts))


def plan_summaries(reconciler: Reconciler, written: Mapping[str, DerivedInsight]) -> Iterator[InsightChange]:
    """Yield the changes that record new summaries and retire outdated ones. `written` has the new ones by the digests
    of their facts, which may have changed while the model was writing."""
    stored = reconciler.read_stored("summary")
    if not (stored or written):
        return
    entities = _read_entities(reconciler.view, reconciler.key)
    kept = {
        each.entity for each in entities if each.entity in stored and _is_kept(reconciler, stored[each.entity], each)
    }
    insights = [written[each.digest] for each in entities if each.digest in written and each.entity not in kept]
    yield from reconciler.plan_changes("summary", insights, _END_REASON, kept)


def _is_kept(reconciler: Reconciler, summary: ItemState, entity: EntityFacts) -> bool:
    """Return whether a summary is that of these facts, or a person's."""
    return read_metadata(summary).get("facts_digest") == entity.digest or not reconciler.has_derived_text(summary)


def _read_entities(view: ReadView, key: GroupKey) -> list[EntityFacts]:
    by_subject: defaultdict[str, list[ItemState]] = defaultdict(list)
    group_facts = view.items(group_versions(view, key, "Fact")[-_MAX_GROUP_FACTS:].tolist())
    doubts = read_doubts(view, (fact.root for fact in group_facts))
    for fact in (each for each in group_facts if each.root not in doubts):
        subject, text = fact.properties.get("subject"), fact.properties.get("text")
        if isinstance(subject, str) and isinstance(text, str) and len(text) <= _MAX_FACT_CHARACTERS:
            by_subject[subject].append(fact)
    return [
        EntityFacts(entity, facts[-MAX_FACTS:])
        for entity, facts in by_subject.items()
        if len(facts) >= MIN_FACTS and view.item(entity)
    ]


@dataclass(frozen=True, slots=True)
class ThreadText:
    """A thread with its sentences in order, as they were at `position`. `sources` are the ids of their memories and of
    the links to these."""

    thread: ItemState
    sentences: Sequence[str]
    sources: Sequence[str]
    position: int

    def plan_summary(self, summary: str) -> InsightChange:
        """Return the change that sets the summary. It is refused if the thread or a source has changed meanwhile."""
        thread = self.thread
        step = ReviseItem(id=thread.id, set={"summary": summary}, if_version=thread.version)
        command = Curate(statement=STATEMENT, read_at=self.position, read=tuple(self.sources), steps=(step,))
        title = str(thread.properties.get("title"))
        return InsightChange(
            "revised", "thread", thread.id, summary, read_tags(thread), len(self.sentences), command, title
        )


def find_unsummarized_threads(view: ReadView, key: GroupKey) -> list[ItemState]:
    """Return the threads without a summary, the newest first. One that a person has removed doesn't return."""
    threads = read_tracked_items(view, key.owner, ["Insight"]).get("thread", [])
    return [
        thread
        for thread in reversed(threads if not view.catalog.is_redeclared("Insight", "summary") else [])
        if thread.domain == key.domain and "summary" not in {*thread.properties, *find_overrides(view, thread)}
    ]


def read_thread(view: ReadView, thread: ItemState) -> ThreadText | None:
    """Return the sentences of a thread; None if this version of it, or one of its sources, is gone."""
    links = select_sources(read_sentence_links(view, [thread]).get(thread.root, ()))
    memories = view.last_known_items(link.memory for link in links)
    if (
        not links
        or len(memories) < len(links)
        or not view.scope.visible_mask[[it.dense for it in (thread, *memories)]].all()
    ):
        return None
    sentences = [
        clean_message(str(memory.properties["text"])).excerpt(link.start, link.end).strip()
        for link, memory in zip(links, memories, strict=True)
    ]
    sources = [*(memory.id for memory in memories), *(link.relation.id for link in links)]
    return ThreadText(thread, sentences, sources, view.position)

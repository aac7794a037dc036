"""The current summary of a thread, which a language model writes from all of its sentences.

As a property of the thread, it is forgotten and erased with any of them. The tracker removes it when they change.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from engine.database.read.read_view import ReadView
from engine.database.read.tracked_items import read_sentence_links, read_tags, read_tracked_items, select_sources
from engine.memory.lifecycle.insights.groups import GroupKey
from engine.memory.lifecycle.insights.reconciliation import STATEMENT, InsightChange
from engine.memory.reads.overrides import find_overrides
from engine.model.commands import Curate, ReviseItem
from engine.model.state import ItemState
from memql.text.cleaning import clean_message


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

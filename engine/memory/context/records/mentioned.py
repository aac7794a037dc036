"""Find the typed nodes that the best matches of a request name: "the tea that I complained about"."""

from collections.abc import Iterator, Sequence, Set
from typing import NamedTuple

import numpy as np

from engine.database.read.tracked_items import list_own_versions
from engine.memory.context.candidates import Candidate
from engine.memory.context.corpus import Corpus
from engine.memory.context.messages import Sentence
from engine.memory.context.records.node_lines import NodeWriter
from engine.memory.context.request import Request
from engine.memory.reads.named_nodes import NamedNode, NodeFinder
from engine.model.state import ItemState
from engine.text.annotation import Attribution
from engine.text.english.grammar import FIRST_PERSON
from engine.text.labels.labels import Ask

_MAX_READ_MATCHES, _MAX_READ_SENTENCES, _MAX_LINKED_MEMORIES = 12, 20, 500
_LEADING_MATCHES, _NEWEST_MEMORIES = 3, 4
_MIN_ASKED_MEANING, _MIN_LEADING_MEANING, _MIN_CLOSE_MEANING = 0.15, 0.2, 0.35
"""The similarity that a sentence needs if a field is asked for, if nothing matches better, and if it shares words."""
_CLEAR_SCORE, _SHARE_OF_BEST = 0.6, 0.7
"""From this score on, the best sentence with a node leaves out those with less than a share of it."""


class Mention(NamedTuple):
    sentence: Sentence
    node: NamedNode
    score: float


class MentionFinder:
    """`candidates` are the best first."""

    def __init__(
        self, corpus: Corpus, request: Request, finder: NodeFinder, writer: NodeWriter, candidates: Sequence[Candidate]
    ) -> None:
        self._corpus = corpus
        self._view = corpus.view
        self._displays = corpus.view.prompt_rules.displays
        self._request = request
        self._finder = finder
        self._writer = writer
        self._candidates = candidates
        self._is_personal = FIRST_PERSON.search(request.excerpt.lower()) is not None

    def find(self, named_labels: Set[str]) -> list[Mention]:
        """Return the best first. The request itself names nodes with the `named_labels`."""
        mentions = [*self._find_in_matches(), *self._find_in_linked(named_labels)]
        mentions.sort(key=lambda mention: -mention.score)

        # Weak matches are hard to tell apart, so the agent's model gets several to choose from.
        if not mentions or mentions[0].score < _CLEAR_SCORE or self._request.asks_for_several:
            return mentions
        return [mention for mention in mentions if mention.score >= _SHARE_OF_BEST * mentions[0].score]

    def _find_in_matches(self) -> Iterator[Mention]:
        """Many a match only resembles the request a little. Such a one brings its nodes if the request asks for their
        fields, or is a question about the user that no better match answers."""
        request, matches = self._request, [each for each in self._candidates if each.is_relevant][:_MAX_READ_MATCHES]
        is_open = self._is_personal and "?" in request.excerpt and not request.labels.select([Ask.ADVICE, Ask.DRAFT])
        is_open &= not any(each.is_close for each in matches)
        is_general = Ask.GENERAL in request.labels and not self._is_personal
        for rank, match in enumerate(matches):
            meaning = match.signals["meaning"]
            for node in self._find_in_sentence(match.sentence):
                is_asked = self._writer.asks_about(self._displays[node.label])
                if request.query.vector is None:
                    is_wanted = is_asked or match.is_close
                elif match.is_close:
                    is_wanted = is_asked or meaning >= _MIN_CLOSE_MEANING
                elif is_asked:
                    is_wanted = meaning >= _MIN_ASKED_MEANING and not is_general
                else:
                    is_wanted = is_open and rank < _LEADING_MATCHES and meaning >= _MIN_LEADING_MEANING
                if is_wanted:
                    yield Mention(match.sentence, node, meaning + match.signals["words"] / 2)

    def _find_in_linked(self, named_labels: Set[str]) -> Iterator[Mention]:
        """A request about oneself and a type, such as "Who supplies the tea that I complained about?", may resemble
        other messages more than the one that it means. So those that name a node compete among themselves."""
        corpus, request = self._corpus, self._request
        asked = {label for label, each in self._displays.items() if each.is_described and self._writer.asks_about(each)}
        asked -= named_labels
        if not (asked and self._is_personal) or corpus.query.vector is None or request.min_relevance is not None:
            return
        # Links are written in the background, so the matches and the newest messages are read whether they have any.
        sentences = [each.sentence for each in self._candidates[:_MAX_READ_MATCHES]]
        messages = corpus.messages.read(self._list_linked())
        sentences += (each for message in messages for each in message.sentences[:_MAX_READ_SENTENCES])
        for sentence in (each for each in dict.fromkeys(sentences) if each.is_own):
            if nodes := [each for each in self._find_in_sentence(sentence) if each.label in asked]:
                meaning = corpus.calibration.convert_matches(
                    corpus.read_vectors([sentence]) @ corpus.query.vector
                ).item()
                yield from (Mention(sentence, node, meaning) for node in nodes if meaning >= _MIN_ASKED_MEANING)

    def _list_linked(self) -> list[int]:
        """Return the user's memories with a link to a node that are most similar to the request, and their newest."""
        corpus, view, scope = self._corpus, self._view, self._view.scope
        own = corpus.select(list_own_versions(scope, scope.principal.id, "Memory"))
        steps = view.expand(scope.columns.column("root")[own], "out", ["MENTIONS"])
        roots = np.unique(steps.origins[scope.columns.are_of_kinds(steps.ends, view.catalog.list_own_kinds())])
        versions = scope.visible_versions(roots[-_MAX_LINKED_MEMORIES:])
        if len(versions) > _MAX_READ_MATCHES and corpus.query.vector is not None:
            cosines = corpus.read_vectors_at(versions, np.zeros_like(versions)) @ corpus.query.vector
            versions = versions[np.argsort(-cosines, kind="stable")[:_MAX_READ_MATCHES]]
        return [*versions.tolist(), *own[-_NEWEST_MEMORIES:].tolist()]

    def _find_in_sentence(self, sentence: Sentence) -> Iterator[NamedNode]:
        """The text is read, and not its links: it may be partly withheld, and links may be on their way."""
        item = sentence.message.item
        if sentence.message.annotation and sentence.annotation.source is Attribution.FICTION:
            return
        for node in filter(self._is_described, self._finder.find(sentence.text, [item.owner], item.root)):
            if node.is_certain and not self._is_unlinked(item, node):
                yield node

    def _is_unlinked(self, item: ItemState, node: NamedNode) -> bool:
        """Return whether the link between them was deleted."""
        adjacency, position = self._view.adjacency, self._view.position
        rows = adjacency.rows_at(np.array([item.root]))
        rows = rows[(adjacency.column("target")[rows] == node.root) & (adjacency.column("born")[rows] <= position)]
        rows = rows[adjacency.are_of_kinds(rows, ["MENTIONS"])]
        return len(rows) > 0 and bool((adjacency.column("died")[rows] <= position).all())

    def _is_described(self, node: NamedNode) -> bool:
        return self._displays[node.label].is_described

"""Choose the typed nodes that a context describes: those that the request names, and those that its best matches do."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from engine.database.read.node_names import NameTable
from engine.database.read.tracked_items import list_own_versions
from engine.memory.context.candidates import Candidate
from engine.memory.context.corpus import Corpus
from engine.memory.context.draft import Draft
from engine.memory.context.messages import Sentence
from engine.memory.context.omissions import find_omission
from engine.memory.context.request import Request
from engine.memory.context.selection import Selection
from engine.memory.context.state.node_lines import NodeWriter, find_stems
from engine.memory.reads.named_nodes import NamedNode, NodeFinder
from engine.model.state import ItemState
from engine.text.annotation import Attribution
from engine.text.english.grammar import FIRST_PERSON
from engine.text.labels.labels import Ask
from memql.catalog.prompt_rules import NodeDisplay

_MAX_LINES = 4
_MAX_READ_MATCHES, _MAX_READ_SENTENCES, _MAX_LINKED_MEMORIES = 12, 20, 500
_LEADING_MATCHES, _NEWEST_MEMORIES = 3, 4
_MIN_ASKED_MEANING, _MIN_LEADING_MEANING, _MIN_CLOSE_MEANING = 0.15, 0.2, 0.35
"""The similarity that a sentence needs if a field is asked for, if nothing matches better, and if it shares words."""
_CLEAR_SCORE, _SHARE_OF_BEST = 0.6, 0.7
"""From this score on, the best sentence with a node leaves out those with less than a share of it."""


class _Mention(NamedTuple):
    sentence: Sentence
    node: NamedNode
    score: float


class NamedNodes:
    """Adds the lines of nodes to a draft. `candidates` are the best first."""

    def __init__(
        self, corpus: Corpus, table: NameTable, request: Request, candidates: Sequence[Candidate], draft: Draft
    ) -> None:
        view = self._view = corpus.view
        self._draft, self._displays = draft, view.prompt_rules.displays
        self._finder, self._candidates = NodeFinder(view, table), candidates
        self._corpus, self._request = corpus, request
        principal = view.scope.principal
        others = principal.owners | principal.reach.team_owners | view.scope.shared.owners
        self._owners = [principal.id, *sorted(others - {principal.id})]
        self._requested = self._finder.find(request.excerpt, self._owners)
        self._named = {each.root for each in self._requested}
        self._writer = NodeWriter(corpus, find_stems(request.excerpt), self._named)
        self._is_personal = FIRST_PERSON.search(request.excerpt.lower()) is not None
        self._described: set[int] = set()

    def add_requested(self) -> None:
        """An ordinary word counts as a name in a request that asks for a field of its type: "Is tofu in stock?"."""
        for node in filter(self._is_described, self._requested):
            if node.is_certain or self._writer.asks_about(self._displays[node.label]):
                self._add(self._view.items([node.dense])[0], self._displays[node.label])

    def add_mentioned(self, selection: Selection) -> None:
        """Add the sentences whose nodes bear on the request, each with its node."""
        mentions = sorted([*self._find_in_matches(), *self._find_in_linked()], key=lambda each: -each.score)
        # Weak matches are hard to tell apart, so the agent's model gets several to choose from.
        has_clear_best = bool(mentions) and mentions[0].score >= _CLEAR_SCORE and not self._request.asks_for_several
        mentions = [each for each in mentions if not has_clear_best or each.score >= _SHARE_OF_BEST * mentions[0].score]
        self._named.update(each.node.root for each in mentions)
        for sentence, node, _ in mentions:
            if node.root in self._described or len(self._described) >= _MAX_LINES:
                continue
            if not find_omission(self._corpus, self._request, sentence) and selection.add_sentence(sentence):
                self._add(self._view.items([node.dense])[0], self._displays[node.label], sentence.message.item.root)

    def _find_in_matches(self) -> Iterator[_Mention]:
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
                    yield _Mention(match.sentence, node, meaning + match.signals["words"] / 2)

    def _find_in_linked(self) -> Iterator[_Mention]:
        """A request about oneself and a type, such as "Who supplies the tea that I complained about?", may resemble
        other messages more than the one that it means. So those that name a node compete among themselves."""
        corpus, request = self._corpus, self._request
        asked = {label for label, each in self._displays.items() if each.is_described and self._writer.asks_about(each)}
        asked -= {each.label for each in self._requested if each.is_certain}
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
                yield from (_Mention(sentence, node, meaning) for node in nodes if meaning >= _MIN_ASKED_MEANING)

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

    def _add(self, node: ItemState, display: NodeDisplay, origin: int = 0, *, follows: bool = True) -> None:
        """Add the longest form of a node's line that fits, and then those of the neighbours that lead to the answer."""
        if node.root in self._described or len(self._described) >= _MAX_LINES:
            return
        lines, further = self._writer.write(node, display)
        if any(self._draft.add_state([replace(line, origin=origin)], self._draft.limit) for line in lines):
            self._described.add(node.root)
            for neighbour in further if follows else ():
                self._add(neighbour.item, neighbour.display, node.root, follows=False)

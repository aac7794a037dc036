"""The sources of a context's lines, and the order and shares in which they get its budget."""

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import cached_property
from typing import NamedTuple

from engine.database.search.ranking import Ranking
from engine.database.search.weights import SELECTION_WEIGHTS
from engine.memory.context.always_omissions import AlwaysKind, AlwaysOmission
from engine.memory.context.calls.quotes import CallQuotes
from engine.memory.context.calls.search import CallSearch
from engine.memory.context.candidates import Candidate, find_candidates, sort_candidates
from engine.memory.context.corpus import Corpus
from engine.memory.context.documents.always import AlwaysDocuments
from engine.memory.context.documents.candidates import find_section_candidates
from engine.memory.context.documents.search import SectionSearch
from engine.memory.context.documents.selection import SectionSelection
from engine.memory.context.draft import Draft
from engine.memory.context.history import Histories
from engine.memory.context.later_statements import LaterStatements
from engine.memory.context.memory_need import limit_matches
from engine.memory.context.noted_items import NotedItems, find_noted_items
from engine.memory.context.omissions import Omission
from engine.memory.context.pin_priorities import Priority, rank_lines
from engine.memory.context.pinned_lines import (
    PinnedLine,
    describe_fact,
    explain_line,
    find_pinned_lines,
    find_shared_lines,
)
from engine.memory.context.portrait import Portrait
from engine.memory.context.profile_facts import ProfileStatement, find_profile_statements
from engine.memory.context.quotations import Quotations
from engine.memory.context.records.records import Records
from engine.memory.context.records.replaced_values import ReplacedValues
from engine.memory.context.relative_dates import select_dated
from engine.memory.context.request import Request
from engine.memory.context.selection import Selection, is_statement
from engine.memory.context.session_start import add_decisions, add_last_session, add_lessons
from engine.memory.context.state import answers
from engine.memory.context.state.own_items import OwnItems
from engine.memory.context.state.thread_lines import add_thread
from engine.memory.context.statements.own_statements import OwnStatements
from engine.memory.profiles.profile import Profile
from engine.text.labels.labels import Subject

_LEADING_FACTS, _LEADING_MATCHES = 3, 2
"""A language model's facts that go first, and the matches that go before the rest: not every detail is a fact."""
_PORTRAIT_MATCHES = 5
"""A request that may get fewer matches gets no home, work or tastes for its subject alone."""
_TOKENS_PER_SUPPLEMENT, _CLEAR_SIGNAL = 150, 0.55
_CLEAR_MATCH = SELECTION_WEIGHTS["clear match"]
_MIN_SECTION_SHARE, _EVEN_SECTION_SHARE, _MAX_SECTION_SHARE = 0.3, 0.55, 0.85
"""The part of the room that is kept for sections. It is even if they resemble the request as much as a memory does."""
_ALWAYS_NODES_SHARE = 0.45
_GUESSED_SHARE = 0.15
"""The part of the budget for guessed lines that have nothing to do with the request."""
_CALLS_SHARE, _THREAD_SHARE = 0.6, 0.25
"""A thread may take all the room, unless calls are wanted too."""
_TOKENS_PER_LINE = 25
"""For each so many tokens, one of the best candidates is likely to be quoted."""


class Sources:
    """What the memory has for one request. Each method adds lines, the best first, as far as the draft has room."""

    def __init__(
        self, corpus: Corpus, request: Request, ranking: Ranking, sections: SectionSearch,
        profile: Profile | None, budget: int, *, is_own_profile: bool,
    ) -> None:  # fmt: skip
        view, own_profile = corpus.view, profile if is_own_profile else None
        histories = Histories(corpus, [*request.labels.select(Subject)], ranking.dense_ids)
        history = histories.read(view.scope.principal.id)
        candidates = [] if request.is_overview else find_candidates(corpus, request, ranking, history)
        self._corpus, self._request, self._is_own_profile = corpus, request, is_own_profile
        self.unlimited_matches = candidates
        self._match_limit = limit_matches(request, candidates)
        self._messages = _keep_best(candidates, self._match_limit)
        self._sections: list[Candidate] = []
        if (section_ranking := sections.ranking) and not request.is_overview:
            section_corpus = corpus.with_query(section_ranking.passage_query)
            self._sections = find_section_candidates(section_corpus, request, section_ranking)
        self.candidates = sort_candidates([*self._messages, *self._sections])
        self.copies = corpus.copies
        self.reserved = 0
        """The bytes that are kept free for sections."""
        self._is_whole = not is_own_profile or request.asks_about_user
        self._is_personal = self._match_limit is None or self._match_limit >= _PORTRAIT_MATCHES
        now = next(time for time in (request.now, view.scope.valid_at, view.now) if time is not None)
        self._facts = find_profile_statements(corpus, None if self._is_whole else request, profile) if profile else []
        self._own = self._general = OwnStatements(corpus, own_profile)
        if is_own_profile and request.unscoped_mask is not None:
            self._general = OwnStatements(corpus.with_mask(request.unscoped_mask), profile)
        if is_own_profile:
            pinned = find_pinned_lines(self._general, self._facts, request.scope)
        else:
            pinned = [describe_fact(corpus, each) for each in self._facts if each.is_always]
        self.pinned = [line for line in pinned if line.holds_at(now)]
        self._priorities = rank_lines(corpus, self.pinned, request, self.candidates)
        self._items, self._has_profile = OwnItems(corpus, own_profile, now), own_profile is not None
        self._portrait = Portrait(self._own, history, request, is_personal=self._is_personal)
        self._is_answered = False
        """Whether a list, a sum or a thread answers the request."""
        replaced = ReplacedValues(corpus, shows_nodes=request.wants_nodes)
        self.draft = Draft(corpus, profile, budget, select_dated(request, self.candidates), replaced.find_notes)
        self.draft.outdated = self._portrait.find_outdated(self.candidates)
        later = LaterStatements(histories)
        self.selection = Selection(corpus, request, later, self.draft)
        self._quotations = Quotations(corpus, request, later, self.selection, self.draft)
        likely = [each.sentence for each in self._messages if each.is_relevant][
            : request.max_tokens // _TOKENS_PER_LINE
        ]
        self.draft.prepare([each.message for each in (*likely, *(line.sentences[0] for line in self.pinned))])
        later.prepare([each for each in likely if is_statement(each)])
        self._shared_pins = find_shared_lines(corpus, request)
        self.documents = AlwaysDocuments(corpus, request, sections.always, self.draft) if sections.always else None
        self._nodes = None
        self.lacks_nodes = False
        """Whether nodes may be missing because their names are still being read."""
        displays = view.prompt_rules.displays.values()
        if request.wants_nodes and any(display.is_always or not request.is_overview for display in displays):
            table = None if request.is_overview else view.node_names.update(view.catalog, view.index, view.scope.count)
            self._nodes = Records(corpus, table, request, self.draft)
            self.lacks_nodes = table is None and not request.is_overview

        self.calls = None
        if request.calls:
            search = CallSearch(corpus, request, request.calls, candidates, needs_memory=self._match_limit is None)
            self.calls = CallQuotes(corpus, request.calls, search)

    @property
    def corpus(self) -> Corpus:
        return self._corpus

    @property
    def records(self) -> Records | None:
        return self._nodes

    def add_required_pins(self) -> None:
        self._add_pins(Priority.REQUIRED)

    def add_applicable_pins(self) -> None:
        self._add_pins(Priority.APPLICABLE)

    def add_health_facts(self) -> None:
        """What others want in every context must not take the room of the user's health."""
        if self._shared_pins or self.documents or (self._nodes and self._nodes.has_always):
            for line in (each for each in self._priorities if each.fact and each.condition.vital):
                self.selection.add_pinned(line, self.draft.limit)

    def add_guessed_pins(self) -> None:
        draft = self.draft
        draft.limit = min(draft.limit, draft.size + int(_GUESSED_SHARE * draft.budget))
        self._add_pins(Priority.GUESSED)

        doubtful = self._list_missing_pins(Priority.DOUBTFUL)
        if draft.may_fit([sentence for line in doubtful for sentence in explain_line(line)], draft.limit):
            self._add_pins(Priority.DOUBTFUL)

    def add_shared_pins(self) -> None:
        for line in self._shared_pins[: self._corpus.view.limits.pinned_lines]:
            if not self.selection.has_pinned(line):
                self.selection.add_pinned(line, self.draft.limit)

    def reserve_always_documents(self) -> None:
        if self.documents:
            self.documents.reserve_room()

    def add_always_documents(self) -> None:
        if self.documents:
            self.documents.add_sections()

    def list_always_omissions(self) -> list[AlwaysOmission]:
        """Return what every context should have, and the finished draft lacks."""
        pins = [line.item for line in (*self.pinned, *self._shared_pins) if not self.selection.has_pinned(line)]
        omissions = [AlwaysOmission(AlwaysKind.PIN, item.kind, item) for item in pins]
        omissions += self._nodes.list_always_omissions() if self._nodes else ()
        omissions += self.documents.list_omissions() if self.documents else ()
        return omissions

    def add_sums_and_tasks(self) -> None:
        if not self._request.is_overview:
            self._is_answered |= answers.add_sums_and_tasks(self.draft, self._items, self._request)

    def add_noted_tasks(self) -> None:
        if not self.draft.state:
            answers.add_named_tasks(self.draft, self._items, self._noted.tasks)

    def add_noted_facts(self) -> None:
        for number, fact in enumerate(self._noted.facts[: _LEADING_FACTS if self._is_answered else self._match_limit]):
            if number == _LEADING_FACTS:
                close = [each for each in self._messages[:_LEADING_MATCHES] if each.is_close]
                self._quotations.add_matches(close, min_gain=_CLEAR_MATCH)
            self.selection.add_statement(fact)

    def add_circumstances(self) -> None:
        self._portrait.add_circumstances(self.selection)

    def add_whole_profile(self) -> None:
        for fact in self._unpinned_facts if self._is_whole else ():
            self.selection.add_statement(fact)

    def add_leading_facts(self) -> None:
        """A fact that says less than its sentence waits, since that may come as a match."""
        for fact in (each for each in self._unpinned_facts if each.sentence.terms <= each.terms):
            self.selection.add_statement(fact)

    def add_other_facts(self) -> None:
        for fact in (each for each in self._unpinned_facts if each.sentence not in self.draft.sentences):
            self.selection.add_statement(fact)

    def add_session_start(self) -> None:
        if self._request.is_overview:
            add_decisions(self.selection, self._general, self._request.scope)
            add_last_session(self.draft, self._corpus, self._own)
            add_lessons(self.draft, self._corpus, self._request)

    def add_thread(self) -> None:
        if self.calls and self.calls.is_requested:
            self.draft.limit = min(self.draft.limit, self.draft.size + int(_THREAD_SHARE * self.draft.budget))
        if not self._request.is_overview:
            self._is_answered |= add_thread(self.draft, self._items, self._request, self._messages)

    def add_goals(self) -> None:
        if not self._request.is_overview:
            self._is_answered |= answers.add_goals(self.draft, self._items, self._request)

    def add_always_nodes(self) -> None:
        """They get a share of the room that is left, so that many pinned lines don't push them out."""
        if self._nodes:
            draft = self.draft
            draft.limit = draft.size + int(_ALWAYS_NODES_SHARE * (draft.limit - draft.size))
            self._nodes.add_always()

    def add_requested_nodes(self) -> None:
        if self._nodes:
            self._nodes.add_requested()

    def complete_nodes(self) -> None:
        if self._nodes:
            self._nodes.add_always()
            self._nodes.add_requested()

    def add_calls(self) -> None:
        """They get a share of the room that is left, or all of it if no message may be quoted."""
        if self.calls:
            draft = self.draft
            if self.candidates:
                draft.limit = draft.size + int(_CALLS_SHARE * (draft.limit - draft.size))
            self.calls.add_lines(draft)

    def add_mentioned_nodes(self) -> None:
        if self._nodes:
            self._nodes.add_mentioned(self.candidates, self.selection)

    def add_matches(self) -> None:
        is_answered = self._is_answered or self._portrait.answers_with_tastes
        has_long_forms = self._match_limit is None and not is_answered
        tastes = self._portrait.offer_tastes(self.selection)
        self._quotations.add_matches(self._select_matches(self._messages), tastes, has_long_forms=has_long_forms)

    def reserve_sections(self) -> None:
        """Divide the room between documents and memories, so that neither crowds out the other. Their scores won't
        do for that: a request for advice raises those of all tastes, whatever it is about."""
        sections = [each.resemblance for each in self._select_matches(self._sections) if each.is_relevant]
        if sections:
            lead = max(sections) - max((each.resemblance for each in self._messages if each.is_relevant), default=0)
            share = min(max(_EVEN_SECTION_SHARE + lead, _MIN_SECTION_SHARE), _MAX_SECTION_SHARE)
            self.reserved = int(share * (self.draft.budget - self.draft.size))

    def add_sections(self) -> None:
        """Add the sections, and then give the memories the room that these didn't need."""
        self.reserved = 0
        self.draft.limit = self.draft.budget
        if sections := self._select_matches(self._sections):
            SectionSelection(self._corpus, self._request, sections, self.selection, self.draft).add_parts()
            self.add_matches()

    def add_praise(self) -> None:
        self._portrait.add_praise(self.selection)

    def complete_replies(self) -> None:
        self._quotations.complete_replies()

    def _add_pins(self, priority: Priority) -> None:
        for line in self._list_missing_pins(priority):
            is_only_line = not self.draft.size and priority in (Priority.REQUIRED, Priority.APPLICABLE)
            if not self.selection.has_pinned(line):
                self.selection.add_pinned(line, self.draft.budget if is_only_line else self.draft.limit)

    def _list_missing_pins(self, priority: Priority) -> list[PinnedLine]:
        lines = (line for line, own_priority in self._priorities.items() if own_priority is priority)
        return [line for line in lines if not self.selection.has_pinned(line)]

    @cached_property
    def _noted(self) -> NotedItems:
        return find_noted_items(self._corpus, self._request, self._items.now) if self._has_profile else NotedItems()

    @cached_property
    def _unpinned_facts(self) -> list[ProfileStatement]:
        is_wanted = self._is_whole or self._is_personal
        facts = [each for each in self._facts if not each.is_always and (is_wanted or each.line.has_own_words)]
        return self._portrait.select_facts(facts, self.draft) if self._is_own_profile else facts

    def _select_matches(self, candidates: Sequence[Candidate]) -> Sequence[Candidate]:
        """An answer from the user's state gets only the best few of all, in case that the request was misread, and
        those whose labels say that the answer has missed them."""
        if not (self._is_answered or self._portrait.answers_with_tastes) or self._request.min_relevance is not None:
            return candidates

        count = max(1, self._request.max_tokens // _TOKENS_PER_SUPPLEMENT)
        best = {each.sentence for each in self.candidates[:count]}
        matches = [
            each
            for each in candidates
            if each.sentence in best
            or (each.score >= _CLEAR_MATCH and not (self._is_answered or each.sentence.message.is_section))
            or any(each.signals.get(name, 0) >= _CLEAR_SIGNAL for name in ("task", "about the user"))
        ]
        for message in {each.sentence.message for each in candidates} - {each.sentence.message for each in matches}:
            self.selection.omissions.setdefault(message, Omission.IRRELEVANT)
        return matches


class Source(NamedTuple):
    """`share` is the part of the budget that the whole text may take with the lines of this source."""

    add: Callable[[Sources], None]
    share: float


SOURCES = (
    Source(Sources.add_required_pins, 0.5),
    Source(Sources.add_sums_and_tasks, 0.8),  # The request may have been misread, or a task may have been missed.
    Source(Sources.add_required_pins, 1),
    Source(Sources.add_applicable_pins, 0.33),
    Source(Sources.add_health_facts, 1),
    Source(Sources.add_shared_pins, 1),
    Source(Sources.add_always_nodes, 1),
    Source(Sources.reserve_always_documents, 1),  # Until they are added, the budget is less by their room.
    Source(Sources.add_guessed_pins, 1),
    Source(Sources.add_noted_tasks, 1),
    Source(Sources.add_noted_facts, 0.85),
    Source(Sources.add_circumstances, 0.6),
    Source(Sources.add_whole_profile, 0.5),
    Source(Sources.add_leading_facts, 0.33),
    Source(Sources.add_session_start, 1),
    Source(Sources.add_thread, 1),
    Source(Sources.add_goals, 0.8),
    Source(Sources.add_requested_nodes, 0.6),
    Source(Sources.add_calls, 1),
    Source(Sources.add_mentioned_nodes, 1),
    Source(Sources.reserve_sections, 1),
    Source(Sources.add_matches, 1),
    Source(Sources.add_sections, 1),
    Source(Sources.complete_nodes, 1),
    Source(Sources.add_praise, 0.92),
    Source(Sources.add_other_facts, 1),
    Source(Sources.complete_replies, 1),
    Source(Sources.add_always_documents, 1),
)
"""In the order of their priority. A source that is listed again goes on with the lines that didn't fit."""


def fill_budget(sources: Sources) -> None:
    for add, share in SOURCES:
        budget = sources.draft.budget
        sources.draft.limit = min(int(share * budget), budget - sources.reserved)
        add(sources)


def _keep_best(candidates: Sequence[Candidate], count: int | None) -> list[Candidate]:
    """Return the candidates with at most `count` relevant ones."""
    relevant = [each.sentence for each in candidates if each.is_relevant]
    surplus = set(() if count is None else relevant[count:])
    return [replace(each, is_relevant=False) if each.sentence in surplus else each for each in candidates]

"""Find what the memory has for a request, and let its sources compete for the budget."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from engine.database.search.ranking import Ranking
from engine.database.search.weights import SOURCE_SCORES
from engine.memory.context.always_omissions import AlwaysOmission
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
from engine.memory.context.packer import Packer, Source
from engine.memory.context.pin_priorities import rank_lines
from engine.memory.context.pinned_lines import PinnedLine, describe_fact, find_pinned_lines, find_shared_lines
from engine.memory.context.portrait import Portrait
from engine.memory.context.profile_facts import find_profile_statements
from engine.memory.context.quotations import Quotations
from engine.memory.context.records.records import Records
from engine.memory.context.records.replaced_values import ReplacedValues
from engine.memory.context.relative_dates import select_dated
from engine.memory.context.request import Request
from engine.memory.context.required import RequiredLines
from engine.memory.context.selection import Selection, is_statement
from engine.memory.context.session_start import offer_session_start
from engine.memory.context.state.answers import offer_answers
from engine.memory.context.state.own_items import OwnItems
from engine.memory.context.state.thread_lines import offer_thread
from engine.memory.context.statements.own_statements import OwnStatements
from engine.memory.context.supplements import Supplements
from engine.memory.profiles.profile import Profile
from engine.text.labels.labels import Subject

_PORTRAIT_MATCHES = 5
"""A request that may get fewer matches gets no home, work or tastes for its subject alone."""
_TOKENS_PER_LINE = 25
"""For each so many tokens, one of the best candidates is likely to be quoted."""


class Sources:
    """What the memory has for one request. It keeps what each step has found, so that an omission can be explained."""

    def __init__(
        self, corpus: Corpus, request: Request, ranking: Ranking, sections: SectionSearch,
        profile: Profile | None, budget: int, *, is_own_profile: bool,
    ) -> None:  # fmt: skip
        view = corpus.view
        self.corpus = corpus
        self._request = request
        self._own_profile = profile if is_own_profile else None
        self._is_own_profile = is_own_profile
        self._now = next(time for time in (request.now, view.scope.valid_at, view.now) if time is not None)

        histories = Histories(corpus, [*request.labels.select(Subject)], ranking.dense_ids)
        history = histories.read(view.scope.principal.id)
        self._later = LaterStatements(histories)

        self.unlimited_matches = [] if request.is_overview else find_candidates(corpus, request, ranking, history)
        self._match_limit = limit_matches(request, self.unlimited_matches)
        self._messages = _keep_best(self.unlimited_matches, self._match_limit)
        self._sections = _find_sections(corpus, request, sections.ranking)
        self.candidates = sort_candidates([*self._messages, *self._sections])

        self._is_whole = not is_own_profile or request.asks_about_user
        self._is_personal = self._match_limit is None or self._match_limit >= _PORTRAIT_MATCHES
        self._facts = find_profile_statements(corpus, None if self._is_whole else request, profile) if profile else []
        self._own = self._general = OwnStatements(corpus, self._own_profile)
        if is_own_profile and request.unscoped_mask is not None:
            self._general = OwnStatements(corpus.with_mask(request.unscoped_mask), profile)
        self._portrait = Portrait(self._own, history, request, is_personal=self._is_personal)

        replaced = ReplacedValues(corpus, shows_nodes=request.wants_nodes)
        self.draft = Draft(corpus, profile, budget, select_dated(request, self.candidates), replaced.find_notes)
        self.draft.outdated = self._portrait.find_outdated(self.candidates)
        self.selection = Selection(corpus, request, self._later, self.draft)

        self.lacks_nodes = False
        """Whether nodes may be missing because their names are still being read."""
        self.records = self._find_records()
        self.calls = self._find_calls()
        self.documents = AlwaysDocuments(corpus, request, sections.always, self.draft) if sections.always else None

    def fill_budget(self) -> list[AlwaysOmission]:
        """Write the draft. Return what every context should have, and this one lacks."""
        pins = self._find_pins()
        shared_pins = find_shared_lines(self.corpus, self._request)
        self._prepare_lines(pins)
        required = RequiredLines(
            self.draft,
            self.selection,
            rank_lines(self.corpus, pins, self._request, self.candidates),
            shared_pins[: self.corpus.view.limits.pinned_lines],
            self.records,
            self.documents,
        )
        required.add_first_pins()

        fills_gaps = self._request.min_relevance is not None
        packer = Packer(self.corpus, self.draft, self._list_sources(), fills_gaps=fills_gaps)
        packer.fill(min_gain=SOURCE_SCORES["required"])
        required.add_rest()
        packer.fill()
        required.add_documents()
        return required.list_omissions([*pins, *shared_pins])

    def _list_sources(self) -> Iterator[Source]:
        corpus = self.corpus
        request = self._request
        draft = self.draft
        selection = self.selection
        items = OwnItems(corpus, self._own_profile, self._now)
        noted = find_noted_items(corpus, request, self._now) if self._own_profile else NotedItems()

        facts = [each for each in self._facts if not each.is_always]
        if not (self._is_whole or self._is_personal):
            facts = [each for each in facts if each.line.has_own_words]
        if self._is_own_profile:
            facts = self._portrait.select_facts(facts, draft)
        yield Source(self._portrait.offer_profile(selection, draft, facts, is_whole=self._is_whole))

        if self.records:
            yield Source(self.records.offer_requested())
        if self.calls:
            yield Source(self.calls.offer_lines(draft))
        if request.is_overview:
            yield Source(offer_session_start(selection, draft, request, self._own, self._general))
            return

        yield Source(offer_answers(draft, items, request, noted.tasks))
        yield Source(offer_thread(draft, items, request, self._messages))
        yield Source(noted.offer_facts(selection, draft, self._match_limit))
        if self.records:
            yield Source(self.records.offer_mentioned(self.candidates, selection))

        supplements = Supplements(request, draft, self.candidates, has_tastes=self._portrait.answers_with_tastes)
        quotations = Quotations(corpus, request, self._later, selection, draft, supplements)
        tastes = self._portrait.offer_tastes(selection)
        yield from quotations.list_sources(self._messages, tastes, has_long_forms=self._match_limit is None)
        if self._sections:
            yield Source(SectionSelection(corpus, request, self._sections, selection, draft, supplements).offer_parts())

    def _find_pins(self) -> list[PinnedLine]:
        if self._is_own_profile:
            lines = find_pinned_lines(self._general, self._facts, self._request.scope)
        else:
            lines = [describe_fact(self.corpus, each) for each in self._facts if each.is_always]
        return [line for line in lines if line.holds_at(self._now)]

    def _prepare_lines(self, pins: Sequence[PinnedLine]) -> None:
        """Look up at once what the likely lines need."""
        matches = [each.sentence for each in self._messages if each.is_relevant]
        matches = matches[: self._request.max_tokens // _TOKENS_PER_LINE]
        self.draft.prepare([each.message for each in (*matches, *(line.sentences[0] for line in pins))])
        self._later.prepare([each for each in matches if is_statement(each)])

    def _find_records(self) -> Records | None:
        view = self.corpus.view
        is_overview = self._request.is_overview
        displays = view.prompt_rules.displays.values()
        if not (self._request.wants_nodes and any(display.is_always or not is_overview for display in displays)):
            return None

        table = None if is_overview else view.node_names.update(view.catalog, view.index, view.scope.count)
        self.lacks_nodes = table is None and not is_overview
        return Records(self.corpus, table, self._request, self.draft)

    def _find_calls(self) -> CallQuotes | None:
        if not (scope := self._request.calls):
            return None
        needs_memory = self._match_limit is None
        search = CallSearch(self.corpus, self._request, scope, self.unlimited_matches, needs_memory=needs_memory)
        return CallQuotes(self.corpus, scope, search)


def _find_sections(corpus: Corpus, request: Request, ranking: Ranking | None) -> list[Candidate]:
    if ranking is None or request.is_overview:
        return []
    return find_section_candidates(corpus.with_query(ranking.passage_query), request, ranking)


def _keep_best(candidates: Sequence[Candidate], count: int | None) -> list[Candidate]:
    """Return the candidates with at most `count` relevant ones."""
    relevant = [each.sentence for each in candidates if each.is_relevant]
    surplus = set(() if count is None else relevant[count:])
    return [replace(each, is_relevant=False) if each.sentence in surplus else each for each in candidates]

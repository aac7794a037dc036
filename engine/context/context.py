"""Write the context for a request: the user's own words, found and dated, for the agent's model to judge.

hits of the search
  → candidates         sentences with their scores                     history, candidates
  → need               how many of them the request may get            memory_need
  → pinned lines       what every prompt gets                          pinned_lines, profile_facts, statements/
  → state              lists, sums and threads from tracked items      state/
  → noted items        the facts and plans of a language model         noted_items
  → portrait           work, home, household and present tastes        portrait, session_start
  → later statements   what the owner said later about the same        later_statements, changes
  → selection          units of sentences that fit into the budget     omissions, selection, surroundings, draft
  → text               numbered lines under their days                 text, relative_dates
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace

from engine.context.candidates import Candidate, find_candidates
from engine.context.corpus import Corpus
from engine.context.draft import Cause, Draft, Reason
from engine.context.history import Histories
from engine.context.later_statements import LaterStatements
from engine.context.memory_need import limit_matches
from engine.context.messages import name_labels
from engine.context.noted_items import find_noted_items
from engine.context.omissions import Omission
from engine.context.pinned_lines import PinnedLine, describe_fact, find_pinned_lines, limit_lines
from engine.context.portrait import Portrait
from engine.context.profile_facts import ProfileStatement, find_profile_statements
from engine.context.relative_dates import select_dated
from engine.context.request import Request
from engine.context.selection import Selection
from engine.context.session_start import add_decisions, add_last_session
from engine.context.state.answers import add_named_tasks, add_sums_and_tasks, add_thread_and_goals, asks_for_tasks
from engine.context.state.own_items import OwnItems
from engine.context.state_lines import StateLine
from engine.context.statements.own_statements import OwnStatements
from engine.context.text import NOT_THE_USERS
from engine.context.tokens import BYTES_PER_TOKEN, measure_size
from engine.model.state import ItemState
from engine.profiles.profile import Profile
from engine.projections.columns.visibility import Mask
from engine.read.read_view import ReadView
from engine.search.ranking import Ranking
from engine.search.weights import SECTION_WEIGHTS, SELECTION_WEIGHTS, SENTENCE_WEIGHTS
from engine.text.labels.labels import Ask, Subject

_STANDING_SHARE, _PROFILE_SHARE = 0.75, 0.5
"""Shares of the budget that what always holds, and a profile as a whole, may take before the sentences that match. Both
get what these leave, too. The first line that always holds may take all."""
_QUOTED_SHARE = 1 / 3
"""The share up to which quotations that always hold go before the clear matches. They are less certain than facts."""
_FACTS_SHARE, _LEADING_FACTS, _LEADING_SENTENCES = 0.85, 3, 2
"""The share that the text may take with a language model's facts, and what goes before the rest of them."""
_PORTRAIT_MATCHES = 5
"""A request that may get fewer matches gets no home, work or tastes for its subject alone."""
_TOKENS_PER_SUPPLEMENT, _CLEAR_SIGNAL = 150, 0.55


@dataclass(frozen=True, slots=True)
class Line:
    """A numbered line of a context. `shares` are what each signal added to the score of its best sentence,
    and `labels` are the acts and subjects of its sentences, with their probabilities."""

    label: str
    item: ItemState
    text: str
    cause: Cause
    shares: Mapping[str, float] = field(default_factory=dict)
    labels: Mapping[str, float] = field(default_factory=dict)
    computed: StateLine | None = None
    heading: str = ""
    statements: Sequence[ItemState] = ()
    """Those that its sentences make."""


@dataclass(frozen=True, slots=True)
class WrittenContext:
    """`omissions` has the items that were scored and aren't quoted, the best first, by dense id. `quotes_match`: a
    line matches the request, even if it would be there anyway."""

    text: str
    profile: Profile | None
    profile_text: str
    profile_lines: Sequence[Line]
    state_text: str
    state_lines: Sequence[Line]
    lines: Sequence[Line]
    noted_items: Sequence[ItemState]
    omissions: Mapping[int, Omission]
    quotes_match: bool
    omitted_pins: Sequence[ItemState] = ()

    @property
    def all_lines(self) -> list[Line]:
        return [*self.profile_lines, *self.state_lines, *self.lines]


def write_context(
    view: ReadView, request: Request, keep: Mask, ranking: Ranking, profile: Profile | None, *, is_own_profile: bool
) -> WrittenContext:
    """Return the context from the items of the mask `keep`, of which `ranking` has all candidates of the search.
    `is_own_profile`: the principal wants its own, even if there is none yet. That of another entity is shown whole."""
    corpus = Corpus(view, keep, ranking.passage_query, request.zone)
    histories = Histories(corpus, [*request.labels.select(Subject)], ranking.dense_ids)
    history = histories.read(view.scope.principal.id)
    candidates = [] if request.is_overview else find_candidates(corpus, request, ranking, history)
    if (limit := limit_matches(request, candidates)) is not None:
        candidates = _keep_best(candidates, limit)
    is_whole = not is_own_profile or request.asks_about_user
    statements = find_profile_statements(corpus, None if is_whole else request, profile) if profile else []
    own = general = OwnStatements(corpus, profile if is_own_profile else None)
    if is_own_profile and request.unscoped_mask is not None:
        general = OwnStatements(corpus.with_mask(request.unscoped_mask), profile)
    if is_own_profile:
        pinned = find_pinned_lines(general, statements, request.scope)
    else:
        pinned = [describe_fact(view, each) for each in statements if each.is_always]

    messages = list(dict.fromkeys(each.sentence.message for each in candidates if each.is_relevant))
    corpus.load_neighbours([message.item.dense for message in messages])
    remarks = "".join(f"\n({remark})" for remark in request.remarks)
    max_bytes = request.max_tokens * BYTES_PER_TOKEN
    remarks = remarks if 2 * measure_size(remarks) <= max_bytes else ""
    draft = Draft(corpus, profile)
    draft.prepare([*messages, *(line.sentences[0].message for line in pinned)])
    draft.dated = select_dated(request, candidates)
    selection = Selection(corpus, request, LaterStatements(histories), draft, max_bytes - measure_size(remarks))

    own_items = OwnItems(corpus, profile if is_own_profile else None, _find_present(view, request))
    budget, wants_tasks = max_bytes - measure_size(remarks), asks_for_tasks(own_items, request)
    share = _PROFILE_SHARE if wants_tasks or Ask.AMOUNT in request.labels else _STANDING_SHARE
    left, waiting = _add_pinned(
        selection, draft, _sort_by_relevance(limit_lines(pinned, view.limits.pinned_lines), candidates), share
    )
    has_state = not request.is_overview and add_sums_and_tasks(draft, own_items, request, budget, wants_tasks)
    left = [line for line in left if not selection.add_pinned(line, 1 if draft.state else _STANDING_SHARE)]
    _add_waiting(selection, waiting, () if has_state else candidates)
    if profile and is_own_profile:
        noted = find_noted_items(corpus, request, own_items.now)
        add_named_tasks(draft, own_items, () if draft.state else noted.tasks, budget)
        _add_noted_facts(selection, noted.facts[: _LEADING_FACTS if has_state else limit], candidates)
    is_personal = limit is None or limit >= _PORTRAIT_MATCHES
    portrait = Portrait(own, history, request, is_personal=is_personal)
    facts = [each for each in statements if not each.is_always and (is_whole or is_personal or each.line.has_own_words)]
    portrait.add_circumstances(selection)
    facts = [
        line
        for line in (portrait.select_facts(facts, draft) if is_own_profile else facts)
        if not (is_whole or line.sentence.terms <= line.terms) or not selection.add_statement(line, _PROFILE_SHARE)
    ]
    if request.is_overview:
        add_decisions(selection, general, request.scope)
        add_last_session(draft, corpus, own, budget)
    else:
        has_state |= add_thread_and_goals(draft, own_items, request, budget)
    is_answered = portrait.add_tastes(selection, draft, candidates) or has_state
    wanted = _select_supplement(request, candidates) if is_answered else candidates
    for message in {each.sentence.message for each in candidates} - {each.sentence.message for each in wanted}:
        selection.omissions.setdefault(message, Omission.IRRELEVANT)
    selection.add_candidates(wanted)
    portrait.add_praise(selection)
    for line in (each for each in left if each.sentences[0] not in draft.sentences):
        selection.add_pinned(line)
    for fact in (each for each in facts if each.sentence not in draft.sentences):
        selection.add_statement(fact)
    selection.complete_replies()
    omitted = [line for line in pinned if line.fact not in draft.statements and not selection.says(line.sentences[0])]
    return replace(_describe(draft, selection, candidates, remarks), omitted_pins=[line.item for line in omitted])


def _keep_best(candidates: Sequence[Candidate], count: int) -> list[Candidate]:
    """Return the candidates with at most `count` relevant ones, besides sections: a document may serve any work."""
    relevant = [each.sentence for each in candidates if each.is_relevant and not each.sentence.message.is_section]
    surplus = set(relevant[count:])
    return [replace(each, is_relevant=False) if each.sentence in surplus else each for each in candidates]


def _add_noted_facts(selection: Selection, facts: Sequence[ProfileStatement], candidates: Sequence[Candidate]) -> None:
    """Add the best facts, then the sentences that clearly match (not every detail is a fact), and then the rest."""
    for number, fact in enumerate(facts):
        if number == _LEADING_FACTS:
            clear = (each for each in candidates[:_LEADING_SENTENCES] if each.is_close)
            selection.add_candidates([each for each in clear if each.score >= SELECTION_WEIGHTS["clear match"]])
        selection.add_statement(fact, _FACTS_SHARE)


def _select_supplement(request: Request, candidates: Sequence[Candidate]) -> Sequence[Candidate]:
    """Return the candidates that may add to an answer from the user's state: the best few, in case that the request
    was misread, and those whose labels say that the answer has missed them."""
    if request.min_relevance is not None:
        return candidates
    count = max(1, request.max_tokens // _TOKENS_PER_SUPPLEMENT)
    return [
        each
        for rank, each in enumerate(candidates)
        if rank < count or any(each.signals.get(name, 0) >= _CLEAR_SIGNAL for name in ("task", "about the user"))
    ]


def _find_present(view: ReadView, request: Request) -> int:
    return next(time for time in (request.now, view.scope.valid_at, view.now) if time is not None)


def _add_pinned(
    selection: Selection, draft: Draft, lines: Sequence[PinnedLine], share: float
) -> tuple[list[PinnedLine], list[PinnedLine]]:
    """Add facts and what a person has pinned with this share of the budget, and then the quotations. Return the lines
    of both groups that are left."""
    certain = [line for line in lines if line.fact or line.is_chosen]
    left = [line for line in certain if not selection.add_pinned(line, share if draft.size else 1)]
    quotations = (line for line in lines if line not in certain)
    return left, [line for line in quotations if not selection.add_pinned(line, _QUOTED_SHARE if draft.size else 1)]


def _add_waiting(selection: Selection, quotations: Sequence[PinnedLine], candidates: Sequence[Candidate]) -> None:
    """Add the pinned quotations that didn't fit their share, after the clear matches."""
    if quotations:
        selection.add_candidates([each for each in candidates if each.score >= SELECTION_WEIGHTS["clear match"]])
    for quotation in quotations:
        selection.add_pinned(quotation)


def _sort_by_relevance(lines: Sequence[PinnedLine], candidates: Sequence[Candidate]) -> list[PinnedLine]:
    ranks = {each.sentence: rank for rank, each in enumerate(candidates) if each.is_relevant}
    return sorted(lines, key=lambda line: ranks.get(line.sentences[0], len(candidates)))


def _describe(draft: Draft, selection: Selection, candidates: Sequence[Candidate], remarks: str) -> WrittenContext:
    profile_lines = [
        Line(
            f"P{number}",
            each.line.fact,
            each.text,
            Cause(Reason.ALWAYS if each.is_always else Reason.MATCH),
            labels=name_labels([each.sentence]),
        )
        for number, each in enumerate(draft.statements, 1)
    ]
    state_lines = [
        Line(f"S{number}", each.items[0], each.text, Cause(Reason.MATCH), computed=each)
        for number, each in enumerate(draft.state, 1)
    ]
    signals = {each.sentence: each.signals for each in candidates}
    lines = [
        Line(str(number), message.item, statement.text, Cause(Reason.MATCH), labels=name_labels([statement.sentence]))
        for number, (message, statement) in enumerate(draft.restated.items(), 1)
    ]
    noted_items = []
    for number, (message, entry) in enumerate(draft.entries.items(), len(lines) + 1):
        sentences = [each for each in draft.sentences if each.message is message]
        weights = SECTION_WEIGHTS if message.is_section else SENTENCE_WEIGHTS
        shares = {name: weights[name] * value for name, value in signals.get(sentences[0], {}).items() if value}
        body = (
            f"{entry.heading}{NOT_THE_USERS}: {entry.body}" if message.is_section else entry.body
        )  # Adapters show lines alone.
        heading = "" if message.is_section else entry.heading + entry.weekday
        cause, statements = draft.sentences[sentences[0]], draft.changes.find_statements(sentences)
        lines.append(
            Line(str(number), message.item, body, cause, shares, name_labels(sentences), None, heading, statements)
        )
        noted_items += [note.item for note in draft.find_notes(sentences) if note.item is not message.item]
    omissions = {
        message.item.dense: selection.omissions.get(message, Omission.NO_SPACE)
        for message in (each.sentence.message for each in candidates)
        if message not in draft.entries and message not in draft.restated
    }
    omissions |= {copy.dense: Omission.REPEATED for copies in draft.copies.values() for copy in copies}
    text = (draft.text + remarks).lstrip("\n")
    quotes_match = any(each.is_relevant and each.is_close and each.sentence in draft.sentences for each in candidates)
    return WrittenContext(
        text, draft.profile, draft.profile_text, profile_lines, draft.state_text, state_lines, lines, noted_items,
        omissions, quotes_match,
    )  # fmt: skip

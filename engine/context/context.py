"""Write the context for a request: the user's own words, found and dated, for the agent's model to judge.

hits of the search
  → candidates         sentences with their scores                     candidates, standing
  → later statements   what the owner said later about the same        later_statements, doubted_statements
  → selection          units of sentences that fit into the budget     selection, surroundings, draft
  → text               numbered lines under their days                 text, notes
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from engine.context.candidates import Candidate, find_candidates
from engine.context.corpus import Corpus
from engine.context.doubted_statements import DoubtedStatements
from engine.context.draft import Cause, Draft, Reason
from engine.context.later_statements import LaterStatements
from engine.context.messages import Sentence
from engine.context.request import Request
from engine.context.selection import Omission, Selection
from engine.context.standing import ProfileStatement, find_decisions, find_lasting_sentences, find_profile_statements
from engine.context.text import BYTES_PER_TOKEN
from engine.model.state import ItemState
from engine.profiles.profile import Profile
from engine.projections.columns.visibility import Mask
from engine.read.read_view import ReadView
from engine.search.ranking import Ranking
from engine.search.weights import SENTENCE_WEIGHTS

_STANDING_SHARE, _PROFILE_SHARE = 0.75, 0.5
"""Shares of the budget that what always holds, and a profile as a whole, may take before the sentences that match. Both
get what these leave, too. The first line that always holds may take all."""


@dataclass(frozen=True, slots=True)
class Line:
    """A numbered line of a context. `shares` are what each signal added to the score of its best sentence."""

    label: str
    item: ItemState
    text: str
    cause: Cause
    shares: Mapping[str, float] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class WrittenContext:
    """`omissions` has the items that were scored and aren't quoted, the best first, by dense id."""

    text: str
    profile: Profile | None
    profile_text: str
    profile_lines: Sequence[Line]
    lines: Sequence[Line]
    noted_items: Sequence[ItemState]
    omissions: Mapping[int, Omission]


def write_context(
    view: ReadView, request: Request, keep: Mask, ranking: Ranking, profile: Profile | None, *, is_own_profile: bool
) -> WrittenContext:
    """Return the context from the items of the mask `keep`, of which `ranking` has all candidates of the search.
    `is_own_profile`: the principal wants its own, even if there is none yet. That of another entity is shown whole."""
    corpus = Corpus(view, keep, ranking.passage_query)
    candidates = [] if request.is_overview else find_candidates(corpus, request, ranking)
    is_whole = not is_own_profile or request.asks_about_user
    statements = find_profile_statements(corpus, request, profile, is_whole=is_whole) if profile else []
    standing = [each for each in statements if each.is_always]
    lasting = find_lasting_sentences(corpus, profile, standing) if is_own_profile else []

    messages = list(dict.fromkeys(each.sentence.message for each in candidates if each.is_relevant))
    corpus.load_neighbours([message.item.dense for message in messages])
    remarks = "".join(f"\n({remark})" for remark in request.remarks)
    max_bytes = request.max_tokens * BYTES_PER_TOKEN
    remarks = remarks if 2 * len(remarks.encode()) <= max_bytes else ""
    draft = Draft(corpus, profile, messages, DoubtedStatements(corpus, messages))
    later = LaterStatements(corpus, request.topics, ranking.dense_ids)
    selection = Selection(corpus, request, later, draft, max_bytes - len(remarks.encode()))

    def add(line: ProfileStatement | Sentence, share: float) -> bool:
        if isinstance(line, Sentence):
            return selection.add_sentence(line, Cause(Reason.ALWAYS), share)
        return selection.add_statement(line, share)

    always = _sort_by_relevance([*standing, *lasting], candidates)
    others = [each for each in statements if not each.is_always]
    left = [line for line in always if not add(line, _STANDING_SHARE if draft.size else 1)]
    left += [
        line for line in others if not (is_whole or line.sentence.terms <= line.terms) or not add(line, _PROFILE_SHARE)
    ]
    for decision in find_decisions(corpus, profile) if request.is_overview else ():
        selection.add_sentence(decision, Cause(Reason.MATCH))
    selection.add_candidates(candidates)
    for line in left:
        if isinstance(line, Sentence) or line.sentence not in draft.sentences:
            add(line, 1)
    return _describe(draft, selection, candidates, remarks)


def _sort_by_relevance(
    lines: Sequence[ProfileStatement | Sentence], candidates: Sequence[Candidate]
) -> list[ProfileStatement | Sentence]:
    ranks = {each.sentence: rank for rank, each in enumerate(candidates) if each.is_relevant}
    return sorted(
        lines, key=lambda line: ranks.get(line if isinstance(line, Sentence) else line.sentence, len(candidates))
    )


def _describe(draft: Draft, selection: Selection, candidates: Sequence[Candidate], remarks: str) -> WrittenContext:
    profile_lines = [
        Line(f"P{number}", each.line.fact, each.text, Cause(Reason.ALWAYS if each.is_always else Reason.MATCH))
        for number, each in enumerate(draft.statements, 1)
    ]
    signals = {each.sentence: each.signals for each in candidates}
    lines = [
        Line(str(number), message.item, statement.text, Cause(Reason.MATCH))
        for number, (message, statement) in enumerate(draft.restated.items(), 1)
    ]
    noted_items = []
    for number, (message, entry) in enumerate(draft.entries.items(), len(lines) + 1):
        sentences = [each for each in draft.sentences if each.message is message]
        shares = {
            name: SENTENCE_WEIGHTS[name] * value for name, value in signals.get(sentences[0], {}).items() if value
        }
        body = f"{entry.heading}: {entry.body}" if message.is_section else entry.body  # Adapters show lines alone.
        lines.append(Line(str(number), message.item, body, draft.sentences[sentences[0]], shares))
        noted_items += [note.item for note in draft.find_notes(sentences) if note.item is not message.item]
    omissions = {
        message.item.dense: selection.omissions.get(message, Omission.NO_SPACE)
        for message in (each.sentence.message for each in candidates)
        if message not in draft.entries and message not in draft.restated
    }
    text = (draft.text + remarks).lstrip("\n")
    return WrittenContext(text, draft.profile, draft.profile_text, profile_lines, lines, noted_items, omissions)

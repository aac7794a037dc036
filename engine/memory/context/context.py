"""Write the context for a request: the user's own words, found and dated, for the agent's model to judge.

hits of the search
  → candidates   sentences and sections with their scores            candidates, passages, documents/
  → required     what every prompt gets, and what is a guess         required, pinned_lines, pin_priorities
  → offers       from each source, in short and long forms           sources
                   matches, as sentences, passages or messages       quotations, memory_need, omissions
                   sentences, sections or pages of documents         documents/selection
                   lists, sums and threads from tracked items        state/
                   typed nodes, and calls of tools                   records/, calls/
                   the profile, and a language model's facts         portrait, noted_items, session_start
  → packer       those that gain most for each token                 packer
  → units        what they need, and what was said later             selection, surroundings, later_statements
  → text         numbered lines under their days                     draft, text, relative_dates
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from engine.database.projections.columns.version_columns import Mask
from engine.database.read.read_view import ReadView
from engine.database.search.ranking import Ranking
from engine.database.search.weights import SECTION_WEIGHTS, SENTENCE_WEIGHTS
from engine.memory.context.always_omissions import AlwaysOmission
from engine.memory.context.corpus import Corpus
from engine.memory.context.documents.search import SectionSearch
from engine.memory.context.draft import MATCH, Cause, Reason
from engine.memory.context.messages import name_labels
from engine.memory.context.omissions import Omission
from engine.memory.context.request import Request
from engine.memory.context.sources import Sources
from engine.memory.context.state_lines import StateLine
from engine.memory.context.text import NOT_THE_USERS
from engine.memory.context.tokens import BYTES_PER_TOKEN, measure_size
from engine.memory.profiles.profile import Profile
from engine.model.state import ItemState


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
    always_omissions: Sequence[AlwaysOmission]
    lacks_nodes: bool
    sources: Sources
    """What its steps have chosen and left out."""

    @property
    def all_lines(self) -> list[Line]:
        return [*self.profile_lines, *self.state_lines, *self.lines]


def write_context(
    view: ReadView,
    request: Request,
    keep: Mask,
    ranking: Ranking,
    sections: SectionSearch,
    profile: Profile | None,
    *,
    is_own_profile: bool,
) -> WrittenContext:
    """Return the context from the items of the mask `keep`, of which `ranking` has all candidates but the `sections`.
    `is_own_profile`: the principal wants its own, even if there is none yet. That of another entity is shown whole."""
    corpus, max_bytes = Corpus(view, keep, ranking.passage_query, request.zone), request.max_tokens * BYTES_PER_TOKEN
    remarks = "".join(f"\n({remark})" for remark in request.remarks)
    remarks = remarks if 2 * measure_size(remarks) <= max_bytes else ""
    budget = max_bytes - measure_size(remarks)
    sources = Sources(corpus, request, ranking, sections, profile, budget, is_own_profile=is_own_profile)
    always_omissions = sources.fill_budget()
    return _describe(sources, remarks, sections.rejected, always_omissions)


def number_state_lines(lines: Sequence[StateLine]) -> list[Line]:
    """A call can't be read without its heading, which has its day."""
    numbered = []
    for number, line in enumerate(lines, 1):
        heading = f"{line.title}: {line.heading}" if line.title else ""
        numbered.append(Line(f"S{number}", line.items[0], line.text, _find_cause(line), computed=line, heading=heading))
    return numbered


def _find_cause(line: StateLine) -> Cause:
    if line.is_always:
        return Cause(Reason.ALWAYS)
    return Cause(Reason.NEEDED, line.origin) if line.origin else MATCH


def _describe(
    sources: Sources, remarks: str, rejected: Sequence[int], always_omissions: Sequence[AlwaysOmission]
) -> WrittenContext:
    draft, selection, candidates = sources.draft, sources.selection, sources.candidates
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
    state_lines = number_state_lines(draft.state)
    signals = {each.sentence: each.signals for each in candidates}
    lines = [
        Line(str(number), message.item, statement.text, Cause(Reason.MATCH), labels=name_labels([statement.sentence]))
        for number, (message, statement) in enumerate(draft.restated.items(), 1)
    ]
    noted_items = sources.calls.quoted_questions if sources.calls else []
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
        for note in draft.find_notes(sentences):
            noted_items += [item for item in (note.item, *note.nodes) if item is not message.item]
    omissions = {
        message.item.dense: selection.omissions.get(message, Omission.NO_SPACE)
        for message in (each.sentence.message for each in candidates)
        if message not in draft.entries and message not in draft.restated
    }
    omissions |= {copy.dense: Omission.REPEATED for copies in sources.corpus.copies.values() for copy in copies}
    omissions |= dict.fromkeys(rejected, Omission.IRRELEVANT)
    omissions |= dict.fromkeys(sources.documents.list_unquoted() if sources.documents else (), Omission.NO_SPACE)
    text = (draft.text + remarks).lstrip("\n")
    quotes_match = any(each.is_relevant and each.is_close and each.sentence in draft.sentences for each in candidates)
    return WrittenContext(
        text, draft.profile, draft.profile_text, profile_lines, draft.state_text, state_lines, lines, noted_items,
        omissions, quotes_match, always_omissions, sources.lacks_nodes, sources,
    )  # fmt: skip

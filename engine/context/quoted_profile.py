"""Complete a user's profile with their own words: much of what describes a person becomes no fact."""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import islice

from engine.context import circumstances
from engine.context.corpus import Corpus
from engine.context.history import Histories, History, LabelQuery
from engine.context.messages import Sentence
from engine.context.omissions import is_turn_between_people
from engine.context.profile_filter import describes_user
from engine.context.standing import STANDING, ProfileStatement, find_profile_statements, find_standing_lines
from engine.context.tastes import SUBJECTS, Taste, find_tastes
from engine.context.tracked_changes import TrackedChanges
from engine.profiles.profile import Profile, Quotation
from engine.profiles.sections import Section
from engine.read.read_view import ReadView
from engine.search.passages import NO_PASSAGE_QUERY
from engine.text.labels.labels import Act

_OTHER_STATEMENTS = 4
_TOPIC_SECTIONS = {"work": Section.ABOUT, "home": Section.ABOUT, "household": Section.PEOPLE}


@dataclass(frozen=True, slots=True)
class _Finding:
    section: Section | None
    subject: str
    sentence: Sentence


def add_quotations(view: ReadView, profile: Profile) -> Profile:
    """Return the principal's own profile with quotations, and without the facts that don't describe them. The
    view needs the texts and the vectors."""
    corpus = Corpus(view, view.scope.visible_of_kinds("Memory"), NO_PASSAGE_QUERY)
    labels: list[LabelQuery] = [*STANDING, *circumstances.LABELS, Act.TASTE, (Act.TASTE, Act.CHANGE)]
    history = Histories(corpus, labels).read(view.scope.principal.id)
    tastes = find_tastes(history, profile)
    statements = find_profile_statements(corpus, None, profile)
    changes = TrackedChanges(corpus)
    statements = [each for each in statements if describes_user(each, tastes, changes)]
    standing = find_standing_lines(history, profile, [each for each in statements if each.is_always])
    # An instruction that a later one has replaced stays only with a mark.
    statements = [each for each in statements if not each.is_always or each in standing or each.line.doubts]
    quotations, sentences = [], set[Sentence]()
    for finding in _find_sentences(history, profile, standing, tastes):
        sentence, message = finding.sentence, finding.sentence.message
        if all(sentence.text != each.text for each in sentences) and not _is_told(
            finding, [each for each in statements if each.sentence is sentence]
        ):
            sentences.add(sentence)
            quotations.append(Quotation(finding.section, finding.subject, sentence.text, message.item))
    told = sentences | {each.sentence for each in statements}
    others = (each for each in circumstances.find_other_statements(history, profile) if each not in told)
    others = (each for each in others if not any(changes.find_items(each)))  # A tracked goal may have ended since.
    quotations += (
        Quotation(Section.ABOUT, "other", it.text, it.message.item) for it in islice(others, _OTHER_STATEMENTS)
    )
    return replace(profile, lines=[each.line for each in statements], quotations=quotations)


def _find_sentences(
    history: History, profile: Profile, standing: Sequence[ProfileStatement | Sentence], tastes: Sequence[Taste]
) -> Iterator[_Finding]:
    quoted = (line for line in standing if isinstance(line, Sentence))
    for sentence in sorted(quoted, key=lambda each: each.message.order, reverse=True):
        is_instruction = sentence.annotation[Act.INSTRUCTION] > sentence.annotation[Act.HEALTH]
        if not is_instruction:
            yield _Finding(Section.CONSTRAINTS, "health", sentence)
        elif not is_turn_between_people(history.corpus, sentence.message):
            yield _Finding(Section.INSTRUCTIONS, "answers", sentence)
    for topic, sentence in circumstances.find_circumstances(history, profile):
        yield _Finding(_TOPIC_SECTIONS[topic.name], topic.name, sentence)
    counts, max_count = Counter[tuple[bool, object]](), history.corpus.view.limits.profile_section_lines
    order = {subject: number for number, subject in enumerate((*SUBJECTS, None))}
    for taste in sorted((each for each in tastes if not each.is_outdated), key=lambda each: order[each.subject]):
        counts[taste.is_present, taste.subject] += 1
        if counts[taste.is_present, taste.subject] <= max_count:
            subject = taste.subject.name.lower() if taste.subject else "other"
            yield _Finding(Section.PREFERENCES if taste.is_present else None, subject, taste.sentence)


def _is_told(finding: _Finding, statements: Sequence[ProfileStatement]) -> bool:
    """Return whether the facts of a sentence make it needless. One that describes a person often says more than they
    do, such as the town beside the job."""
    if finding.section is Section.PREFERENCES:
        return any(each.line.section is Section.PREFERENCES for each in statements)
    terms = finding.sentence.terms
    return 5 * len(terms & {term for each in statements for term in each.terms}) >= 4 * len(terms)

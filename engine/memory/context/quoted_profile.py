"""Complete a user's profile with their statements: much of what describes a person becomes no fact."""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from engine.database.read.read_view import ReadView
from engine.database.search.passages import NO_PASSAGE_QUERY
from engine.memory.context.changes import Changes
from engine.memory.context.corpus import Corpus
from engine.memory.context.messages import Sentence, find_terms
from engine.memory.context.pinned_lines import PinnedLine, explain_line, find_pinned_lines
from engine.memory.context.profile_facts import ProfileStatement, find_profile_statements
from engine.memory.context.statements.own_statements import OwnStatement, OwnStatements
from engine.memory.context.statements.reading import CIRCUMSTANCES
from engine.memory.context.statements.statement import KINDS, OTHER_TOPIC
from engine.memory.context.statements.tastes import SUBJECTS, read_things
from engine.memory.profiles.profile import Profile, Quotation
from engine.memory.profiles.sections import Section
from engine.text.assertions import is_refuted, is_sure
from engine.text.labels.labels import LASTING, TASKS, Act, Ask
from memql.catalog.kinds import FINISHED_STATUSES, MODEL_LABELS
from memql.catalog.predicates import PREDICATES

_MIN_LASTING, _MIN_READ_LASTING, _MIN_PASSING = 0.1, 0.2, 0.3
_REPEATED_SHARE = 0.8
"""The share of a statement's words that another line must have to say the same."""
_SECTIONS = {
    Act.HEALTH: Section.CONSTRAINTS, Act.INSTRUCTION: Section.INSTRUCTIONS, Act.TASTE: Section.PREFERENCES,
    Act.ABOUT: Section.ABOUT, Act.GOAL: Section.PLANS, Act.DECISION: Section.PLANS,
}  # fmt: skip
_ASSERTED_ACTS = {
    Section.ABOUT: (Act.ABOUT,),
    Section.CONSTRAINTS: (Act.HEALTH, Act.TASTE),
    Section.PREFERENCES: (Act.TASTE,),
    Section.PEOPLE: (Act.ABOUT,),
    Section.CONNECTIONS: (Act.ABOUT,),
    Section.PLANS: (Act.GOAL, Act.DECISION),
}
"""What the sentence of a fact must surely do, for the fact to be in a section."""
_TOPIC_ORDER = {topic: rank for rank, topic in enumerate([*CIRCUMSTANCES, *(it.name.lower() for it in SUBJECTS)])}


def add_quotations(view: ReadView, profile: Profile) -> Profile:
    """Return the principal's own profile with quotations, and without the facts that don't describe them. The
    view needs the texts and the vectors."""
    corpus = Corpus(view, view.scope.visible_of_kinds("Memory"), NO_PASSAGE_QUERY)
    own, changes = OwnStatements(corpus, profile), Changes(corpus)
    facts, statements = find_profile_statements(corpus, None, profile), own.read(KINDS)
    changes.load([each.sentence.message for each in facts] + [each.sentence.message for each in statements])
    pinned = find_pinned_lines(own, facts, {})
    pinned_roots = {each.item.root for each in pinned}
    # An instruction that a later one has replaced stays only with a mark.
    facts = [each for each in facts if not each.is_always or each.line.fact.root in pinned_roots or each.line.doubts]
    facts = select_describing(own, facts, statements, changes)
    statements = [each for each in statements if not each.is_pinned or each.item.root in pinned_roots]
    passages = {line.item.root: _quote_passage(line) for line in pinned}
    quotations = [
        _create_quotation(each, passages.get(each.item.root, ""))
        for each in select_distinct(view, statements, facts, changes)
    ]
    quoted = {each.item.root for each in quotations}
    quotations += (
        Quotation(Section.ABOUT, OTHER_TOPIC, " ".join(each.text for each in line.sentences), line.item, line.item)
        for line in pinned
        if line.item.kind == "Memory" and line.is_chosen and line.item.root not in quoted
    )
    quotations.sort(key=lambda each: _TOPIC_ORDER.get(each.subject, len(_TOPIC_ORDER)))
    return replace(profile, lines=[each.line for each in facts], quotations=quotations)


def _create_quotation(statement: OwnStatement, passage: str) -> Quotation:
    memory = statement.sentence.message.item
    return Quotation(_find_section(statement), statement.topic, statement.text, memory, statement.item, passage)


def _quote_passage(line: PinnedLine) -> str:
    """Return a rule with the sentences that say what it is about; nothing if it needs none."""
    sentences = [] if line.fact else sorted(explain_line(line), key=lambda each: each.number)
    return " ".join(each.text for each in sentences) if len(sentences) > len(line.sentences) else ""


def _find_section(statement: OwnStatement) -> Section | None:
    if statement.is_given_up:
        return None
    return Section.PEOPLE if statement.topic == "household" else _SECTIONS[statement.kind]


def select_distinct(
    view: ReadView, statements: Iterable[OwnStatement], facts: Sequence[ProfileStatement], changes: Changes
) -> Iterator[OwnStatement]:
    """Yield the first statements on each topic that say more than another line."""
    counts, shown = Counter[tuple[Section | None, str]](), [each.terms for each in facts]
    liked = {each.sentence for each in facts if each.line.section is Section.PREFERENCES}
    for each in statements:
        place, terms = (_find_section(each), each.topic), find_terms(each.text)
        is_essential = each.kind in (Act.HEALTH, Act.INSTRUCTION)
        limit = view.limits.profile_essential_lines if is_essential else view.limits.profile_section_lines
        is_repeat = not is_essential and any(len(terms & it) >= _REPEATED_SHARE * len(terms) for it in shown)
        is_repeat |= each.kind is Act.TASTE and each.sentence in liked
        goals = changes.find_items(each.sentence) if each.kind is Act.GOAL else ()
        has_changed = any(later or goal.properties.get("status") in FINISHED_STATUSES for goal, later in goals)
        is_needless = is_repeat or has_changed or counts[place] >= limit
        if each.is_pinned or each.is_corrected or (not is_needless and is_sure(each.sentence, each.kind)):
            counts[place] += 1
            shown.append(terms)
            yield each


def select_describing(
    own: OwnStatements, facts: Sequence[ProfileStatement], statements: Sequence[OwnStatement], changes: Changes
) -> list[ProfileStatement]:
    """Leave out the facts that are true to their sentence, but say nothing about the user today, or only half of what
    its statement does. One that a person has written or corrected always stays."""
    replaced = own.find_replaced(each.sentence for each in facts)
    by_sentence = {each.sentence: each for each in statements}

    def is_needless(fact: ProfileStatement) -> bool:
        sentence, statement = fact.sentence, by_sentence.get(fact.sentence)
        if MODEL_LABELS in fact.line.fact.properties:
            return False
        if statement and statement.kind is Act.TASTE:
            return fact.line.section is not Section.PLANS and bool(read_things(sentence).given_up)
        is_quoted = statement is not None and find_terms(str(fact.line.fact.properties.get("object"))) & find_terms(
            statement.text
        )
        return bool(is_quoted) or sentence in replaced

    return [
        each
        for each in facts
        if each.is_always or each.line.has_own_words or each.sentence.message.item is each.line.fact
        or ((each.line.is_essential or not is_needless(each)) and _is_lasting(each, changes))
    ]  # fmt: skip


def _is_lasting(fact: ProfileStatement, changes: Changes) -> bool:
    line, sentence = fact.line, fact.sentence
    if MODEL_LABELS in line.fact.properties:
        return True

    is_certain = line.is_essential and line.fact.properties.get("predicate") in PREDICATES
    asserted_acts = () if is_certain else _ASSERTED_ACTS.get(line.section, ())
    if asserted_acts and not any(is_sure(sentence, act) and not is_refuted(sentence, act) for act in asserted_acts):
        return False

    if line.section in (Section.RECENT, Section.PLANS):
        items = (item for item, _ in changes.find_items(sentence))
        is_elsewhere = any(item.kind == "Insight" or item.properties.get("status") == "abandoned" for item in items)
        # Most of what people want or have done belongs to the work that they ask for.
        acts = (Act.EVENT, Act.DONE, Act.CHANGE, Act.ABOUT) if line.section is Section.RECENT else (*LASTING, *TASKS)
        is_life = "happened_from" in line.fact.properties or _find_agreement(sentence, acts) >= _MIN_PASSING
        return not (is_elsewhere or Ask.DRAFT in sentence.labels) and (is_life or not sentence.message.annotation)
    minimum = _MIN_READ_LASTING if sentence.message.annotation else _MIN_LASTING
    is_passing = _find_agreement(sentence, (*LASTING, Act.INSTRUCTION)) < minimum
    return not (line.section is Section.ABOUT and is_passing and not is_certain)


def _find_agreement(sentence: Sentence, acts: Sequence[Act]) -> float:
    """Return the probability of the likeliest act, as the mean of the reader's and the linear classifier's."""
    return max(sentence.annotation[act] + sentence.labels[act] for act in acts) / 2

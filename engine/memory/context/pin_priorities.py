"""Decide which pinned lines a context must have, and which are only guesses.

A classifier that errs once in a thousand sentences has pinned many wrong ones after some years. So only what is sure
may take the room of the matches.
"""

from collections.abc import Sequence
from enum import Enum, auto

from engine.memory.context.candidates import Candidate
from engine.memory.context.conditions import MAY_BE_VITAL, SURELY_VITAL
from engine.memory.context.corpus import Corpus
from engine.memory.context.messages import Sentence
from engine.memory.context.passages import Passages
from engine.memory.context.pinned_lines import PinnedLine
from engine.memory.context.request import Request
from engine.memory.context.statements.instructions import is_plain_style, read_styles
from engine.text.labels.labels import Act, Ask

_RETOLD_TERMS = 6
"""Two short sentences may differ only in their allergen, so they never count as the same."""
_MAX_PLAIN_CHARACTERS = 140
"""A passage up to this length says one thing. In a longer one, a rule or a complaint may concern its matter alone."""
_SURE_HEALTH = 0.97


class Priority(Enum):
    REQUIRED = auto()
    """What a person has pinned, a program's instructions, the style of all answers, the user's name, and stated
    allergies and medicines."""
    APPLICABLE = auto()
    """What may be an allergy or a medicine, and what has the request's subject."""
    GUESSED = auto()
    """Other lines that make sense in any prompt."""
    DOUBTFUL = auto()
    """A sentence from the middle of another matter, or one that may not be about health at all. A context has all of
    these, if they are few, or none."""


def rank_lines(
    corpus: Corpus, lines: Sequence[PinnedLine], request: Request, candidates: Sequence[Candidate]
) -> dict[PinnedLine, Priority]:
    """Return those that a context may have, with their priorities. Lines about health count apart: the server pins
    them whatever the limit, and neither they nor a person's pins may push the others out."""
    limit = corpus.view.limits.pinned_lines
    health = sorted((line for line in lines if line.condition.vital), key=lambda line: -line.condition.vital)
    others = [line for line in lines if not line.condition.vital]
    lines = [*health[:limit], *others[:limit]]

    priorities = {line: _find_priority(line, lines[:number], request) for number, line in enumerate(lines)}
    ranks = {each.sentence: rank for rank, each in enumerate(candidates) if each.is_relevant}

    def find_rank(line: PinnedLine) -> tuple[int, bool]:
        is_vital = priorities[line] is Priority.REQUIRED and line.condition.vital
        return -1 if is_vital else ranks.get(line.sentences[0], len(candidates)), not line.is_instruction

    return {line: priorities[line] for line in sorted(lines, key=find_rank)}


def _find_priority(line: PinnedLine, before: Sequence[PinnedLine], request: Request) -> Priority:
    sentence = line.sentences[0]
    is_about_user = request.is_overview or request.asks_about_user
    is_wanted_rule = line.is_instruction and (is_about_user or sentence.message.is_note or is_plain_style(sentence))
    is_name = line.item.properties.get("predicate") == "named"
    if line.is_chosen or is_wanted_rule or is_name or _is_vital(line, before):
        return Priority.REQUIRED
    if is_about_user:
        return Priority.APPLICABLE

    # A diet matters for "What should I cook?", which has none of its words.
    shares_subject = sentence.labels.shares_subject(request.labels)
    if not _stands_alone(line):
        # An order about its matter gets it as a match.
        return Priority.GUESSED if shares_subject and Ask.ADVICE in request.labels else Priority.DOUBTFUL
    if shares_subject or line.condition.vital >= MAY_BE_VITAL:
        return Priority.APPLICABLE
    return Priority.GUESSED if line.fact or line.is_instruction or _is_sure_health(sentence) else Priority.DOUBTFUL


def _is_vital(line: PinnedLine, before: Sequence[PinnedLine]) -> bool:
    """A quotation takes more room than a fact, and people tell of one medicine in several messages."""
    if line.fact:
        return line.condition.vital >= MAY_BE_VITAL
    quoted = (each.sentences[0] for each in before if not each.fact)
    return line.condition.vital >= SURELY_VITAL and not any(_shares_wording(line.sentences[0], each) for each in quoted)


def _shares_wording(one: Sentence, other: Sentence) -> bool:
    return len(one.terms & other.terms) >= max(_RETOLD_TERMS, min(len(one.terms), len(other.terms)) / 2)


def _stands_alone(line: PinnedLine) -> bool:
    sentence = line.sentences[0]
    passage = Passages().find(sentence)
    if line.fact or len(passage.sentences) == 1 or passage.length <= _MAX_PLAIN_CHARACTERS:
        return True
    return bool(read_styles(sentence)) if line.is_instruction else _is_sure_health(sentence)


def _is_sure_health(sentence: Sentence) -> bool:
    return sentence.annotation[Act.HEALTH] >= _SURE_HEALTH

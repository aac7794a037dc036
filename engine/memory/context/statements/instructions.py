"""Which instructions last, and which ask for opposite styles."""

from engine.database.search.weights import SELECTION_WEIGHTS
from engine.memory.context.messages import Sentence
from engine.memory.context.statements.statement import Statement
from engine.text.annotation import Duration
from engine.text.labels.labels import Act, Style, Subject

_SURELY_LASTING = 0.95
_FURTHER_STYLE = 0.4
"""The share of its likeliest style's probability that a further one needs."""
_MAX_STYLE_TERMS = 4
"""With more words of meaning, an instruction asks for more than a style."""
_OPPOSITES = (
    (Style.SHORT, Style.LONG), (Style.FORMAL, Style.CASUAL), (Style.LISTS, Style.PROSE), (Style.EMOJI, Style.PLAIN),
    (Style.METRIC, Style.IMPERIAL), (Style.LANGUAGE, Style.LANGUAGE), (Style.ADDRESS, Style.ADDRESS),
)  # fmt: skip
_OPPOSITE = {**dict(_OPPOSITES), **{other: one for one, other in _OPPOSITES}}


def create_instruction(sentence: Sentence) -> Statement:
    return Statement(sentence, Act.INSTRUCTION, "answers", list(sentence.labels.select(Subject)))


def is_clear(sentence: Sentence) -> bool:
    """Return whether a sentence is an instruction, if only for its conversation."""
    return sentence.annotation[Act.INSTRUCTION] >= SELECTION_WEIGHTS["standing instruction"]


def is_lasting(sentence: Sentence) -> bool:
    """Return whether a sentence is an instruction that is meant to last. The reader and the linear classifier err on
    different sentences, so they must agree unless the reader is sure."""
    is_confirmed = Act.INSTRUCTION in sentence.labels or sentence.annotation[Duration.LASTING] >= _SURELY_LASTING
    return is_clear(sentence) and sentence.annotation.is_lasting_instruction and is_confirmed


def is_plain_style(instruction: Sentence) -> bool:
    """Return whether an instruction asks for a style, and for nothing else."""
    return len(instruction.terms) <= _MAX_STYLE_TERMS and bool(read_styles(instruction))


def ask_the_same(one: Sentence, other: Sentence) -> bool:
    if one.terms and other.terms and (one.terms <= other.terms or other.terms <= one.terms):
        return True
    styles = read_styles(one) if is_plain_style(one) else set()
    styles -= {Style.LANGUAGE, Style.ADDRESS}  # Only the words say which language it is.
    return bool(styles) and styles == read_styles(other)


def asks_the_opposite(later: Sentence, earlier: Sentence) -> bool:
    """Return whether an instruction asks for the opposite of each style of another."""
    styles = read_styles(earlier)
    return bool(styles) and styles <= {_OPPOSITE[style] for style in read_styles(later)}


def read_styles(instruction: Sentence) -> set[Style]:
    """Return the styles that an instruction asks for. One that names both opposites wants the likelier."""
    labels = instruction.labels
    minimum = max(SELECTION_WEIGHTS["style"], _FURTHER_STYLE * labels.find_max(Style))
    return {style for style in Style if labels[style] >= max(minimum, labels[_OPPOSITE[style]])}

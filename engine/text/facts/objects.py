"""Read the object of a clause: a name, a thing, or an action."""

from collections.abc import Iterator, Sequence
from itertools import takewhile

from engine.text.english import read_words
from engine.text.english.grammar import NEXT_OBJECT
from engine.text.english.predicates import ObjectKind
from engine.text.english.times import IRREGULAR_PASTS, PAST_PARTICIPLES
from engine.text.facts.clauses import Word
from engine.text.facts.fact import Mention, quote_words
from engine.text.facts.vocabulary import STREETS, is_employer, is_job, is_place, is_possession, is_trait

MAX_WORDS = 12
"""Words of an object. A longer one is rather a story than a value."""

POSSESSIVES = read_words("words.objects.possessives")
_DETERMINERS = read_words("words.objects.determiners")
_SUBJECTS = read_words("words.objects.subjects")
_REFERENCES = read_words("words.objects.references")
_PRONOUNS = _SUBJECTS | _REFERENCES | read_words("words.objects.pronouns")
_CLAUSE_WORDS = read_words("words.objects.clause_words")
_PREDICATES_AFTER_AND = read_words("words.objects.predicates_after_and")
_PREPOSITIONS = read_words("words.objects.prepositions")
_TRAILING = read_words("words.objects.trailing")
_ADVERBIALS = frozenset([("one", "day"), ("any", "more"), ("any", "longer")])
_EMPTY_HEADS = read_words("words.objects.empty_heads")
_PLACES = read_words("words.objects.places")


def read_object(text: str, words: Sequence[Word], kind: ObjectKind, *, is_infinitive: bool = False) -> Mention | None:
    """Return the object that the words begin with, or None if there is none of that kind. The words end before the next
    clause. `is_infinitive`: they come after "to", so that only a verb can be an action."""
    if words and words[0].lower == "to" and kind in ("thing", "action"):
        words, is_infinitive = words[1:], True
    if kind == "own":
        return _read_own_possession(text, words)
    start = 0
    while start < len(words) and (words[start].is_adverb if is_infinitive else words[start].lower in _DETERMINERS):
        start += 1
    if start == len(words) or words[start].lower in _PRONOUNS | _PREPOSITIONS:
        return None
    if is_infinitive and not _is_verb(words[start]):
        return None
    end = _find_end(text, words, start, kind)
    rest = {word.lower for word in words[end : end + 2]}
    is_action = is_infinitive or words[start].lower.endswith("ing")
    if (end < len(words) and words[end].lower in _SUBJECTS) or (is_action and rest & _REFERENCES - {"one"}):
        return None  # "The progress you made", "getting lost in those worlds"
    while end > start and (words[end - 1].lower in _TRAILING or words[end - 1].text in "'’&#+"):
        end -= 1
    phrase = words[start:end]
    if not 0 < len(phrase) <= MAX_WORDS or any(word.lower in _REFERENCES for word in phrase):
        return None
    if kind == "possession" and _tells_action(words[: start + len(phrase)], words[start + len(phrase) :]):
        return None
    return quote_words(text, phrase) if is_infinitive or _is_of_kind(phrase, kind) else None


def split_object(text: str, mention: Mention) -> Iterator[Mention]:
    """Iterate over the parts of "boat and a dog". Without an article, "macaroni and cheese" would be two things."""
    start = mention.start
    for match in NEXT_OBJECT.finditer(text, mention.start, mention.end):
        yield Mention(text[start : match.start()], start, match.start())
        start = match.end()
    yield Mention(text[start : mention.end], start, mention.end)


def _read_own_possession(text: str, words: Sequence[Word]) -> Mention | None:
    """Return a possession after an article or "my": "our boat". Who "sold cars" didn't sell a certain one."""
    if not words or words[0].lower not in POSSESSIVES | _DETERMINERS:
        return None
    possession = read_object(text, words[1:], "possession")
    if possession and words[0].lower in POSSESSIVES:
        return Mention(text[words[0].start : possession.end], words[0].start, possession.end)
    return possession


def _tells_action(words: Sequence[Word], following: Sequence[Word]) -> bool:
    """Return whether the words after "have" tell what somebody does, instead of a possession: "have washed the car",
    "have a car to wash"."""
    if len(following) > 1 and following[0].lower == "to" and _is_verb(following[1]):
        return True
    first, second = words[0].lower, words[1].lower if len(words) > 1 else ""
    return first in PAST_PARTICIPLES or _is_past(first) or second in POSSESSIVES | _DETERMINERS


def _is_verb(word: Word) -> bool:
    """Return whether a word after "to" is a verb: "going to buy", but not "going to Rome" or "going to bed"."""
    return word.is_word and not word.is_capitalized and word.lower not in _PLACES | _DETERMINERS | {"my", "be", "need"}


def _find_end(text: str, words: Sequence[Word], start: int, kind: ObjectKind) -> int:
    """Return the index after the last word that may belong to the object."""
    for index in range(start, len(words)):
        word, following = words[index], words[index + 1].lower if index + 1 < len(words) else ""
        if index > start and any(map(str.isalnum, text[words[index - 1].end : word.start])):
            return index  # A time has been left out.
        if not word.is_word and word.text[0] not in "\"“`'’&$€£%#+":
            return index
        if word.lower in _CLAUSE_WORDS | _SUBJECTS or following == "n't" or (word.lower, following) in _ADVERBIALS:
            return index
        if word.lower in ("and", "or") and following in _PRONOUNS | _PREDICATES_AFTER_AND:
            return index
        if word.lower in _PREPOSITIONS and following in _PRONOUNS:
            return index
        is_preposition = word.lower in _PREPOSITIONS - {"of"}
        if index > start and is_preposition and _ends_before_preposition(kind, words[start:index]):
            return index
        if word.lower == "and" and following and (_is_past(following) or _is_single(kind, words[index + 1])):
            return index  # "Settings and clicked Reset", "Potsdam and commute"
        if index > start and word.lower in ("called", "named"):
            return index
    return len(words)


def _ends_before_preposition(kind: ObjectKind, words: Sequence[Word]) -> bool:
    """Return whether a preposition after these words begins a circumstance: "Siemens in Munich"."""
    return kind not in ("thing", "action", "employer") or (
        kind == "employer" and any(word.is_capitalized for word in words)
    )


def _is_single(kind: ObjectKind, word: Word) -> bool:
    """Return whether a word after "and" can't belong to a name of that kind."""
    return kind in ("place", "person", "street", "employer") and not word.is_capitalized


def _is_past(word: str) -> bool:
    return word in IRREGULAR_PASTS or (word.endswith("ed") and len(word) > 4)


def _is_of_kind(phrase: Sequence[Word], kind: ObjectKind) -> bool:
    core = [phrase[0], *takewhile(lambda word: word.lower not in _PREPOSITIONS, phrase[1:])]
    head = core[-1].lower
    match kind:
        case "name" | "place" | "person" | "language" | "street" | "employer":
            if phrase[-1].lower in ("early", "late"):  # "I left Acme early."
                return False
            text = " ".join(word.text for word in phrase)
            if kind == "employer":  # "Siemens" or "hospital in Leeds", but not "home on Fridays"
                return any(word.is_capitalized for word in core) or is_employer(text.lower(), head)
            is_name = any(word.is_capitalized or word.text[0].isdigit() or word.text[0] in '"“' for word in phrase)
            return is_name and (kind == "name" or (head in STREETS if kind == "street" else is_place(text)))
        case "job":
            return is_job(" ".join(word.lower for word in phrase), head)
        case "trait":
            return is_trait(" ".join(word.lower for word in phrase), head)
        case "possession":
            return is_possession(head)
        case "action" if any(word.lower == "to" for word in phrase):
            return False  # "I want the children to sleep" isn't about the speaker.
    return head not in _EMPTY_HEADS

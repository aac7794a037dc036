"""Find the predicate of the catalog that a parsed clause expresses, by the phrases that the rules use too."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import groupby

from engine.text.english import read_words
from engine.text.english.predicates import ANY_NAME, PHRASES_BY_VERB, PredicatePhrases
from engine.text.facts.scope import DROPPED_ADVERBS, KEPT_ADVERBS, LIMITING_ADVERBS
from engine.text.facts.vocabulary import STREETS, is_employer, is_job, is_place, is_possession, is_trait
from engine.text.parse_tree import Sentence, Token, join_tokens
from engine.text.parsing.clauses import Clause
from engine.text.parsing.referents import Referents

_ADVERBS = (DROPPED_ADVERBS | KEPT_ADVERBS | {"back", "over", "remotely"}) - LIMITING_ADVERBS
_NONE = read_words("words.catalog_phrases.none")
_PAIRS = read_words("words.catalog_phrases.pairs")
_ORDINARY_PLACES = read_words("words.catalog_phrases.ordinary_places")
_CIRCUMSTANCES = ("prep", "agent", "npadvmod", "advcl")


@dataclass(frozen=True, slots=True)
class PhraseMatch:
    """A phrase of the catalog in a clause. `object` is the head of what follows it, and `first` the position at which
    that begins."""

    row: PredicatePhrases
    object: Token | None
    first: int


def match_phrases(
    sentence: Sentence, clause: Clause, complements: Sequence[Token], referents: Referents
) -> list[PhraseMatch]:
    """Return the rows of the longest phrase that fits a clause and its object. `complements` follow the verb."""
    verb, words = clause.verb.lemma, [*complements]
    if clause.is_passive or (clause.aspect == "ability" and clause.is_negated and verb in ("stand", "bear")):
        helper = next(token for token in reversed(clause.middle) if token.is_verb)
        verb, words = "can't" if clause.aspect == "ability" else helper.lemma, [clause.verb, *words]
    elif clause.aspect == "wish":
        verb = "want"
    elif clause.verb.lower == "got" and clause.aspect == "present":
        verb = "have"
    for pattern, rows in PHRASES_BY_VERB.get(verb, {}).items():
        count = _match_words(words, pattern, referents)
        if count is None:
            continue
        rest = words[count:]
        head = _find_head(sentence, rest) if rest else None
        first = rest[0].index if rest else 0
        if head and not head.is_verb and any(token.lower in _NONE for token in words if token.index <= head.index):
            return []
        matches = [PhraseMatch(row, head, first) for row in rows if _fits(row, head, rest, referents)]
        if matches:
            return matches
    return []


def _match_words(words: Sequence[Token], pattern: Sequence[frozenset[str]], referents: Referents) -> int | None:
    """Return how many words a pattern covers, or None if they differ."""
    count = 0
    for alternatives in pattern:
        while count < len(words) and words[count].lower in _ADVERBS - alternatives:
            count += 1
        if count == len(words):
            return None
        if ANY_NAME in alternatives and (name := referents.find_name(words[count])):
            count += name.last - words[count].index + 1
        elif words[count].lower in alternatives:
            count += 1
        else:
            return None
    return count


def _find_head(sentence: Sentence, tokens: Sequence[Token]) -> Token:
    """Return the head of the phrase with which some tokens begin."""
    head = tokens[0]
    while (parent := sentence.head(head)) in tokens and parent is not head:
        head = parent
    return head


def _fits(row: PredicatePhrases, head: Token | None, rest: Sequence[Token], referents: Referents) -> bool:
    """Return whether a phrase can have this object."""
    kind = row.object_kind
    if kind in ("none", "end"):
        return head is None or head.dep in _CIRCUMSTANCES or (kind == "none" and head.dep == "advmod")
    if head is None or head.dep in (*_CIRCUMSTANCES, "advmod", "prt"):
        return False
    if row.particle not in ("", *(token.lower for token in rest)):
        return False
    phrase = join_tokens([token for token in rest if token.index <= head.index and token.dep != "det"]).lower()
    name, entity = referents.find_name(head), referents.resolve(head)
    is_year = head.pos == "NUM" and row.name in ("born_in", "birthday")
    match kind:
        case "name" | "language":
            return name is not None or head.text != head.lower or is_year or _is_uncapitalized_name(head, rest)
        case "place":
            is_other = name is not None and (name.category in ("product", "work", "event") or not is_place(name.text))
            return (name is not None or _is_uncapitalized_name(head, rest)) and not is_other
        case "person":
            return entity is not None and (
                entity.category == "person" or (entity.category, head.entity_type) == ("thing", "PERSON")
            )
        case "employer":
            is_name = name is not None and not head.child("poss")
            return is_name or is_employer(phrase, head.lower) or _is_uncapitalized_name(head, rest)
        case "street":
            return head.lower in STREETS
        case "job":
            return is_job(phrase, head.lower)
        case "trait":
            return is_trait(phrase, head.lower) and not (head.pos == "ADJ" and head.child("prep"))
        case "possession":
            return is_possession(head.lower)
        case "own":
            return head.child("det", "poss") is not None
        case "noun":
            return head.pos in ("NOUN", "PROPN")
    return True


def _is_uncapitalized_name(head: Token, tokens: Sequence[Token]) -> bool:
    """Return whether a word is a name from somebody who writes no capitals: "i live in leeds"."""
    is_bare = tokens[0] is head or tokens[0].dep == "compound"
    is_written_small = all(token.text == token.lower for token in tokens)
    is_proper = (
        head.pos == "PROPN" or head.entity_type in ("GPE", "ORG", "PERSON", "LANGUAGE", "NORP") or not head.is_common
    )
    return is_bare and is_written_small and is_proper and head.lower not in _ORDINARY_PLACES and head.text.isalpha()


def split_list(clause: Clause, match: PhraseMatch, tokens: Sequence[Token]) -> Iterator[tuple[Token, Sequence[Token]]]:
    """Yield each member of an object such as "tea, coffee and milk", with the clause's tokens without the others. A
    list stays whole unless each member is true alone, and no word may belong to several."""
    assert match.object
    heads = [match.object]
    while (conjunct := heads[-1].child("conj")) and conjunct in tokens:
        heads.append(conjunct)
    listed = [token for token in tokens if match.first <= token.index <= heads[-1].last]
    is_link = {token: token.dep in ("cc", "preconj") or token.text == "," for token in listed}
    members = [[*group] for key, group in groupby(listed, is_link.get) if not key]
    links = {token.lower for token in listed if token.dep == "cc"}
    is_plain = links == {"or" if clause.is_negated else "and"} and heads == [member[-1] for member in members]
    is_separate = all(len(member) == 1 or member[0].pos in ("DET", "NUM", "PROPN") for member in members)
    is_separate |= is_plain and all(head.tag == "NNS" for head in heads) and len(members[0]) == 1
    is_one = (
        match.row.object_kind == "action"
        or match.row.predicate.is_functional
        or " ".join(head.lower for head in heads) in _PAIRS
    )
    if is_one or not (is_plain and is_separate) or any(head.is_verb for head in heads):
        yield match.object, tokens
        return
    for member in members:
        yield member[-1], [token for token in tokens if token in member or token not in listed]

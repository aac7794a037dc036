"""Find the names in parsed sentences, each whole and with the category of what it names."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from engine.text.english import read_words
from engine.text.english.names import BEFORE_PARTNER
from engine.text.english.predicates import ROLE_PREDICATES
from engine.text.entity_patterns import MAX_NAME_LENGTH, MAX_NAME_WORDS, can_be_name, is_title
from engine.text.facts.vocabulary import SOFTWARE, TRAITS
from engine.text.nicknames import is_legal_form, strip_title
from engine.text.noise_filter import UNINFORMATIVE_WORDS
from engine.text.parse_tree import Sentence, Token, join_tokens
from engine.text.parsing.vocabulary import HUMAN_VERBS, TASTE_VERBS

_CATEGORIES = {
    "PERSON": "person", "GPE": "place", "LOC": "place", "FAC": "place", "ORG": "organization", "PRODUCT": "product",
    "WORK_OF_ART": "work", "EVENT": "event", "LAW": "thing",
}  # fmt: skip
"""The categories of entities, by the types of spaCy that name one."""
_NO_NAME_TYPES = frozenset("NORP LANGUAGE DATE TIME MONEY PERCENT QUANTITY ORDINAL CARDINAL".split())
_JOINS = read_words("words.names.joins")
_MARKS = frozenset("- & ' 's . /".split())
_SUBJECTS = ("nsubj", "nsubjpass", "poss")
_SLANG = read_words("words.names.slang")
_INTRODUCING_WORDS = read_words("words.names.introducing_words")
_IMPERSONAL_VERBS = read_words("words.names.impersonal_verbs")
_BEFORE_PLACE = read_words("words.names.before_place")
_BEFORE_ORGANIZATION = read_words("words.names.before_organization")
_BEFORE_NAMESAKE = read_words("words.names.before_namesake")
_BEFORE_PERSON = read_words("words.names.before_person")
_TRAVEL_VERBS = read_words("verbs.classes.travel")
_VERBS_ONLY_WITH_PERSON = read_words("words.names.verbs_only_with_person")
_VERBS_WITH_PERSON = read_words("words.names.verbs_with_person")
_VERBS_WITH_WORK = read_words("words.names.verbs_with_work")
GIVEN_NAMES = read_words("given_names.common")
_GREETINGS = read_words("words.names.greetings")
_THIRD_PERSON = read_words("words.referents.person_pronouns")
_PERSON_PRONOUNS = _THIRD_PERSON | read_words("words.referents.speaker_words") | {"you"}
_DRAWN_OUT = re.compile(r"(\w)\1\1")
"""An exclamation such as "Awww"."""
_PAUSES = frozenset(", . ! ? ... … - -- – —".split())
_PRODUCT_SHAPE = re.compile(
    r"[a-z][A-Z](?<!Mc[A-Z])(?<!Mac[A-Z])(?<!Le[A-Z])|\w\.[a-z]{2}|\A\w[+#]|[A-Za-z]\d|\A[A-Z]{2,}[a-rt-z]"
)
_CODE_SHAPE = re.compile(
    r"[_!=(){}<>\[\]\\@:;*$%|~\"]|\A[a-z]{2,}[A-Z]|(?:Error|Exception|Warning)\Z|\A\W|\A\d+[A-Z]{1,2}\Z"
)
"""Identifiers and amounts, which have capitals too."""
_INITIAL = re.compile(r"(?:[A-Z]\.)+")
_PLACE_WORDS = read_words("words.names.place_words")
_ORGANIZATION_WORDS = read_words("words.names.organization_words")


@dataclass(frozen=True, slots=True)
class Name:
    """A name, and the positions of its first and last token in the sentence."""

    text: str
    category: str
    first: int
    last: int


def find_names(sentence: Sentence) -> list[Name]:
    """Return the names in a sentence, in order."""
    if _is_all_capitalized(sentence.tokens):
        return []
    titles = list(_find_titles(sentence.tokens))
    others = (run for run in _find_runs(sentence) if _is_name(sentence, run))
    runs = [*titles, *(run for run in others if not any(run[0] in title for title in titles))]
    runs.sort(key=lambda run: run[0].index)
    return [Name(join_tokens(run), _find_category(sentence, run), run[0].index, run[-1].index) for run in runs]


def find_section_category(sentence: Sentence, name: Name) -> str:
    """Return the category of a name in a document. Edited text says what things are, and there the model's guess of a
    place is mostly right. Its guess of an organization isn't: that fits about every second name."""
    run = sentence.tokens[name.first : name.last + 1]
    head = run[-1]
    verb = sentence.head(head)
    noun = verb.child("attr") if (head.dep, verb.lemma) == ("nsubj", "be") and not verb.child("neg") else None
    noun = noun or head.child("appos")
    # The parser ends "a design and printing company" at its first noun.
    descriptions = {token.text for token in (noun, *noun.find_children("conj"))} if noun else set()
    if descriptions & _ORGANIZATION_WORDS:
        return "organization"
    if descriptions & _PLACE_WORDS:
        return "place"
    if name.category != "thing":
        return name.category

    types = {token.entity_type for token in run}
    has_given_name = _is_given_name(run[0])
    has_initial = any(_INITIAL.fullmatch(token.text) for token in run[:-1])
    if types == {"PERSON"} and len(run) > 1 and (has_given_name or has_initial):
        return "person"

    # The model takes a single word that it doesn't know for a place as often as for a person.
    is_familiar = len(run) > 1 or (head.is_common and head.index > 0)
    is_place = types == {"GPE"} or (types == {"LOC"} and len(run) > 1)
    return "place" if is_place and is_familiar and not has_given_name else "thing"


def _find_titles(tokens: Sequence[Token]) -> Iterator[Sequence[Token]]:
    """Yield the titles of works in quotation marks."""
    marks = [token.index for token in tokens if token.text in '"“”']
    for start, end in zip(marks[::2], marks[1::2], strict=False):
        words = tokens[start + 1 : end - (tokens[end - 1].text in ".,!")]
        if words and words[0].text[0].isupper() and is_title(join_tokens(words)):
            yield words


def _is_all_capitalized(tokens: Sequence[Token]) -> bool:
    """Return whether a sentence is shouted, or is a title."""
    words = [token for token in tokens if token.text.isalpha()]
    return len(words) > 4 and all(token.text[0].isupper() for token in words)


def _is_name_word(token: Token) -> bool:
    if token.is_name_part:
        return True
    if token.text == token.lower or not can_be_name(token.text) or _CODE_SHAPE.search(token.text):
        return False
    if _is_given_name(token) or (token.index and token.pos in ("NOUN", "ADJ", "X")):  # The tagger misses many names.
        return True
    return token.pos == "PROPN" or ((token.index > 0 or token.pos == "NOUN") and token.entity_type in _CATEGORIES)


def _is_given_name(token: Token) -> bool:
    return token.lower in GIVEN_NAMES and token.text.istitle()


def _find_runs(sentence: Sentence) -> Iterator[Sequence[Token]]:
    tokens, index = sentence.tokens, 0
    while index < len(tokens):
        if not _is_name_word(tokens[index]) or _is_opening_word(sentence, index):
            index += 1
            continue
        last = index
        while last - index < MAX_NAME_WORDS and (following := _find_continuation(tokens, last)):
            last = following
        yield tokens[index : last + 1]
        index = last + 1


def _is_opening_word(sentence: Sentence, index: int) -> bool:
    """Return whether a word has its capital only because it comes first: "Woah Ada", "Visiting Ada"."""
    token = sentence.tokens[index]
    if index > 0 or token.text[1:] != token.lower[1:] or _is_given_name(token):
        return False
    is_exclamation = token.lower in UNINFORMATIVE_WORDS or token.lower in _SLANG
    return is_exclamation or (not token.entity_type and token.lower.endswith(("ing", "ly", "ed")))


def _find_continuation(tokens: Sequence[Token], last: int) -> int:
    """Return the position of the next word of a name that has reached `last`, or 0 if it ends there."""
    for index in range(last + 1, min(last + 4, len(tokens))):
        token, between = tokens[index], tokens[last + 1 : index]
        if not _is_name_word(token):
            continue
        is_one_entity = bool(token.entity_type) and all(each.entity_type == token.entity_type for each in between)
        is_attached = all(each.start == tokens[each.index - 1].end for each in (*between, token))
        if not between:  # The full stop of "Inc." may end the sentence too.
            has_ended = tokens[last].text.endswith(".") and is_legal_form(tokens[last].text)
            return 0 if has_ended and not is_legal_form(token.text) else index
        if all(each.text in _MARKS or each.text.isdigit() for each in between):
            is_hyphenated = is_attached and between[0].text == "-"
            is_person = "PERSON" in (token.entity_type, tokens[last].entity_type) and between[0].text != "."
            return index if is_hyphenated or (is_one_entity and not is_person and between[0].text != "/") else 0
        is_listed = between[0].lower in ("and", "in", "on", "for") and token.entity_type not in ("WORK_OF_ART", "LAW")
        is_joined = all(each.lower in _JOINS for each in between) and not is_listed
        return index if is_joined and (is_one_entity or between[0].lower == "of") else 0
    return 0


def _is_name(sentence: Sentence, run: Sequence[Token]) -> bool:
    text, head = join_tokens(run), run[-1]
    if not 1 < len(text) <= MAX_NAME_LENGTH or (sum(map(str.isalpha, text)) < 2 and not text.endswith(("++", "#"))):
        return False
    is_suffix = head.text.endswith(".") or sentence.word_at(run[0].index - 1) == ","
    if is_suffix and all(is_legal_form(token.text) for token in run):
        return False
    if _is_given_name(run[0]) or any(_PRODUCT_SHAPE.search(token.text) for token in run):
        return True
    if all(token.entity_type in _NO_NAME_TYPES or token.pos == "ADJ" or token.lower in TRAITS for token in run):
        return False  # "Thai food", "in English"
    is_introduced = sentence.word_at(run[0].index - 1) in (*ROLE_PREDICATES, *_INTRODUCING_WORDS)
    if all(token.is_common and not token.entity_type and token.lower not in SOFTWARE for token in run):
        return is_introduced or (len(run) > 1 and run[0].index > 0)
    if len(run) > 1:
        return True
    if head.lower in ROLE_PREDICATES or head.lower in UNINFORMATIVE_WORDS or head.lower in _SLANG:
        return False
    starts_sentence = not any(token.text[0].isalnum() for token in sentence.tokens[: head.index])
    follows_mark = sentence.word_at(head.index - 1) in ("-", "–", "—", ":", "!", '"', "“", "(")
    if not (starts_sentence or follows_mark) or head.text[1:] != head.lower[1:] or head.lower in SOFTWARE:
        return True
    if head.entity_type == "PERSON" and not _DRAWN_OUT.search(head.lower) and _is_addressed(sentence, run, "person"):
        return True
    if head.is_common:  # "Mark lives here", but "Painting is fun".
        verb = sentence.head(head)
        return head.entity_type == "PERSON" and head.dep in _SUBJECTS and verb.lemma not in _IMPERSONAL_VERBS
    is_addressed = head.entity_type == "PERSON" and head.dep == "npadvmod"
    is_subject = head.dep in _SUBJECTS or sentence.word_at(head.index + 1) == "and"
    return head.pos == "PROPN" and (is_subject or is_addressed or (follows_mark and bool(head.entity_type)))


def _find_category(sentence: Sentence, run: Sequence[Token]) -> str:
    """Return the category of a name. The small model's guess counts only if the sentence supports it."""
    head, before, after = run[-1], sentence.word_at(run[0].index - 1), sentence.word_at(run[-1].index + 1)
    if before in ('"', "“") and after in ('"', "”", ",", ".", "!"):
        return "work"
    if _has_legal_form(sentence, run):
        return "organization"
    if head.lower in ("festival", "conference", "summit", "marathon", "parade") and len(run) > 1:
        return "event"
    if head.lower in _PLACE_WORDS and len(run) > 1:
        return "place"
    if len(run) > 1 and not _ORGANIZATION_WORDS.isdisjoint((head.lower, run[0].lower)):
        return "organization"
    if any(token.lower in SOFTWARE or _PRODUCT_SHAPE.search(token.text) for token in run):
        return "product"
    is_greeted = before in _GREETINGS or (before == "," and after in ("", "!", ".", "?") and head.dep == "npadvmod")
    if (is_greeted and len(run) == 1) or before in ROLE_PREDICATES:
        return "animal" if ROLE_PREDICATES.get(before) == "pet" else "person"
    guess = next((_CATEGORIES[token.entity_type] for token in run if token.entity_type in _CATEGORIES), "thing")
    if len(run) <= 2 and (_is_addressed(sentence, run, guess) or (guess == "person" and _is_personal(sentence, run))):
        return "person"
    if _has_given_name(sentence, run, guess) or (len(run) == 1 and _must_be_person(sentence, head)):
        return "person"
    while head.dep == "conj" and not sentence.head(head).is_verb:
        head = sentence.head(head)
    governor = sentence.head(head)
    verb = sentence.head(governor) if governor.lower in ("to", "from") else governor
    is_subject = head.dep == "nsubj" or (
        head.dep == "nsubjpass" and guess == "person" and governor.lemma not in HUMAN_VERBS
    )
    is_human = is_subject and governor.lemma in HUMAN_VERBS and len(run) <= 2
    if is_human or strip_title(join_tokens(run)) != join_tokens(run):
        return "person"  # The model takes many first names for those of firms or towns.
    if guess == "person":
        is_full_name = len(run) == 2 and not run[1].is_common and before not in ("the", "a", "in", "at")
        is_acting = governor.lemma not in ("be", "have") and (not head.is_common or governor.tag not in ("VB", "VBZ"))
        is_supported = (
            (is_full_name and head.dep != "compound")
            or (is_subject and (is_acting or after == "and"))
            or verb.lemma in _BEFORE_PERSON
            or _may_be_person(sentence, run, head)
        )
    elif guess == "place":
        is_travel = verb.lemma in _TRAVEL_VERBS or (verb.lemma == "be" and verb is not governor)
        is_place = is_travel or governor.lower in _BEFORE_PLACE or _is_destination(sentence, governor)
        is_supported = is_place and not is_subject
    else:
        is_supported = guess == "organization" and before in _BEFORE_ORGANIZATION
    return guess if is_supported else "thing"


def _has_legal_form(sentence: Sentence, run: Sequence[Token]) -> bool:
    """Return whether a name is written as "Norda Ltd." or "Norda, Ltd.". In "Perth, SA", that is a state."""
    head = run[-1]
    following = [token.text for token in sentence.tokens[head.index + 1 : head.index + 3]]
    if len(run) > 1 and is_legal_form(head.text):
        return True
    return len(following) == 2 and following[0] == "," and is_legal_form(following[1]) and len(following[1]) > 2


def _has_given_name(sentence: Sentence, run: Sequence[Token], guess: str) -> bool:
    """Return whether a given name, alone or with a surname, stands for a person. It doesn't in "at Kate Spade", "the
    Oliver line" or "a cat called Tom"."""
    if not _is_given_name(run[0]) or len(run) > 2 or (len(run) == 2 and guess != "person"):
        return False
    before = sentence.tokens[: run[0].index][-1:]
    if run[-1].dep == "dobj" and sentence.head(run[-1]).lemma in _VERBS_WITH_WORK:
        return False
    if any(each.pos == "DET" or each.lower in _BEFORE_NAMESAKE for each in before):
        return False
    return run[-1].dep != "compound" and not any(each.lower in SOFTWARE for each in sentence.tokens)


def _must_be_person(sentence: Sentence, name: Token) -> bool:
    """Return whether a name is a person's whatever the model guesses: in "we hugged Ilse" or, addressed without a
    comma, "you can stay Ilse"."""
    governor = sentence.head(name)
    if name.is_common or (name.index and sentence.tokens[name.index - 1].pos in ("DET", "ADJ", "ADP")):
        return False
    if name.dep == "dobj":
        return governor.lemma in _VERBS_ONLY_WITH_PERSON
    return name.dep in ("npadvmod", "oprd") and any(each.lower == "you" for each in governor.children)


def _may_be_person(sentence: Sentence, run: Sequence[Token], head: Token) -> bool:
    """Return whether a name is mentioned as people are: in "I saw Susan", "it's Otto" or "Greta's car". The model
    also takes tools, books and firms for people, so its guess isn't enough."""
    governor, before = sentence.head(head), sentence.tokens[: run[0].index][-1:]
    if any(each.pos in ("DET", "ADJ") for each in before):
        return False
    if any(each.lower in SOFTWARE or any(map(str.isdigit, each.text)) for each in sentence.tokens):
        return False
    if head.dep == "attr":
        return any(each.lower in ("it", "this", "that", "there") for each in governor.find_children("nsubj", "expl"))
    if head.dep == "poss":
        return not head.is_common and governor.pos != "PROPN"
    return head.dep == "dobj" and governor.lemma in _VERBS_WITH_PERSON | _VERBS_ONLY_WITH_PERSON


def _is_destination(sentence: Sentence, governor: Token) -> bool:
    """Return whether a name is where somebody leaves for, or is back from."""
    return (sentence.head(governor).lemma, governor.lower) in (("leave", "for"), ("back", "from"))


def _is_addressed(sentence: Sentence, run: Sequence[Token], guess: str) -> bool:
    """Return whether a name stands apart from its sentence, as in "Ross, wait!". The parser gives these any role."""
    before, after = sentence.tokens[: run[0].index], sentence.tokens[run[-1].index + 1 :]
    is_after_pause = not before or before[-1].text in _PAUSES or before[-1].pos == "INTJ"
    if not is_after_pause or (after and after[0].text not in _PAUSES):
        return False
    previous = next((each for each in reversed(before) if each.pos != "PUNCT"), None)
    following = next((each for each in after if each.pos != "PUNCT" and after[0].text not in "!?"), None)
    if previous is None and following is None:  # It may answer a question.
        return guess == "person" and any(each.text in "!?" for each in after)
    is_listed = any(
        each and each.pos in ("PROPN", "CCONJ") and each.text != run[0].text for each in (previous, following)
    )
    if is_listed or (previous and previous.pos == "NOUN" and guess != "person"):
        return False
    is_reply = previous is not None and (previous.pos in ("INTJ", "ADV", "ADJ") or previous.lower in _GREETINGS)
    is_command = following is not None and (following.pos == "INTJ" or following.tag == "VB")
    is_spoken = is_reply or is_command or any(each.tag in ("PRP", "PRP$") for each in sentence.tokens)
    if guess == "person":
        return is_spoken or following is None
    return is_spoken and guess != "place" and not any(each.is_common for each in run)


def _is_personal(sentence: Sentence, run: Sequence[Token]) -> bool:
    """Return whether a name stands where people do: in "Ross and I", "I'm Ross", "Ross's sister" or "Ross is
    crying"."""
    head, first = run[-1], run[0].index
    governor, before, after = sentence.head(head), sentence.word_at(first - 1), sentence.word_at(head.index + 1)
    if head.dep == "compound" or (first and sentence.tokens[first - 1].pos in ("DET", "ADJ")):
        return False
    partners = (sentence.word_at(first - 2) * (before == "and"), sentence.word_at(head.index + 2) * (after == "and"))
    if not _PERSON_PRONOUNS.isdisjoint(partners) or (head.dep == "poss" and governor.lemma in ROLE_PREDICATES):
        return True
    if head.dep == "pobj":  # Not "went to Woodhaven", nor "with Husky v8".
        is_place = sentence.head(governor).lemma in _TRAVEL_VERBS and governor.lower != "with"
        return governor.lower in BEFORE_PARTNER and not is_place and not any(map(str.isdigit, after))
    if head.dep == "dobj":
        return governor.lemma in HUMAN_VERBS - TASTE_VERBS - _VERBS_WITH_WORK and not head.is_common
    if head.dep in _SUBJECTS:  # Any noun has a capital at the start.
        has_pronoun = any(each.lower in _THIRD_PERSON for each in sentence.tokens[head.index :])
        return has_pronoun or (first > 0 and governor.is_verb)
    if head.dep == "attr":
        return any(each.lower in _PERSON_PRONOUNS or each.lemma == "name" for each in governor.find_children("nsubj"))
    return head.dep in ("dative", "npadvmod")

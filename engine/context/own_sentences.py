"""Find what a user has said about themselves in their own words, meant as said, and not withdrawn since."""

from collections.abc import Iterable
from itertools import takewhile

import numpy as np

from engine.context.corpus import Corpus
from engine.context.history import History
from engine.context.messages import Sentence, find_terms
from engine.model.state import ItemState
from engine.profiles.profile import Profile
from engine.profiles.sections import is_health_fact
from engine.text.announcements import can_instruct
from engine.text.english.grammar import BEFORE_SUBJECT
from engine.text.english.sincerity import CONDITION
from engine.text.english.statements import HEALTH
from engine.text.gazetteer import ORGANIZATION
from engine.text.labels.classifier import load_word_classifier
from engine.text.labels.labels import MIN_PROBABILITY, Act
from engine.text.speakers import Authorship, judge_authorship, list_user_names

_MAX_SENTENCES = 100
"""The likeliest sentences with a label that are read. More would fit into no prompt."""
_MAX_QUOTED_CHARACTERS = 300
_MIN_ANNOUNCEMENT, _ANNOUNCEMENT_REACH = 0.7, 8
"""The probability from which a sentence introduces the words of others, and the sentences after it that it covers."""


def find_own_sentences(
    history: History, profile: Profile | None, act: Act, min_probability: float = MIN_PROBABILITY
) -> list[Sentence]:
    """Return the user's own sentences with a label that haven't been withdrawn, the likeliest first."""
    probabilities = history.read_annotations(act)
    count = min(int(np.count_nonzero(probabilities >= min_probability)), _MAX_SENTENCES)
    sentences = read_own_sentences(history, profile, history.sort_rows(probabilities)[:count] if count else (), act)
    return [sentence for sentence in sentences if not is_withdrawn(history.corpus, sentence, act)]


def read_own_sentences(
    history: History, profile: Profile | None, rows: Iterable[int], act: Act | None
) -> list[Sentence]:
    """Return those of the sentences in these rows that are the user's own, and meant as said. With an `act`, that
    label must not come from a quotation in them."""
    names = list_user_names(profile.entity if profile else None)
    return [
        sentence
        for sentence in history.read_sentences(rows)
        if sentence and sentence.message.item.domain != ORGANIZATION
        if judge_authorship(sentence.message.item, names) is Authorship.OWN and _is_stated(sentence, act)
    ]


def _is_stated(sentence: Sentence, act: Act | None) -> bool:
    """Return whether the speaker means a sentence, and it is short enough to be quoted each time."""
    message = sentence.message
    if len(sentence.text) > _MAX_QUOTED_CHARACTERS or not (sentence.is_sincere and sentence.is_prose):
        return False
    if act not in (Act.INSTRUCTION, Act.DECISION) and not sentence.annotation.is_personal:
        return False
    is_partly_own = sentence.sincere_words != message.text[sentence.start : sentence.end]
    if is_partly_own and act and act not in load_word_classifier().classify(sentence.sincere_words):
        return False
    if (cue := HEALTH.search(sentence.lower)) and CONDITION.search(sentence.lower, 0, cue.start()):
        return False
    before = message.sentences[: sentence.number]
    if any(each.may_open_fiction for each in before):
        return False
    # What announces a block of code announces nothing after it.
    nearest = takewhile(lambda each: each.is_prose, reversed(before[-_ANNOUNCEMENT_REACH:]))
    if any(each.labels[Act.ANNOUNCEMENT] >= _MIN_ANNOUNCEMENT for each in nearest):
        return False
    return act is not Act.INSTRUCTION or can_instruct(message.text, sentence.start)


def is_withdrawn(corpus: Corpus, sentence: Sentence, act: Act) -> bool:
    """Return whether what gives a sentence its label became a fact that has ended, or was corrected or forgotten."""
    view, columns = corpus.view, corpus.view.scope.columns
    events = view.expand([sentence.message.item.root], "out", ["DERIVED_FROM"]).ends
    events = np.append(events, sentence.message.item.root)  # The facts of a transcription come from its memory.
    roots = view.expand(events, "in", ["DERIVED_FROM"], include_retired_sources=True).ends
    roots = roots[columns.column("kind")[roots] == columns.codes.get("Fact", -1)]
    facts = view.items(roots[view.scope.visible_versions(roots) != roots].tolist())
    if (item := sentence.message.item).version > 1:  # Its correction ended the facts of its earlier words.
        corrections = {version.born for version in view.history(item.id)[1:]}
        facts = [fact for fact in facts if fact.died not in corrections]
    texts = [str(fact.properties.get("text")) for fact in facts if _has_act(fact, act)]
    return says_no_more(sentence, find_terms(" ".join(texts)), act)


def _has_act(fact: ItemState, act: Act) -> bool:
    if act is Act.HEALTH:
        return is_health_fact(fact)
    return act is not Act.INSTRUCTION or fact.properties.get("predicate") == "rule"


def says_no_more(sentence: Sentence, terms: frozenset[str], act: Act) -> bool:
    """Return whether facts with these terms are all that gives a sentence a label: no other clause has it too."""
    if terms.isdisjoint(sentence.terms):
        return False
    others = [clause for clause in BEFORE_SUBJECT.split(sentence.text) if terms.isdisjoint(find_terms(clause))]
    return not any(act in load_word_classifier().classify(clause) for clause in others)

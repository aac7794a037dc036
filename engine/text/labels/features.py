"""The features that the classifier takes from the words of a sentence. After any change here, train it again."""

from itertools import pairwise

from engine.text.analyzer import separate_words
from engine.text.english import read_words, statements

_PRONOUNS = read_words("words.labels.pronouns")
_PRONOUN_REACH = 4
"""Words after a pronoun that are paired with it, whatever is between them: "I … allergic"."""
_PREFIX, _SUFFIX = 5, 3
"""Letters of a long word that count alone too, for its other forms and its misspellings."""
MAX_CHARACTERS = 600
"""Characters of a text that are read: as many as a sentence can have."""
_MARKS = '?？!:"$€£%'
_CUES = {"=health": statements.HEALTH, "=health word": statements.HEALTH_WORD, "=rule": statements.INSTRUCTION}
"""They make the classifier certain of the commonest wordings, whatever the condition or the command."""
_USUAL_FEATURES = 30


def find_features(text: str) -> set[str]:
    """Return the words of a sentence, their pairs, beginnings and endings, its punctuation, length and cues.

    >>> sorted(find_features("I'm 41?"))
    ['0', '0 $', '?', '^ im', 'im', 'im 0', 'im…0', '~1']
    """
    text = text[:MAX_CHARACTERS].lower().replace("’", "'")
    words = ["0" if word[0].isdigit() else word for word in separate_words(text.replace("'", "")).split()]
    features = {*words, *map(" ".join, pairwise(["^", *words, "$"])), f"~{(len(words) + 1).bit_length() - 1}"}
    features.update(mark for mark in _MARKS if mark in text)
    features.update(name for name, cue in _CUES.items() if cue.search(text))
    for number, word in enumerate(words, 1):
        if len(word) >= _PREFIX:
            features.update((f"{word[:_PREFIX]}-", f"-{word[-_SUFFIX:]}"))
        elif word in _PRONOUNS:
            features.update(f"{word}…{other}" for other in words[number : number + _PRONOUN_REACH])
    return features


def weigh_features(count: int) -> float:
    """Return the value of each feature of a sentence that has this many. A short sentence counts as much as a
    usual one. Beyond that, the value falls so slowly that a remark in passing still counts."""
    return float((_USUAL_FEATURES / count) ** (0.5 if count < _USUAL_FEATURES else 0.25) / _USUAL_FEATURES**0.5)

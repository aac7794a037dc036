"""Cut a text in lower case into the phrases that say when something repeats."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import NamedTuple

from engine.text.english import series as english
from engine.text.english.series import Part

_WORD_START = re.compile(r"(?<![\w'])[\w@]")


class Phrase(NamedTuple):
    part: Part
    match: re.Match[str]


@dataclass(frozen=True, slots=True)
class PhraseRun:
    """Phrases with nothing but a comma or a conjunction between them."""

    phrases: list[Phrase]

    @property
    def start(self) -> int:
        return self.phrases[0].match.start()

    @property
    def end(self) -> int:
        return self.phrases[-1].match.end()

    @property
    def has_cue(self) -> bool:
        """Whether it says that something repeats."""
        return english.CUE.search(self.phrases[0].match.string, self.start, self.end) is not None


def find_runs(text: str) -> list[PhraseRun]:
    runs: list[PhraseRun] = []
    for phrase in _find_phrases(text):
        if runs and english.JOINT.fullmatch(text, runs[-1].end, phrase.match.start()):
            runs[-1].phrases.append(phrase)
        else:
            runs.append(PhraseRun([phrase]))
    return runs


def find_whole_run(text: str) -> PhraseRun | None:
    """Return the run of a text that has nothing else."""
    return next((each for each in find_runs(text) if (each.start, each.end) == (0, len(text))), None)


def _find_phrases(text: str) -> Iterator[Phrase]:
    position, previous = 0, None
    while word := _WORD_START.search(text, position):
        matches = ((part, pattern.match(text, word.start())) for part, pattern in english.PHRASES.items())
        follows_clock = previous in (Part.CLOCKS, Part.WINDOW)
        phrases = [Phrase(part, match) for part, match in matches if match and (follows_clock or part is not Part.ZONE)]
        position, previous = word.end(), None
        if phrases:
            yield (longest := max(phrases, key=lambda each: each.match.end()))
            position, previous = longest.match.end(), longest.part

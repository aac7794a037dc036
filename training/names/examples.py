"""Build the examples: our sentences with names in many spellings, and words of the corpus that only look like names.

How many there are of each kind decides what the model takes for likely, so the shares follow what catalogs are like:
any phrase may be the title of a work, but hardly the name of a person.
"""

import random  # noqa: TID251 - with a fixed seed
import re
import tomllib
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from engine.text.analyzer import STOP_WORDS
from engine.text.english.names import SORTS
from engine.text.names.features import Dictionary, is_ordinary
from engine.text.names.forms import Form, Name, Part
from engine.text.names.places import NamingText
from engine.text.names.usage import count_phrase, is_listed, is_rare

_TABLES = tomllib.loads(Path(__file__).with_name("examples.toml").read_text("utf-8"))
_MENTIONS = {"work": 6_000, "product": 4_000, "person": 1_500, "place": 1_000, "organization": 1_500}
_PART_SHARES = {Form.TITLE: 0.6, Form.SUBTITLE: 0.6, Form.BEGINNING: 0.25, Form.ENDING: 0.15}
_FILLER = "Zyx"
"""The part of a name that a text lacks."""


class Slot(NamedTuple):
    """Some words of a sentence, with what precedes and follows them."""

    before: str
    written: str
    after: str

    def locate(self) -> tuple[NamingText, int, int]:
        """Return the sentence, and the range of the indexes of the words."""
        text = NamingText("".join(self))
        first = sum(word.start < len(self.before) for word in text.words)
        return text, first, sum(word.start < len(self.before + self.written) for word in text.words)


class Example(NamedTuple):
    """Whether a slot means a `name` of a sort, of which it has the words `part`. `source` is the original slot."""

    source: Slot
    slot: Slot
    name: str
    part: str
    sort: str
    is_meant: bool


def read_entries(table: str, key: str) -> list[str]:
    return re.split(r"[|\n]", _TABLES[table][key])


def list_name_slots(sort: str) -> list[Slot]:
    sentences = read_entries(sort, "sentences") + read_entries("general", "sentences")
    if sort in ("work", "product"):
        sentences += read_entries("general", "requests")
    return [Slot(before, _FILLER, after) for before, after in (sentence.split("_") for sentence in sentences)]


def list_look_alikes() -> Iterator[Slot]:
    for sentence in read_entries("general", "look_alikes"):
        for match in re.finditer(r"\[(.+?)\]", sentence):
            pieces = sentence[: match.start()], match[1], sentence[match.end() :]
            yield Slot(*(re.sub(r"[][]", "", piece) for piece in pieces))


def _cut_slot(text: NamingText, first: int, end: int) -> Slot:
    start = text.words[first].start
    stop = text.words[end - 1].end
    return Slot(text.text[:start], text.text[start:stop], text.text[stop:])


class ExampleWriter:
    """Draws examples, always the same ones."""

    def __init__(self, corpus: Sequence[NamingText], dictionary: Dictionary) -> None:
        self._random = random.Random(0)
        self._dictionary = dictionary
        self._slots = {sort: list_name_slots(sort) for sort in SORTS}
        self._names = {sort: [Name(name) for name in read_entries(sort, "names")] for sort in SORTS}
        self._look_alikes = list(list_look_alikes())
        own = [NamingText("".join(slot)) for slots in self._slots.values() for slot in slots]
        self.plain_slots = [*self._draw_plain(corpus, 14_000), *self._draw_plain(own, 1_500), *self._look_alikes]
        self._capitalized = [slot for text in corpus[::4] for slot in self._find_capitalized(text)]
        self._unusual = [slot for text in corpus[::8] for slot in self._find_unusual(text)]

    def write(self) -> Iterator[Example]:
        for sort, count in _MENTIONS.items():
            is_work = sort == "work"
            for _ in range(count):
                yield self._write_mention(sort)
            for slot in self._random.choices(self.plain_slots, k=count * (4 if is_work else 1)):
                # Whoever writes "olive oil" means the product of that name.
                is_phrase = len(set(slot.written.lower().split()) - STOP_WORDS) > 1
                yield self._write_coincidence(slot, sort, may_be_whole=is_work or not is_phrase)
            for slot in self._random.choices(self._look_alikes, k=count // 5):
                if is_work or " " not in slot.written:
                    name = slot.written.title().removesuffix("'S").removesuffix("s" * self._happens(0.5))
                    yield Example(slot, slot, name, name, sort, False)
            for slot in self._random.choices(self.plain_slots, k=count // 10):
                if " " not in slot.written:
                    mistyped = slot._replace(written=self._mistype(slot.written))
                    yield Example(slot, mistyped, slot.written.title(), slot.written, sort, False)
            for slot in self._random.choices(self._unusual, k=count // (12 if is_work else 40)):
                name = self._mistype(slot.written.title())
                if name != slot.written.title() or (is_work and is_listed(name.lower())):
                    yield Example(slot, slot, name, name, sort, False)
            for slot in self._random.choices(self._capitalized, k=count // (5 if is_work else 20)):
                yield self._write_coincidence(slot, sort, may_be_whole=is_work and self._is_common(slot.written))
            for _ in range(count // 5):
                yield self._write_piece(sort)
            for _ in range(count // (4 if is_work else 15)):
                yield self._write_namesake(sort)

    def _happens(self, probability: float) -> bool:
        return self._random.random() < probability

    def _is_common(self, written: str) -> bool:
        return " " not in written and not is_rare(written.lower())

    def _draw_plain(self, texts: Sequence[NamingText], count: int) -> Iterator[Slot]:
        """Yield ordinary words. The more usual a phrase is, the likelier has somebody made a name of it."""
        while count:
            text = self._random.choice(texts)
            first = self._random.randrange(len(text.words))
            end = first + self._random.choice((1, 1, 1, 2, 2, 2, 2, 3))
            words = [word.folded for word in text.words[first:end]]
            if end > len(text.words) or any(map(text.has_own_capital, range(first, end))):
                continue
            slot = _cut_slot(text, first, end)
            if slot.written.lower() != " ".join(words) or (words[-1] in STOP_WORDS and self._happens(0.85)):
                continue
            if any(count_phrase(word.capitalize()) > count_phrase(word) for word in words):
                continue
            repeats = [count_phrase(" ".join(words[index : index + 2])) for index in range(len(words) - 1)]
            is_usual = self._happens(0.12 + min(repeats, default=10) / 10)
            if is_usual and all(is_ordinary(word, self._dictionary) for word in words):
                count -= 1
                yield slot

    def _find_capitalized(self, text: NamingText) -> Iterator[Slot]:
        for index in filter(text.has_own_capital, range(len(text.words))):
            yield _cut_slot(text, index, index + 1)

    def _find_unusual(self, text: NamingText) -> Iterator[Slot]:
        for index, word in enumerate(text.words):
            if word.folded.isalpha() and not is_ordinary(word.folded, self._dictionary):
                yield _cut_slot(text, index, index + 1)

    def _write_mention(self, sort: str) -> Example:
        name = self._random.choice(self._names[sort])
        part = self._random.choice(list(name.parts.values()))
        piece = _read_part(name, part)
        is_distinct = " " in piece or is_rare(piece.lower()) or (sort != "work" and self._happens(0.5))
        share = _PART_SHARES.get(part.form, 0) * (1 if sort == "work" else 2)
        if not is_distinct or not self._happens(share):
            piece = name.text.partition(" ")[2] if name.has_article and self._happens(0.25) else name.text

        written = self._misspell(piece, sort)
        # An ordinary word in lower case mostly means any such thing, and not the one in the catalog.
        is_generic = " " not in piece.removeprefix("The ") and is_ordinary(piece.split()[-1].lower(), self._dictionary)
        if self._happens(0.2 if is_generic else 0.55 if sort == "product" else 0.3):
            written = written.lower()
        elif self._happens(0.12):
            written = written.capitalize()
        source = self._random.choice(self._slots[sort])
        if piece == name.text and piece.count(" ") > name.has_article and self._happens(0.02):
            name = Name(piece := self._mistype(piece))  # A typo may also give a real word.
        return Example(source, self._decorate(source._replace(written=written), sort), name.text, piece, sort, True)

    def _misspell(self, written: str, sort: str) -> str:
        if self._happens(0.07):
            return self._mistype(written)
        if self._happens(0.04) and not written.startswith(("The ", "A ")):
            return self._respace(written)
        if self._happens(0.15 if sort == "product" else 0.02 * (" " in written)):
            return written[:-1] if written.endswith("s") and " " in written else written.removesuffix("s") + "s"
        return written

    def _mistype(self, written: str) -> str:
        words = re.findall(r"[A-Za-z]{6,}", written)
        if not words:
            return written
        word = self._random.choice(words)
        index = self._random.randrange(1, len(word) - 1)
        return written.replace(word, word[:index] + self._random.choice(("", "a", "e", "r")) + word[index + 1 :])

    def _respace(self, written: str) -> str:
        if re.search(r"\w[ -]\w", written):
            return re.sub(r"\b[ -](\w)", lambda match: match[1].lower(), written, count=1)
        return f"{written[:4]} {written[4:].title()}" if len(written) > 6 else written

    def _decorate(self, slot: Slot, sort: str) -> Slot:
        """Add what may stand beside a name without being a part of it."""
        before, written, after = slot
        if self._happens(0.06):
            return Slot(f'{before}"', written, f'"{after}')
        if self._happens(0.04):
            return Slot(f"{before.removesuffix('the ')}the {sort} ", written, after)
        if self._happens(0.03) and " " in written:
            return Slot(before, written, after.title()) if self._happens(0.5) else Slot(before.title(), written, after)
        if self._happens(0.03) and sort != "work":
            return Slot(before, f"{written}'s", f" new one{after}")
        if self._happens(0.01):
            return Slot(before, written, f": {after}")
        if self._happens(0.02) and sort != "work":
            return Slot(before, written, f" 2 times{after}")
        # Many sentences are unlike all of ours.
        if self._happens(0.1) and (sort != "work" or not written.islower()):
            return self._random.choice(self._capitalized)._replace(written=written)
        return slot

    def _write_coincidence(self, slot: Slot, sort: str, *, may_be_whole: bool) -> Example:
        """Return an example with a name that only happens to have the words of a slot."""
        part = slot.written.title()
        if self._happens(0.004):
            slot = Slot(f'{slot.before}"', slot.written, f'"{slot.after}')
        if self._happens(0.12) and (may_be_whole or " " not in part) and self._is_common(part.split()[-1]):
            other_number = part[:-1] if part.endswith("s") else part + "s"
            part = self._random.choice((other_number, other_number, self._mistype(part), self._respace(part)))
            return Example(slot, slot, part, part, sort, False)
        if (
            self._happens(0.02 if " " in part else 0.25 if slot.written.istitle() else 0.05)
            and (mistyped := self._mistype(part)) != part
        ):
            return Example(slot, slot, mistyped, mistyped, sort, False)
        if len(part) <= 3 and self._happens(0.2) and not slot.written.isupper():
            part = part.upper()
        names = {f"{part} {_FILLER}": 6.0, f"{part}: {_FILLER}": 0.3, f"{_FILLER}: {part}": 0.5, f"{_FILLER} {part}": 1}
        if may_be_whole:
            names |= {part: 9, f"The {part}": 4}
        (name,) = self._random.choices(list(names), list(names.values()))
        return Example(slot, slot, name, part, sort, False)

    def _write_namesake(self, sort: str) -> Example:
        """Return an example in which a thing of another sort has the name."""
        other = self._random.choice([other for other in ("person", "person", "place", "organization") if other != sort])
        source = self._random.choice(self._slots[other][: len(read_entries(other, "sentences"))])
        name = self._random.choice(self._names[other]).text
        if sort == "work" and other == "person" and self._happens(0.25):
            source = self._random.choice(self._slots[sort])  # People speak of actors and roles in the same words.
        slot = source._replace(written=name.lower() if self._happens(0.15) else name)
        if sort == "person" and " " not in (name := self._random.choice(self._names[sort]).text):
            source = self._random.choice(self._slots[sort])
            return Example(source, source._replace(written=f"{name}s"), name, name, sort, False)
        may_be_whole = self._is_common(slot.written) or (sort == "work" and self._happens(0.15))
        return self._write_coincidence(slot, sort, may_be_whole=may_be_whole)._replace(source=source)

    def _write_piece(self, sort: str) -> Example:
        """Return an example in which the name is a piece of a longer one, or has the number of a successor."""
        other = self._random.choice((sort, sort, "person", "place"))
        source = self._random.choice(self._slots[other])
        if sort == other == "work" and self._happens(0.4):
            name = self._random.choice(self._names[sort]).text
            slot = Slot(source.before, name.lower() if self._happens(0.3) else name, f" 2{source.after}")
            return Example(source, slot, name, name, sort, False)
        longer = NamingText(self._random.choice([name.text for name in self._names[other] if _is_compound(name)]))
        first = self._random.choice(longer.list_telling(0, len(longer.words)))
        size = 2 if first + 2 <= len(longer.words) > 2 and self._happens(0.3) else 1
        before, written, after = _cut_slot(longer, first, first + size)
        slot = Slot(source.before + before, written, after + source.after)
        return self._write_coincidence(slot, sort, may_be_whole=True)._replace(source=source)


def _is_compound(name: Name) -> bool:
    return " " in name.text and ":" not in name.text and sum(word.folded not in STOP_WORDS for word in name.words) > 1


def _read_part(name: Name, part: Part) -> str:
    return name.text[name.words[part.first].start : name.words[part.end - 1].end]

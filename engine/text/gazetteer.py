"""The known names of a tenant: its entities and their aliases, found in a text as whole words, the longest first.

Names are separate for each owner and domain; those of the organization are shared. They are compared and scored like
those of typed nodes (`engine.text.names`), but never shortened or corrected: a similar name is usually a new entity.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import zip_longest
from typing import NamedTuple

from engine.model.references import ItemReference
from engine.model.state import ItemState
from engine.text.analyzer import STOP_WORDS, compose, fold
from engine.text.english import read_words
from engine.text.english.names import SORTS
from engine.text.names.features import Dictionary, NameType, read_case
from engine.text.names.forms import Form, Name, Part
from engine.text.names.places import NamingText, Place, Spelling
from engine.text.names.scoring import score_place
from engine.text.names.usage import is_listed
from engine.text.names.words import split_words
from engine.text.nicknames import strip_title
from engine.text.speakers import is_unnamed_speaker
from engine.text.spellings import fold_spelling

ORGANIZATION = "organization"

_ORDINARY_WORDS = read_words("words.gazetteer.ordinary_words")
_GIVEN_NAMES = read_words("given_names.common")
_FAMILIAR = 2.0
"""The log odds that a name gains in a chat: unlike most of a catalog, an entity is what its owner talks about."""
_MIN_UNLISTED_LETTERS = 4
"""A shorter word that the dictionary lacks is usually a clipped one, such as "app"."""
_MAX_ACRONYM_LENGTH = 3
"""Letters of a name in capitals that counts only as written: "IT", "WHO"."""


@dataclass(frozen=True, slots=True)
class EntityRef:
    """An entity to link to: by its id, or by its external key if the same batch creates it. `named_by` is its owner,
    unless somebody else has changed it. `is_extracted`: it is still as it was found in a text."""

    name: str
    id: str | None = None
    key: str | None = None
    category: str | None = None
    named_by: str | None = None
    aliases: tuple[str, ...] = ()
    is_extracted: bool = False

    @property
    def identity(self) -> tuple[str | None, ...]:
        """What stays the same when the entity changes."""
        return (self.id,) if self.id else (self.key, self.named_by)

    @property
    def reference(self) -> ItemReference:
        return ItemReference(id=self.id) if self.id else ItemReference(key=self.key, kind="Entity")


BLOCKED = EntityRef("")
"""Stands for a name whose entity was retired: it is neither mentioned nor created again."""


@dataclass(slots=True)
class _SurfaceForm:
    """One name of an entity, with the keys of its words."""

    name: str
    keys: list[str]
    entity: EntityRef
    _split_name: Name | None = None

    def locate(self, text: NamingText, first: int) -> _Occurrence | None:
        """Return the occurrence of the name from the word with the index `first` on, if there is one."""
        end = first + len(self.keys)
        if text.keys[first:end] != self.keys:
            return None
        name = self._split_name = self._split_name or Name(self.name)
        place = text.compare(first, end, name, Part(0, len(self.keys), Form.WHOLE))
        if place is None or place.spelling > (
            Spelling.PLURAL if _has_plural(self.name, self.entity) else Spelling.SAME
        ):
            return None

        # Signs tell ".NET" from "net", and a possessive tells "Ann's" from "Ann".
        last = text.words[end - 1]
        own_last = name.words[-1]
        start = text.words[first].start
        stop = last.end - len("'s") * (last.is_possessive and not own_last.is_possessive)
        if not text.text.endswith(name.text[: name.words[0].start].lstrip(), 0, start):
            return None
        if own_last.is_possessive and not last.is_possessive:
            return None
        if place.spelling is Spelling.SAME and last.folded != own_last.folded:
            return None
        signs = name.text[own_last.end :].rstrip()
        stop += len(signs) * text.text.startswith(signs, stop)
        is_literal = fold_for_lookup(text.text[start:stop]) == fold_for_lookup(self.name)
        return _Occurrence(start, stop, is_literal, place, self.entity)


class _Occurrence(NamedTuple):
    """Some characters of a text with the name of an entity. `is_literal`: they differ at most in case and accents."""

    start: int
    end: int
    is_literal: bool
    place: Place
    entity: EntityRef


def _has_plural(name: str, entity: EntityRef) -> bool:
    """Roberts isn't Robert, and Windows isn't a window. But Ridge Tents are the Ridge Tent."""
    return " " in name and name.rpartition(" ")[2][:1].isupper() and entity.category != "person"


def _is_meant(text: NamingText, occurrence: _Occurrence, dictionary: Dictionary | None, *, is_edited: bool) -> bool:
    """Return whether an occurrence is the name, and not an ordinary word."""
    place = occurrence.place
    name = place.expected
    written = text.text[occurrence.start : occurrence.end]
    if name.isupper() and len(name) <= _MAX_ACRONYM_LENGTH and not written.startswith(name):
        return False
    if (word := find_only_word(written)) is None:
        return True

    case = read_case(text, place)
    is_common = dictionary is not None and dictionary(word)
    if is_ordinary_word(name) and (case != "capital" or written != name):
        return False
    if is_edited and written.split()[-1].islower():
        return dictionary is not None and not is_common and len(word) >= _MIN_UNLISTED_LETTERS
    if dictionary is None or not is_common:
        return True
    if is_edited and written.split() != name.split():
        return False
    # The dictionary also has words that nobody uses, and people type their friends' names in lower case.
    if not is_edited and (case != "lower" or name.islower() or word in _GIVEN_NAMES or not is_listed(word)):
        return True
    category = occurrence.entity.category or ""
    type_ = NameType(category if category in SORTS else "")
    return score_place(text, place, type_, dictionary) + _FAMILIAR * (not is_edited or bool(type_.sort)) >= 0


def find_only_word(name: str) -> str | None:
    """Return the word of a name that has only one besides stop words, such as "The Office", in lower case. Return None
    for others, and for a word that can't be a common one: "S3", "docs.rs", or one in a script without capitals."""
    words = [word for word in name.lower().split() if word not in STOP_WORDS] or name.lower().split()
    return words[0] if len(words) == 1 and words[0].isalpha() and words[0].islower() else None


@dataclass(slots=True)
class Lexicon:
    """Maps names to entities. If two entities share a name, the one that was added first is found in texts."""

    _by_name: dict[str, list[EntityRef]] = field(default_factory=dict)
    _by_word: dict[str, dict[str | None, list[_SurfaceForm]]] = field(default_factory=dict)
    """By the first word, and then by the second if there is one: hundreds of products begin with their maker."""
    _by_part: dict[str, list[EntityRef]] = field(default_factory=dict)
    _by_spelling: dict[str, EntityRef] = field(default_factory=dict)

    def add(self, name: str, entity: EntityRef) -> None:
        folded = fold_for_lookup(name)
        namesakes = self._by_name.get(folded)
        if not folded:
            return
        if (spelling := fold_spelling(name)) != folded and entity is not BLOCKED:
            self._by_spelling.setdefault(spelling, entity)
        if name == entity.name and " " in folded and "'s " not in folded:
            for part in strip_title(folded).split():
                self._by_part.setdefault(part, []).append(entity)
        if namesakes and namesakes[0] is not BLOCKED:
            namesakes += [entity] if entity is not BLOCKED else []
            return
        self._by_name[folded] = [entity]
        # In a text, "the user" is anybody who uses something.
        keys = [] if is_unnamed_speaker(folded) else _list_keys(name)
        # A single Chinese character is a part of too many words to be found in a text.
        if entity is not BLOCKED and keys and (len(folded) > 1 or folded.isascii()):
            surfaces = self._by_word.setdefault(keys[0], {}).setdefault(keys[1] if len(keys) > 1 else None, [])
            surfaces.append(_SurfaceForm(compose(name), keys, entity))

    @property
    def is_empty(self) -> bool:
        return not self._by_name

    def get(self, name: str) -> EntityRef | None:
        return next(iter(self.get_all(name)), None)

    def get_all(self, name: str) -> Sequence[EntityRef]:
        return self._by_name.get(fold_for_lookup(name), ())

    def get_by_spelling(self, name: str) -> EntityRef | None:
        """Return an entity whose name differs from this one only in punctuation, or by a plural."""
        if entity := self.get(spelling := fold_spelling(name)) or self._by_spelling.get(spelling):
            return entity
        text = NamingText(name)
        occurrences = self.find_at(text, 0) if text.words else ()
        whole = (0, len(text.text))
        return next((occurrence.entity for occurrence in occurrences if occurrence[:2] == whole), None)

    def get_by_part(self, word: str) -> Sequence[EntityRef]:
        """Return the entities with a name of several words, of which this is one."""
        return self._by_part.get(fold_for_lookup(word), ())

    def find_at(self, text: NamingText, first: int) -> Sequence[_Occurrence]:
        """Return the names that a text has from the word with an index on."""
        surfaces = self.list_surfaces(text, first)
        return [occurrence for surface in surfaces if (occurrence := surface.locate(text, first))]

    def list_starts(self, text: NamingText) -> list[int]:
        """Return the indexes of the words with which a name may begin."""
        return [
            index
            for index, (key, following) in enumerate(zip_longest(text.keys, text.keys[1:]))
            if (by_second_word := self._by_word.get(key)) and (None in by_second_word or following in by_second_word)
        ]

    def list_surfaces(self, text: NamingText, first: int) -> Sequence[_SurfaceForm]:
        """Return the names that begin like the text at the word with an index."""
        if (by_second_word := self._by_word.get(text.keys[first])) is None:
            return ()
        longer = by_second_word.get(text.keys[first + 1], ()) if first + 1 < len(text.keys) else ()
        return (*by_second_word.get(None, ()), *longer)


def _list_keys(name: str) -> list[str]:
    return [word.key for word in split_words(compose(name))]


def fold_name(name: str) -> str:
    """Return a name in the form that is part of external keys, which never changes: without case, and with single
    spaces."""
    return " ".join(name.casefold().replace("’", "'").split())


def fold_for_lookup(name: str) -> str:
    """Return a name in the form in which it is looked up."""
    return " ".join(fold(compose(name)).text.split())


def find_entities(
    text: str, lexicons: Sequence[Lexicon], dictionary: Dictionary | None = None, *, is_edited: bool = False
) -> Iterator[tuple[int, int, EntityRef]]:
    """Iterate over the known names in a composed text as start, end and entity. Of equally long names, the first
    lexicon's wins. In a text that `is_edited`, names have their capitals."""
    filled = [lexicon for lexicon in lexicons if not lexicon.is_empty]
    if not filled:
        return
    naming = NamingText(text)
    outer = None
    for first in sorted({first for lexicon in filled for first in lexicon.list_starts(naming)}):
        # An entity of the organization is in the lexicon of its owner too.
        surfaces: dict[object, _SurfaceForm] = {}
        for surface in (surface for lexicon in filled for surface in lexicon.list_surfaces(naming, first)):
            surfaces.setdefault((surface.name, surface.entity.identity), surface)

        occurrences = [occurrence for surface in surfaces.values() if (occurrence := surface.locate(naming, first))]
        occurrences.sort(key=lambda occurrence: (-occurrence.end, not occurrence.is_literal))
        for occurrence in occurrences:
            is_covered = outer is not None and _covers(outer, occurrence)
            if not is_covered and _is_meant(naming, occurrence, dictionary, is_edited=is_edited):
                outer = occurrence._replace(end=max(occurrence.end, outer.end if outer else 0))
                yield occurrence.start, occurrence.end, occurrence.entity


def _covers(outer: _Occurrence, inner: _Occurrence) -> bool:
    """A name takes its words. But a fact's object such as "cafe lumo beans" leaves them to the Café Lumo."""
    name = inner.place.expected
    is_shorter = inner.end <= outer.end and inner[:2] != outer[:2]
    is_described = is_shorter and outer.place.expected.islower() and " " in name and name.istitle()
    return inner.start < outer.end and not is_described


def has_name(text: str, name: str) -> bool:
    """Return whether a text has a name in any spelling by which an entity is found."""
    surface = _SurfaceForm(compose(name), _list_keys(name), EntityRef(name))
    naming = NamingText(text)
    return bool(surface.keys) and any(surface.locate(naming, first) for first in range(len(naming.words)))


@dataclass(slots=True)
class _EntityVersion:
    state: ItemState
    successor: int
    is_changed_by_others: bool
    is_unused: bool

    @property
    def is_replaced(self) -> bool:
        return self.state.retired or self.successor > 0


class Gazetteer:
    """All entities of a tenant by their names, updated with each new version. Not safe for several threads.

    If two entities share a name, one that was named by people wins over one that was found in a text, and then the
    older one.
    """

    def __init__(self) -> None:
        self._entities: dict[int, _EntityVersion] = {}
        self._roots_by_scope: dict[tuple[str, str], dict[int, None]] = {}
        self._lexicons: dict[tuple[str, str], Lexicon] = {}

    def __len__(self) -> int:
        return len(self._entities)

    def update(
        self, states: Sequence[ItemState], successors: Mapping[int, int], changed_by_others: Collection[int] = (),
        unused: Collection[int] = (),
    ) -> None:  # fmt: skip
        """Add the newest versions of entities. `successors` maps retired and superseded entities to those that replaced
        them, by root. `changed_by_others` are the roots of those whose version somebody else than the owner wrote.
        The `unused` ones have ended with their last mention, and their names are free."""
        for state in sorted(states, key=lambda state: state.root):
            is_new = state.root not in self._entities
            entity = self._entities[state.root] = _EntityVersion(
                state, successors.get(state.root, 0), state.root in changed_by_others, state.root in unused
            )
            for scope in _scopes(state):
                roots = self._roots_by_scope.setdefault(scope, {})
                last_root = next(reversed(roots), 0)
                roots[state.root] = None
                lexicon = self._lexicons.get(scope)
                if (
                    is_new
                    and is_extracted(state)
                    and not entity.is_replaced
                    and state.root > last_root
                    and lexicon is not None
                ):
                    self._add_names(lexicon, entity)
                else:
                    # This may change the entity of its names, and of others too: rebuild the lexicon when needed.
                    self._lexicons.pop(scope, None)

    def lexicons(self, owner: str, domain: str) -> tuple[Lexicon, Lexicon]:
        """Return the names of that owner and domain, and those of the organization."""
        return self._lexicon((owner, domain)), self._lexicon(("", ORGANIZATION))

    def _lexicon(self, scope: tuple[str, str]) -> Lexicon:
        if (lexicon := self._lexicons.get(scope)) is None:
            lexicon = self._lexicons[scope] = Lexicon()
            entities = [self._entities[root] for root in sorted(self._roots_by_scope.get(scope, ()))]
            for entity in sorted(entities, key=lambda entity: (entity.is_replaced, is_extracted(entity.state))):
                self._add_names(lexicon, entity)
        return lexicon

    def _add_names(self, lexicon: Lexicon, entity: _EntityVersion) -> None:
        entity_ref = self._resolve(entity)
        for name in () if entity.is_unused else _names(entity.state):
            lexicon.add(name, entity_ref)

    def _resolve(self, entity: _EntityVersion) -> EntityRef:
        """Return the entity, or the one that replaced it, or `BLOCKED` if there is none."""
        visited: set[int] = set()
        while entity.is_replaced and entity.successor in self._entities and entity.successor not in visited:
            visited.add(entity.successor)
            successor = self._entities[entity.successor]
            if not _is_shared_with(successor.state, entity.state):
                break
            entity = successor
        if entity.state.retired:
            return BLOCKED
        return to_entity_ref(entity.state, named_by=None if entity.is_changed_by_others else entity.state.owner)


def to_entity_ref(state: ItemState, *, named_by: str | None = None) -> EntityRef:
    category = state.properties.get("category")
    return EntityRef(
        str(state.properties.get("name", "")),
        id=state.id,
        category=category if isinstance(category, str) else None,
        named_by=named_by,
        aliases=tuple(_names(state)[1:]),
        is_extracted=is_extracted(state),
    )


def is_ordinary_word(name: str) -> bool:
    """Return whether the name is an ordinary word as well, and so unsuitable as an alias."""
    return fold_name(name) in _ORDINARY_WORDS or fold_name(name) in STOP_WORDS


def external_key(name: str, domain: str) -> str:
    """Return the external key of an entity that is found in a text."""
    return f"{domain}/{fold_name(name)}"


def is_extracted(state: ItemState) -> bool:
    """Return whether the entity is still as it was found in a text: nobody has named or changed it."""
    name = state.properties.get("name")
    key = external_key(name, state.domain) if isinstance(name, str) else None
    return state.version == 1 and state.properties.get("external_key") == key


def _is_shared_with(successor: ItemState, entity: ItemState) -> bool:
    """Return whether everybody who sees an entity sees its successor too."""
    return successor.domain == ORGANIZATION or (entity.domain != ORGANIZATION and successor.owner == entity.owner)


def _scopes(state: ItemState) -> list[tuple[str, str]]:
    own = (state.owner, state.domain)
    return [own, ("", ORGANIZATION)] if state.domain == ORGANIZATION else [own]


def _names(state: ItemState) -> list[str]:
    name, aliases = state.properties.get("name"), state.properties.get("aliases")
    names = [name, *(aliases if isinstance(aliases, list) else ())]
    return [name for name in names if isinstance(name, str)]

"""The known names of a tenant: its entities and their aliases, found in a text as whole words, the longest first.

Names are separate for each owner and domain; those of the organization are shared. A name that is also an ordinary word
("Will", "Slack") counts only as written, and not where any word would be capitalized.
"""

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from engine.model.references import ItemReference
from engine.model.state import ItemState
from engine.text.analyzer import STOP_WORDS, WORD_START, FoldedText, WholeWords, compose, fold
from engine.text.english import read_words
from engine.text.nicknames import strip_title
from engine.text.speakers import is_unnamed_speaker
from engine.text.spellings import fold_spelling

ORGANIZATION = "organization"

_ORDINARY_WORDS = read_words("words.gazetteer.ordinary_words")
_SENTENCE_START = re.compile(r"(?:\A|[.!?…:;\n\r\"“”«»()\[\]{}*•|>—])\s*\Z")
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
    """One name of an entity, as written and folded, and what finds it, created when first needed."""

    name: str
    folded: str
    entity: EntityRef
    words: WholeWords | None = None

    def match_end(self, text: str, folded: FoldedText, start: int) -> int:
        """Return where the name ends in the folded text if it occurs at `start`, else 0."""
        if self.words is None:
            self.words = WholeWords(self.folded)
        first_word = WORD_START.search(self.folded)
        span = self.words.match(folded.text, start - (first_word.start() if first_word else 0))
        if span is None or folded.text.startswith(("+", "#"), span[1]):  # "C" isn't a part of "C++" and "C#".
            return 0
        return span[1] if self._is_name(text, *map(folded.offsets.__getitem__, span)) else 0

    def _is_name(self, text: str, start: int, end: int) -> bool:
        occurrence = text[start:end]
        if self.folded in STOP_WORDS or self.folded in _ORDINARY_WORDS:
            is_as_written = occurrence == self.name and any(map(str.isupper, occurrence))
            return is_as_written and not _SENTENCE_START.search(text, max(0, start - 8), start)
        return not (self.name.isupper() and len(self.name) <= _MAX_ACRONYM_LENGTH) or occurrence == self.name


@dataclass(slots=True)
class Lexicon:
    """Maps names to entities. If two entities share a name, the one that was added first is found in texts."""

    _by_name: dict[str, list[EntityRef]] = field(default_factory=dict)
    _by_word: dict[str, list[_SurfaceForm]] = field(default_factory=dict)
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
        first = None if is_unnamed_speaker(folded) else WORD_START.search(folded)
        # A single Chinese character is a part of too many words to be found in a text.
        if entity is not BLOCKED and first and (len(folded) > 1 or folded.isascii()):
            surfaces = self._by_word.setdefault(first[0], [])
            surfaces.append(_SurfaceForm(compose(name), folded, entity))
            surfaces.sort(key=lambda surface: -len(surface.folded))

    def get(self, name: str) -> EntityRef | None:
        return next(iter(self.get_all(name)), None)

    def get_all(self, name: str) -> Sequence[EntityRef]:
        return self._by_name.get(fold_for_lookup(name), ())

    def get_by_spelling(self, name: str) -> EntityRef | None:
        """Return an entity whose name differs from this one only in punctuation."""
        return self.get(spelling := fold_spelling(name)) or self._by_spelling.get(spelling)

    def get_by_part(self, word: str) -> Sequence[EntityRef]:
        """Return the entities with a name of several words, of which this is one."""
        return self._by_part.get(fold_for_lookup(word), ())

    def has_first_word(self, word: str) -> bool:
        """Return whether a name begins with that word."""
        return word in self._by_word

    def longest_match(self, word: str, text: str, folded: FoldedText, start: int) -> tuple[int, EntityRef | None]:
        """Return the end and the entity of the longest name that occurs at `start` of the folded text and begins with
        `word`, or 0 and None."""
        for surface in self._by_word.get(word, ()):
            if end := surface.match_end(text, folded, start):
                return end, surface.entity
        return 0, None


def fold_name(name: str) -> str:
    """Return a name in the form that is part of external keys, which never changes: without case, and with single
    spaces."""
    return " ".join(name.casefold().replace("’", "'").split())


def fold_for_lookup(name: str) -> str:
    """Return a name in the form in which it is looked up."""
    return " ".join(fold(compose(name)).text.split())


def find_entities(text: str, lexicons: Sequence[Lexicon]) -> Iterator[tuple[int, int, EntityRef]]:
    """Iterate over the known names in a composed text as start, end and entity. Of equally long names, the first
    lexicon's wins."""
    folded, covered_end = fold(text), 0
    for match in WORD_START.finditer(folded.text):
        word, start = match[0], match.start()
        if start < covered_end or not (candidates := [lexicon for lexicon in lexicons if lexicon.has_first_word(word)]):
            continue
        matches = [lexicon.longest_match(word, text, folded, start) for lexicon in candidates]
        end, entity = max(matches, key=lambda candidate: candidate[0])
        if entity is not None:
            covered_end = end
            yield folded.offsets[start], folded.offsets[end], entity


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

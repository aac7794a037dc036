"""Find or create the entities that a corrected fact names, and lead its SUBJECT and OBJECT relations to them."""

from dataclasses import replace

from engine.database.write.decide import items
from engine.database.write.decide.decision import neighbours
from engine.database.write.decide.staged_view import StagedView
from engine.model.commands import Link, NameEntity, Principal, ReviseItem
from engine.model.events import ItemRecorded, RelationRetired
from engine.model.item_names import NameQuery, normalize_name
from engine.model.state import ItemState
from engine.text.english import read_words
from engine.text.entity_patterns import MAX_NAME_LENGTH
from engine.text.speakers import is_unnamed_speaker
from memql.types.values import instant

_NO_NAMES = read_words("words.entity_patterns.no_names") | read_words("words.verb_groups.adverbs")


def is_name(text: str) -> bool:
    """Return whether a text is written like a name: "Rio de Janeiro", but not "A small town" or "Nobody"."""
    words = text.split()
    if not words or is_unnamed_speaker(f"the {text.lower().removeprefix('the ')}"):
        return False
    if text.lower() in _NO_NAMES:
        return False
    return any(map(str.isalpha, text)) and not words[0].islower() and not words[-1].islower()


def list_names(entity: ItemState) -> list[str]:
    """Return the name and the aliases of an entity, the longest first."""
    return sorted([str(entity.properties.get("name")), *_read_aliases(entity)], key=len, reverse=True)


class FactEntities:
    """Adds the changes for one version of a fact to `view`, which has that version."""

    def __init__(self, view: StagedView, fact: ItemRecorded, principal: Principal) -> None:
        self._view, self._fact = view, fact
        # An entity for a colleague's fact of the organization has the owner of that fact.
        self._principal = replace(principal, owners=principal.owners | {fact.owner})
        self._can_see = principal.can_see

    def read_linked(self, kind: str) -> ItemState | None:
        entities = map(self._view.item_by_root, neighbours(self._view, kind, self._fact.root))
        return next((each for each in entities if self._can_see(each.owner, each.domain)), None)

    def find(self, name: str, like: ItemState | None = None) -> list[ItemState]:
        """Return the entities that fit a name best, of those that every reader of the fact sees: by the category of
        `like`, then the fact's own domain, then a name before an alias."""
        fact, key = self._fact, normalize_name(name)
        query = NameQuery(key, ("Entity",), frozenset([fact.owner]), includes_organization=True, limit=None)
        entities = [
            each
            for each in self._view.items_named(query)
            if each.domain in (fact.domain, "organization")
            and each.valid_to > self._view.recorded_at
            and not (each.retired or each.erased)
            and key in map(normalize_name, list_names(each))
        ]

        def rank(entity: ItemState) -> tuple[bool, ...]:
            is_alike = like is not None and like.properties.get("category") == entity.properties.get("category")
            return is_alike, entity.domain == fact.domain, normalize_name(str(entity.properties.get("name"))) == key

        best = max(map(rank, entities), default=())
        return [each for each in entities if rank(each) == best]

    def create(self, name: str, like: ItemState | None) -> list[ItemState]:
        """Create an entity with the category of `like`, unless the name is unfit. It is derived from the fact, so that
        an erasure of the fact takes its name along."""
        if not name.strip() or len(name) > MAX_NAME_LENGTH or not name.isprintable():
            return []
        fact, start, root = self._fact, instant(self._fact.valid_from), self._view.next_dense
        entity = NameEntity.model_validate({
            "name": name, "category": like and like.properties.get("category"), "owner": fact.owner,
            "domain": fact.domain, "valid_from": min(start, instant(self._view.recorded_at)),
            "links": (Link(kind="DERIVED_FROM", target=fact.id, valid_from=start),),
        })  # fmt: skip
        self._view.add_events(items.create_item(self._view, entity, self._principal).events)
        return [self._view.item_by_root(root)]

    def link(self, kind: str, candidates: list[ItemState]) -> None:
        """Replace the fact's relations of this kind, unless one leads to a candidate. Several get no relation."""
        view, fact = self._view, self._fact
        relations = [each for each in view.relations_at(fact.root) if (each.kind, each.source) == (kind, fact.root)]
        if {each.target for each in relations} & {each.root for each in candidates}:
            return
        view.add_events([RelationRetired(each.id, each.root, each.row) for each in relations])
        if len(candidates) == 1:
            view.relate(fact.root, kind, candidates[0].root, fact.valid_from)

    def move_role(self, subject: ItemState, old: ItemState, new: ItemState | None) -> None:
        """Give an alias such as "Ann's manager" to the new object: later messages find the person by it."""
        view, fact = self._view, self._fact
        roles = {f"{name}'s {fact.properties.get('qualifier')}" for name in list_names(subject)}
        moved = [alias for alias in _read_aliases(old) if alias in roles]
        for entity, added in ((old, []), (new, moved)) if moved else ():
            if entity is None or (entity.owner, entity.domain) != (fact.owner, fact.domain):
                continue
            if entity.retired or entity.erased or entity.valid_to <= view.recorded_at:
                continue
            aliases = [alias for alias in _read_aliases(entity) if alias not in moved] + added
            change = ReviseItem(id=entity.id, set={"aliases": aliases or None})
            view.add_events(items.revise_item(view, change, self._principal).events)
            if added and fact.root not in neighbours(view, "DERIVED_FROM", entity.root):
                view.relate(entity.root, "DERIVED_FROM", fact.root, fact.valid_from)


def _read_aliases(entity: ItemState) -> list[str]:
    aliases = entity.properties.get("aliases")
    return list(map(str, aliases)) if isinstance(aliases, list) else []

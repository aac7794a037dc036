"""Decide which node a name in a claim means. The result depends on the claims and on people, but not on their order.

A name means the node to which people have given it. Else it means what claims call so too, or have renamed, and
else a thing of its own. A name with several meanings waits. A namesake has a key of its own.
Nothing is merged by similarity.
"""

from collections.abc import Iterator
from functools import cache

from engine.database.read.node_names import NameTable
from engine.memory.lifecycle.claims.named_nodes import NodeLookup, exists
from engine.memory.reads.overrides import is_forgotten
from engine.memory.reads.stored_claims import StoredClaims
from engine.model.claims import Claim, Thing, gives_name, read_audience
from engine.model.state import ItemState
from engine.text.names.identity import create_identity_key
from memql.catalog.extraction_rules import find_audience

Target = int | str
"""The root of a node, or the key of a thing that has none yet."""


class Resolver:
    def __init__(self, claims: StoredClaims, table: NameTable) -> None:
        self._claims = claims
        self._view = claims.view
        self.lookup = NodeLookup(claims.view, table)
        self._things: dict[str, Thing] = {}
        """One spelling for each key that was met."""
        self.resolve = cache(self._resolve)
        self._find_meanings = cache(self._list_meanings)
        self._reach = cache(self._list_reachable)
        self.list_family = cache(self._list_family)
        self._find_by_aliases = cache(self._list_aliased_nodes)
        self._find_node = cache(self._find_own_node)

    def _resolve(self, thing: Thing) -> Target | None:
        """Return what a thing is; None if that is ambiguous, or if people have deleted its node."""
        targets: set[Target] = set()
        for end in self._find_ends(thing):
            targets.update(
                [end] if isinstance(end, int) else self._find_by_aliases(end) or [self._find_node(end) or end]
            )
        if len(targets) != 1:
            return None
        target = targets.pop()
        return target if isinstance(target, str) or exists(self._view, self.read_node(target)) else None

    def find_shared(self, thing: Thing) -> int | None:
        """Return the organization's node to which a private text points. Its claims may be in another journal."""
        if isinstance(located := self._locate(thing), int):
            return located if exists(self._view, self.read_node(located)) else None
        holders = self.lookup.find(thing)
        nodes = holders.current or holders.renamed
        return nodes[0].root if len(nodes) == 1 else None

    def read_node(self, root: int) -> ItemState:
        return self._view.last_known_items([root])[0]

    def _list_family(self, key: str) -> frozenset[str]:
        """Return a key with all that aliases and new names connect with it. Only these can change what it means."""
        keys = {key}
        pending = [key]
        while pending:
            known = pending.pop()
            claims = [*self._list_namings("subject_key", known), *self._list_namings("object_key", known)]
            things = [each for claim in claims for each in (claim.statement.subject, claim.statement.other) if each]
            for thing in (thing for thing in things if thing.key not in keys):
                self._things.setdefault(thing.key, thing._replace(node=""))
                keys.add(thing.key)
                pending.append(thing.key)
        return frozenset(keys)

    # From names to their meanings

    def _locate(self, thing: Thing) -> Target:
        """Return the node that the model has recognized, for as long as it exists, and else the key."""
        self._things.setdefault(thing.key, thing._replace(node=""))
        root = self._view.root_of(thing.node) if thing.node else 0
        node = self.read_node(root) if root else None
        if node is None or node.erased or find_audience(node.owner, node.domain) != read_audience(thing.key):
            return thing.key
        return root if exists(self._view, node) or self._is_deleted_by_people(node) else thing.key

    def _list_namings(self, name: str, key: str) -> Iterator[Claim]:
        claims = self._claims.find_by_key(name, key)
        return (claim for claim in claims if gives_name(claim.statement))

    def _list_meanings(self, target: Target) -> frozenset[Target]:
        """Return what a name means in one step; nothing for a node, or for the main name of a thing."""
        if isinstance(target, int):
            return frozenset()
        if nodes := self._find_peoples_nodes(self._things[target]):
            return frozenset(node.root for node in nodes)

        # An alias may be that of several things. An old and a new name are those of one.
        things = [claim.statement.subject for claim in self._list_namings("object_key", target)]
        statements = (claim.statement for claim in self._list_namings("subject_key", target))
        things += (
            each.other for each in statements if each.other and each.category == "value" and not each.subject.node
        )
        return frozenset(map(self._locate, things))

    def _find_peoples_nodes(self, thing: Thing) -> list[ItemState]:
        if thing.is_namesake:
            return []
        holders = self.lookup.find(thing)
        if holders.current:
            return [node for node in holders.current if not self._has_name_from_claims(node, thing.name)]
        nodes = [node for node in holders.renamed if not self._has_name_from_claims(node)]
        return nodes or [node for node in holders.deleted if self._is_deleted_by_people(node)][-1:]

    def _list_aliased_nodes(self, key: str) -> set[int]:
        """Return the nodes to which people have given an alias of a thing as their name: a record may have only the
        abbreviation."""
        claims = (claim for name in self._reach(key) for claim in self._list_namings("subject_key", str(name)))
        aliases = (claim.statement.other for claim in claims if not claim.statement.subject.node)
        lists = (self._find_peoples_nodes(alias) for alias in aliases if alias)
        return {nodes[0].root for nodes in lists if len(nodes) == 1 and exists(self._view, nodes[0])}

    def _has_name_from_claims(self, node: ItemState, name: str | None = None) -> bool:
        """Return whether claims have given a node this name, or without one its main name."""
        statements = (link.claim.statement for link in self._claims.list_links(node.root) if link.is_applied)
        if name is None:
            return any(statement.category == "name" for statement in statements)

        identity = create_identity_key(name)
        names = {each.value for each in statements if each.category == "name" or gives_name(each)}
        return any(create_identity_key(str(each)) == identity for each in names)

    def _is_deleted_by_people(self, node: ItemState) -> bool:
        return is_forgotten(self._view, node) if node.retired else node.valid_to <= self._view.now

    def _list_reachable(self, start: Target) -> frozenset[Target]:
        reached = {start}
        pending = [start]
        while pending:
            new = self._find_meanings(pending.pop()) - reached
            reached |= new
            pending += new
        return frozenset(reached)

    def _find_ends(self, thing: Thing) -> set[Target]:
        """Return the nodes and main names to which a thing leads. Names that lead to each other count as the first."""
        reachable = self._reach(self._locate(thing))
        ends = (each for each in reachable if all(each in self._reach(other) for other in self._reach(each)))
        return {min(self._reach(end), key=str) for end in ends}

    # From a main name to the node that its claims have filled

    def _find_own_node(self, key: str) -> int:
        """Return the root of the node of a thing, or 0. If the claims of a node have come to mean several things, it
        stays with that of the oldest."""
        claims = [claim for each in self.list_family(key) for claim in self._claims.find_by_key("subject_key", each)]
        for root in sorted(self._claims.find_nodes(claims)):
            links = self._claims.list_links(root)
            namings = (link.claim for link in links if link.is_applied and link.claim.statement.category == "name")
            things = (claim.statement.subject for claim in namings if self._claims.counts(claim))
            meanings = (self._find_ends(thing) for thing in things if not isinstance(self._locate(thing), int))
            node = self.read_node(root)
            if next(meanings, None) == {key} and (exists(self._view, node) or self._is_deleted_by_people(node)):
                return root
        return 0

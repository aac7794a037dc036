"""Decide which node a name in a claim means. The result depends on the claims and on people, but not on their order.

A name means the node to which people have given it. Else it means what claims call so too, or have renamed to it, and
else a thing of its own. A name with several meanings waits. Nothing is merged by similarity.
"""

from collections.abc import Iterator
from functools import cache
from typing import TypeAlias

from engine.database.read.node_names import NameTable
from engine.memory.lifecycle.claims.named_nodes import NodeLookup, exists
from engine.memory.reads.overrides import is_forgotten
from engine.memory.reads.stored_claims import StoredClaims
from engine.model.claims import Claim, Thing, gives_name, read_audience
from engine.model.state import ItemState
from engine.text.names.identity import create_identity_key
from memql.catalog.extraction_rules import find_audience

Target: TypeAlias = int | str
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
        self._find_node = cache(self._find_own_node)

    def _resolve(self, thing: Thing) -> Target | None:
        """Return what a thing is; None if that is ambiguous, or if people have deleted its node."""
        targets = {self._find_node(each) or each if isinstance(each, str) else each for each in self._find_ends(thing)}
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

    def list_dependent_keys(self, key: str) -> set[str]:
        """Return a key with those that may mean the same because of it: its aliases and new names, and theirs."""
        keys = {key}
        pending = [key]
        while pending:
            others = (claim.statement.other for claim in self._list_namings("subject_key", pending.pop()))
            new = {other.key for other in others if other} - keys
            keys |= new
            pending += new
        return keys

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
        thing = self._things[target]
        holders = self.lookup.find(thing)

        nodes = [node for node in holders.current if not self._has_name_from_claims(node, thing.name)]
        if not holders.current:
            nodes = [node for node in holders.renamed if not self._has_name_from_claims(node)]
            nodes = nodes or [node for node in holders.deleted if self._is_deleted_by_people(node)][-1:]
        if nodes:
            return frozenset(node.root for node in nodes)
        return frozenset(self._locate(claim.statement.subject) for claim in self._list_namings("object_key", target))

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
        claims = [
            claim for each in self.list_dependent_keys(key) for claim in self._claims.find_by_key("subject_key", each)
        ]
        for root in sorted(self._claims.find_nodes(claims)):
            links = self._claims.list_links(root)
            namings = (link.claim for link in links if link.is_applied and link.claim.statement.category == "name")
            things = (claim.statement.subject for claim in namings if self._claims.counts(claim))
            meanings = (self._find_ends(thing) for thing in things if not isinstance(self._locate(thing), int))
            node = self.read_node(root)
            if next(meanings, None) == {key} and (exists(self._view, node) or self._is_deleted_by_people(node)):
                return root
        return 0

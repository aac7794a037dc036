"""Refuse new type definitions under which existing nodes would have more readers than they say, or show their authors.

The place of each problem is a label.
"""

from collections import Counter
from collections.abc import Iterator, Set

from engine.database.write.decide.decision import DecisionView
from engine.database.write.decide.validation import MAX_PROBLEMS
from engine.database.write.uniqueness import GroupKeys
from engine.model.catalog_commands import DeclareTypes
from engine.model.commands import Command
from engine.model.state import ItemState
from memql.catalog.access_rules import to_team_owner
from memql.catalog.type_constraints import TypeConstraints
from memql.errors import Problem, Reason, Refusal

DATA_MISMATCH = "DATA_MISMATCH"


def check_exposure(view: DecisionView, keys: GroupKeys, command: Command, types: TypeConstraints) -> Refusal | None:
    """Return a refusal unless the command accepts what it exposes. An undo accepts nothing."""
    if isinstance(command, DeclareTypes) and command.accepts_exposure:
        return None

    checks = (_check_domains, _check_teams, _check_authors)
    problems = [problem for check in checks for problem in check(view, keys, types)]
    return Refusal(Reason.CONFLICT, tuple(problems[:MAX_PROBLEMS])) if problems else None


def is_of_team(item: ItemState, team: str) -> bool:
    return item.owner == to_team_owner(team) and item.domain != "organization"


def _check_domains(view: DecisionView, keys: GroupKeys, types: TypeConstraints) -> Iterator[Problem]:
    """A label gets a private type, but its nodes keep their domain."""
    were_private = {node.label for node in view.catalog.types.nodes if node.domain != "organization"}
    labels = {node.label for node in types.nodes if node.domain != "organization"} - were_private

    counts: Counter[str] = Counter()
    for item in keys.scan_labels(view.catalog, labels, view.next_dense) if labels else ():
        if item.domain == "organization" and item.valid_to > view.recorded_at:
            counts.update(_select_labels(view, item, labels))

    hint = (
        "give the type `domain: ORGANIZATION`; or apply the file with `acceptExposure`, then copy the nodes to their "
        'owners and erase the public ones, as in "Make a type private" in docs/guides/named-nodes.md'
    )
    for label, count in sorted(counts.items()):
        message = f"`{label}` would be private, but every user could still read {count:,} of its nodes"
        yield Problem(DATA_MISMATCH, message, label, hint)


def _check_teams(view: DecisionView, keys: GroupKeys, types: TypeConstraints) -> Iterator[Problem]:
    """A type gets a team, but its nodes keep their owners."""
    old_teams = {node.label: node.team for node in view.catalog.types.nodes}
    teams = {node.label: node.team for node in types.nodes if node.team not in ("", old_teams.get(node.label))}

    counts: Counter[str] = Counter()
    for item in keys.scan_labels(view.catalog, teams.keys(), view.next_dense) if teams else ():
        counts.update(label for label in _select_labels(view, item, teams.keys()) if not is_of_team(item, teams[label]))

    hint = "a node keeps its owner: apply the file with `acceptExposure`, then copy the nodes and erase the old ones"
    for label, count in sorted(counts.items()):
        message = f"{count:,} nodes of `{label}` would keep their readers, and not go to `{teams[label]}`"
        yield Problem(DATA_MISMATCH, message, label, hint)


def _check_authors(view: DecisionView, keys: GroupKeys, types: TypeConstraints) -> Iterator[Problem]:
    """A type loses its authors. Deleted nodes count too, since everybody could then read their history."""
    labels = view.catalog.types.labels_with_authors - types.labels_with_authors

    roots: dict[str, set[int]] = {}
    for version in keys.scan_shared_history(view.catalog, labels) if labels else ():
        for label in _select_labels(view, version, labels):
            roots.setdefault(label, set()).add(version.root)

    hint = "keep OWNER in one of its rules, erase the nodes, or apply the file with `acceptExposure`"
    for label in sorted(roots):
        message = (
            f"{len(roots[label]):,} present or deleted nodes of `{label}` would show their authors and their past, "
            "and pass for the organization's records"
        )
        yield Problem(DATA_MISMATCH, message, label, hint)


def _select_labels(view: DecisionView, item: ItemState, labels: Set[str]) -> Set[str]:
    return labels & {item.kind, *item.labels} if view.catalog.is_own_kind(item.kind) else set()

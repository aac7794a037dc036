"""Enforce `@caller` and `@user` on the events of a whole record: nobody but the staff writes in another user's name."""

from collections.abc import Iterator, Mapping, Sequence

from engine.database.write.decide.access import ACCESS_DENIED
from engine.database.write.decide.decision import DecisionView
from engine.model.events import ItemRecorded, RelationRecorded
from engine.model.permissions import find_types
from engine.model.principal import Principal
from engine.model.state import ItemState, RelationState, create_item_state
from memql.errors import Problem
from memql.types.field_values import to_comparable
from memql.types.values import is_identical


def is_exempt(principal: Principal) -> bool:
    return principal.admin or principal.is_staff or principal.writes_as_staff


class CallerChecker:
    """Checks one record, with the views before and after it. `user_properties` has the property with the user's ID
    for each label of nodes that stand for users."""

    def __init__(
        self, before: DecisionView, after: DecisionView, principal: Principal, user_properties: Mapping[str, str]
    ) -> None:
        self._before = before
        self._after = after
        self._principal = principal
        self._user_properties = user_properties

    def check_event(self, event: ItemRecorded | RelationRecorded) -> Iterator[Problem]:
        """Check each version, since the history shows those that a later step of the record replaces."""
        if isinstance(event, ItemRecorded):
            yield from self._check_node(create_item_state(event, 0, self._before.recorded_at))
            return
        old = self._before.relation(event.id) if event.previous else None
        if old is None or old.retired:  # Other properties tie nothing to anybody.
            yield from self._check_relation(event)

    def _check_node(self, node: ItemState) -> Iterator[Problem]:
        old = self._before.item_by_root(node.root) if node.root < self._before.next_dense else None
        old_labels = self._list_labels(old) if old and not old.retired else ()

        for type_ in find_types(self._before.catalog, node.kind, node.labels):
            for field in type_.properties:
                if not (field.is_caller or field.name == self._user_properties.get(type_.label)):
                    continue
                value = node.properties.get(field.name)
                is_kept = old and type_.label in old_labels and is_identical(value, old.properties.get(field.name))
                if not (value is None or is_kept or self._is_caller(value)):
                    message = f"only the staff may give `{field.field}` another value than its writer's ID"
                    yield Problem(ACCESS_DENIED, message, field.field, f"set it to `{self._principal.id}`")

        # Its relations had no rule while it lacked the label.
        new_labels = set(self._list_labels(node)).difference(self._list_labels(old)) if old else set()
        for relation in self._after.relations_at(node.root) if new_labels else ():
            yield from self._check_relation(relation, new_labels)

    def _check_relation(
        self, relation: RelationRecorded | RelationState, new_labels: set[str] | None = None
    ) -> Iterator[Problem]:
        """Check the fields of a relation; with `new_labels`, only those that have one of these at an end."""
        for field in self._before.catalog.types.by_relation_type.get(relation.kind, ()):
            if not field.caller_end or (new_labels and new_labels.isdisjoint((field.source, field.target))):
                continue
            source = self._after.item_by_root(relation.source)
            target = self._after.item_by_root(relation.target)
            if field.source not in self._list_labels(source) or field.target not in self._list_labels(target):
                continue

            node, label = (source, field.source) if field.caller_end == "source" else (target, field.target)
            name = self._user_properties.get(label, "")
            if not self._is_caller(node.owner if name == "owner" else node.properties.get(name)):
                message = f"only the staff may connect `{field.field}` to another `{label}` than its writer's"
                yield Problem(ACCESS_DENIED, message, field.field, "connect the one that stands for you")

    def _is_caller(self, value: object) -> bool:
        user = to_comparable("ID", value)
        return isinstance(user, str) and self._principal.owns(user)

    def _list_labels(self, node: ItemState) -> Sequence[str]:
        return [type_.label for type_ in find_types(self._before.catalog, node.kind, node.labels)]

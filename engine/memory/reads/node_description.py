"""Describe a typed node for a language model: the values that it may get, and whose words these are.

Every text about a node is a format of this description: a context's line (`context/records/node_lines.py`), or the JSON
of a search or a tool (`node_json.py`). The formats cut values and mask secrets. Whole nodes are withheld by the view
for models (`model_view.py`), in which the node must have been read.
"""

from collections.abc import Iterable, Mapping, Sequence, Set
from dataclasses import dataclass

from engine.database.query.lazy_values import as_node
from engine.database.read.read_view import ReadView
from engine.memory.reads.user_fields import ValueSuppliers
from engine.model.state import ItemState, RelationState
from memql.catalog.prompt_rules import ModelUse, ShownProperty
from memql.types.graph_values import Datum, entity_property

BY_THE_USER = "written by the user"
BY_ANOTHER_USER = "written by another user"


@dataclass(frozen=True, slots=True)
class NodeDescription:
    """`values` and `user_properties` have the stored names of properties, and only of those in `fields`."""

    fields: Sequence[ShownProperty]
    """The offered fields that have a value, in the order of their type."""
    values: Mapping[str, Datum]
    user_properties: Set[str]
    """Those whose values are a user's words, which must not pass for the application's records."""
    foreign_properties: Set[str]
    """Those of them that a user other than the reader has supplied."""
    is_by_user: bool
    """Whether these are all values, all by the reader or all by others, so that one mark suffices."""
    is_of_another_user: bool
    """Whether the node, or some of its words, are those of a user other than the reader."""
    sharer: str
    """The owner, if the reader sees the node only by a grant."""


class NodeDescriber:
    """Describes the nodes of one view for one use."""

    def __init__(self, view: ReadView, use: ModelUse) -> None:
        self._view = view
        self._use = use
        self._suppliers = ValueSuppliers(view)

    def describe(self, node: ItemState, label: str, *, omits_other_users: bool = False) -> NodeDescription:
        """Return what a model gets of a node as a member of the type with this `label`."""
        view = self._view
        principal = view.scope.principal
        entity = as_node(node)
        offered = view.prompt_rules.properties.get((label, self._use), ())
        values = {field.name: entity_property(entity, field.name) for field in offered}
        values = {name: value for name, value in values.items() if value is not None}

        users = self._suppliers.find_users(node, values)
        foreign_properties = {name for name, user in users.items() if not principal.owns(user)}
        if omits_other_users:
            values = {name: value for name, value in values.items() if name not in foreign_properties}
            foreign_properties = set()
        user_properties = users.keys() & values.keys()

        # The others, such as `owner`, are the server's.
        stored_names = values.keys() & node.properties.keys()
        has_one_writer = foreign_properties in (set(), user_properties)
        type_ = view.catalog.types.by_label.get(label)
        has_user_as_owner = type_ is not None and (type_.is_private or type_.has_authors)
        return NodeDescription(
            fields=[field for field in offered if field.name in values],
            values=values,
            user_properties=user_properties,
            foreign_properties=foreign_properties,
            is_by_user=bool(user_properties) and user_properties == stored_names and has_one_writer,
            is_of_another_user=bool(foreign_properties) or (has_user_as_owner and not principal.owns(node.owner)),
            sharer=node.owner if view.is_granted(node) else "",
        )

    def find_relation_writers(self, relation: RelationState, names: Iterable[str]) -> dict[str, bool]:
        """Return those of a relation's properties that have a user's words, each with whether that is another user."""
        users = self._suppliers.find_relation_users(relation, names)
        return {name: not self._view.scope.principal.owns(user) for name, user in users.items()}

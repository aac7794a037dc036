"""Commands that declare the names of a tenant: relation kinds, properties, labels, predicates, indexes and types."""

from engine.model.commands import Command
from engine.model.references import FrozenModel
from memql.catalog.indexes import IndexType
from memql.catalog.type_constraints import TypeConstraints


class PropertyInput(FrozenModel):
    name: str
    type: str
    description: str = ""


class DeclareRelationKind(Command):
    name: str
    properties: tuple[PropertyInput, ...] = ()
    acyclic: bool = False
    description: str = ""


class DeclareProperty(Command):
    """Add a property to a kind or a relation kind."""

    kind: str
    name: str
    type: str
    description: str = ""


class DeclareLabel(Command):
    label: str


class DeclarePredicate(Command):
    """Add a predicate, or change one. With `functional`, it has one object at a time."""

    name: str
    category: str
    functional: bool = False
    inverse: str | None = None
    description: str = ""


class DeclareIndex(Command):
    """Add an index, or with the type `unique` a constraint. Without a name, it gets one from its label and keys."""

    name: str | None = None
    type: IndexType
    label: str
    keys: tuple[str, ...]
    if_not_exists: bool = False


class DropIndex(Command):
    """Remove the index or constraint with this name, or else the one that has this `definition`."""

    name: str
    is_constraint: bool
    if_exists: bool = False
    definition: DeclareIndex | None = None


class DeclareTypes(Command):
    """Replace the type definitions by `text`, from which the `constraints` follow. An empty text removes them.
    With `accepts_exposure`, present nodes may keep more readers than their type says, or show their authors."""

    text: str
    constraints: TypeConstraints
    accepts_exposure: bool = False


class ChangeTeam(Command):
    """Add users to a team, or remove them from it."""

    team: str
    add: tuple[str, ...] = ()
    remove: tuple[str, ...] = ()


class SetCatalog(Command):
    """Open or close the catalog. An open catalog accepts undeclared names; a closed one refuses them."""

    open: bool


class ConfigureTenant(Command):
    """Change the settings of a tenant. None keeps a value, and 0 unsets it."""

    activation_half_life_days: int | None = None
    default_ttl_days: int | None = None
    ignored_labels: tuple[str, ...] | None = None
    pinned_labels: tuple[str, ...] | None = None
    withheld_labels: tuple[str, ...] | None = None
    read_calls: bool | None = None
    unread_tools: tuple[str, ...] | None = None


class MigrateJournal(Command):
    """End a migration of a journal, and store the settings that it has only by the format of its first record. No
    interface offers it."""

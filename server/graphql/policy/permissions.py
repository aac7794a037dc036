"""The scope that each root field of the schema requires, checked once for an operation before any of it runs.

The schema declares it with `@requires`: for mutations it comes from their registry, for other fields from the table
here. A field without one requires the scope `admin`. Which data a principal may see is decided by the read view, and
what it may change by the engine.
"""

from collections.abc import Iterator, Mapping
from enum import Enum
from typing import Any

import strawberry
from graphql import (
    DocumentNode,
    FieldNode,
    FragmentDefinitionNode,
    FragmentSpreadNode,
    GraphQLError,
    GraphQLField,
    GraphQLSchema,
    InlineFragmentNode,
    OperationDefinitionNode,
    SelectionSetNode,
)
from strawberry.schema_directive import Location
from strawberry.types.base import StrawberryObjectDefinition
from strawberry.utils.str_converters import to_camel_case

from server.auth.identity import FORBIDDEN, ROLES, Identity, Role, Scope

_READ, _ADMIN = Scope.READ, Scope.ADMIN

REQUIRED_SCOPES: Mapping[str, Mapping[str, Scope]] = {
    "Query": dict.fromkeys(
        (
            "node", "nodes", "item", "items", "event", "events", "memory", "memories", "fact", "facts", "insight",
            "insights", "goal", "goals", "task", "tasks", "stream", "streams", "entity", "entities", "proposal",
            "proposals", "itemDiff", "search", "memql", "memqlDiff", "memqlCheck", "memqlComplete", "memqlDescribe",
            "memqlExplain", "memqlFormat", "memqlWord", "graph", "embeddingMap", "shortestPaths", "catalog",
            "consolidation", "documentProgress", "coMentionSentences", "tools", "toolOutput", "typeSummary",
            "userNodeIds",
            "position", "export", "me", "promptContext", "expectedHits", "profile", "answers", "grants", "documents",
            "blockedSharers", "users", "timeZone", "agenda", "pinnedItems", "turnChanges", "lessons", "recap",
        ),
        _READ,
    )
    | {"audit": Scope.AUDIT, "erasurePreview": Scope.WRITE, "keys": _ADMIN, "tenants": _ADMIN, "operations": _ADMIN}
    | {"webhooks": _ADMIN, "receiptKey": _READ, "labelPreview": _ADMIN, "typedefs": _ADMIN, "teams": _READ}
    | {"accounts": _ADMIN, "cluster": _ADMIN, "undoPreview": Scope.WRITE, "writePreview": Scope.WRITE}
    | {"analytics": _READ, "retentionTemplates": _READ, "retentionPreview": Scope.WRITE},
    "Subscription": dict.fromkeys(
        (
            "memoryChanged", "factChanged", "insightChanged", "goalChanged", "taskChanged", "proposalChanged",
            "itemChanged", "relationChanged", "reminders", "memqlLive", "searchStream", "answerOutdated",
        ),
        _READ,
    )
    | {"auditRecorded": Scope.AUDIT, "clusterChanged": _ADMIN},
}  # fmt: skip


def _member(value: object, description: str) -> Any:
    return strawberry.enum_value(value, description=description)


@strawberry.enum(name="Scope", description="A permission of a principal.")
class RequiredScope(Enum):
    READ = _member("read", "Read the items of the organization, of the principal, and of the owners it acts for.")
    PROPOSE = _member("propose", "Propose changes, which somebody else has to accept.")
    WRITE = _member("write", "Record, correct, link and forget visible items; erase the principal's own items.")
    ERASE = _member("erase", "Erase any visible item.")
    AUDIT = _member("audit", "Read the audit log.")
    ADMIN = _member("admin", "Full access to the tenant: its catalog, its API keys and the items of all principals.")


@strawberry.schema_directive(
    locations=[Location.FIELD_DEFINITION], description="The scope that a caller needs for this field."
)
class Requires:
    scope: RequiredScope


def declare_scopes(root: type | None) -> None:
    """Add `@requires` to each field of the root type `Query` or `Subscription`."""
    definition: StrawberryObjectDefinition = getattr(root, "__strawberry_definition__")  # noqa: B009  # no public name
    scopes_by_field = REQUIRED_SCOPES[definition.name]
    for field in definition.fields:
        name = field.graphql_name or to_camel_case(field.python_name)
        if not any(isinstance(each, Requires) for each in field.directives):
            scope = scopes_by_field.get(name, _ADMIN)
            field.directives = [*field.directives, Requires(scope=RequiredScope(scope.value))]


def required_scopes(
    schema: GraphQLSchema, document: DocumentNode, operation: OperationDefinitionNode
) -> Mapping[Scope, FieldNode]:
    """Return the scopes that an operation requires, each with the first root field that requires it.

    Fields that a variable excludes are counted too, so that the result depends on the document alone.
    """
    root = schema.get_root_type(operation.operation)
    definitions = root.fields if root else {}
    fragments = {
        definition.name.value: definition
        for definition in document.definitions
        if isinstance(definition, FragmentDefinitionNode)
    }
    scopes: dict[Scope, FieldNode] = {}
    for field in _fields(operation.selection_set, fragments, set()):
        if not field.name.value.startswith("__"):
            scopes.setdefault(scope_of(definitions.get(field.name.value)), field)
    return scopes


def scope_of(definition: GraphQLField | None) -> Scope:
    """Return the scope that `@requires` declares for a field; `admin` if it declares none."""
    strawberry_field = definition.extensions.get("strawberry-definition") if definition else None
    directives = getattr(strawberry_field, "directives", ())
    return next((Scope(each.scope.value) for each in directives if isinstance(each, Requires)), _ADMIN)


def check_scopes(scopes: Mapping[Scope, FieldNode], identity: Identity) -> GraphQLError | None:
    """Return an error if the identity lacks one of the required scopes."""
    for scope, field in scopes.items():
        if identity.has_scope(scope):
            continue
        role = next(role.value for role, role_scopes in ROLES.items() if scope in role_scopes and role is not Role.USER)
        message = f"`{field.name.value}` needs the scope `{scope.value}`, which you do not have"
        hint = f"ask with a key of the role {role}, or ask an administrator of the tenant for one"
        if scope is Scope.WRITE and identity.has_scope(Scope.PROPOSE):
            hint = "propose the change with the mutation `propose`, so that somebody can accept it"
        problem = {"code": FORBIDDEN, "message": message, "place": field.name.value, "hint": hint}
        extensions = {"code": FORBIDDEN, "reason": "forbidden", "scope": scope.value, "problems": [problem]}
        return GraphQLError(f"{message}: {hint}", field, extensions=extensions)
    return None


def _fields(
    selections: SelectionSetNode, fragments: Mapping[str, FragmentDefinitionNode], visited_fragments: set[str]
) -> Iterator[FieldNode]:
    for node in selections.selections:
        match node:
            case FieldNode():
                yield node
            case InlineFragmentNode():
                yield from _fields(node.selection_set, fragments, visited_fragments)
            case FragmentSpreadNode() if node.name.value not in visited_fragments and node.name.value in fragments:
                visited_fragments.add(node.name.value)
                yield from _fields(fragments[node.name.value].selection_set, fragments, visited_fragments)

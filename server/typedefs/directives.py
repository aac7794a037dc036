"""The directives of type definitions, and what to write for the features of `@neo4j/graphql` that are missing here."""

from collections.abc import Iterable, Mapping
from typing import Any

from graphql import DirectiveLocation, build_schema

from memql.errors import is_typo, suggest_name
from server.typedefs.access_rules import ACCESS_DIRECTIVES

type Directives = Mapping[str, Mapping[str, Any]]
"""The arguments of the directives of one definition, by their names."""

_OTHER_DIRECTIVES = """
    directive @node(
        labels: [String!]
        label: String
        plural: String
        domain: Domain! = USER
        team: String
        screened: Boolean! = true
        vectors: Boolean! = true
        words: Boolean! = true
    ) on OBJECT
    directive @plural(value: String!) on OBJECT
    directive @context(
        fields: [String!]
        always: Boolean
        orderBy: String
        direction: SortDirection
    ) on OBJECT | FIELD_DEFINITION
    directive @extract(fields: [String!]) on OBJECT
    directive @relationshipProperties on OBJECT
    directive @relationship(
        type: String!
        direction: Direction!
        properties: String
        queryDirection: QueryDirection! = DIRECTED
    ) on FIELD_DEFINITION
    directive @cypher(statement: String!, columnName: String) on FIELD_DEFINITION
    directive @alias(property: String!) on FIELD_DEFINITION
    directive @default(value: Value!) on FIELD_DEFINITION
    directive @id(autogenerate: Boolean! = true, unique: Boolean! = true) on FIELD_DEFINITION
    directive @unique(scope: KeyScope! = OWNER, constraintName: String) on FIELD_DEFINITION
    directive @name(ordinaryWords: Boolean! = false) on FIELD_DEFINITION
    directive @timestamp(operations: [TimestampOperation!]! = [CREATE, UPDATE]) on FIELD_DEFINITION
    directive @user on OBJECT | FIELD_DEFINITION
    directive @caller on FIELD_DEFINITION
    directive @tool on FIELD_DEFINITION
    directive @exclude(operations: [ExcludeOperation!]! = [CREATE, READ, UPDATE, DELETE, SUBSCRIBE]) on OBJECT
    directive @query(read: Boolean! = true, aggregate: Boolean! = true) on OBJECT
    directive @mutation(operations: [MutationOperation!]! = [CREATE, UPDATE, DELETE]) on OBJECT
    directive @subscription(events: [SubscriptionEvent!]! = [CREATED, UPDATED, DELETED]) on OBJECT
    enum TimestampOperation { CREATE UPDATE }
    enum ExcludeOperation { CREATE READ UPDATE DELETE SUBSCRIBE }
    enum MutationOperation { CREATE UPDATE DELETE }
    enum SubscriptionEvent { CREATED UPDATED DELETED RELATIONSHIP_CREATED RELATIONSHIP_DELETED }
    enum QueryDirection { DIRECTED DEFAULT_DIRECTED DIRECTED_ONLY UNDIRECTED DEFAULT_UNDIRECTED UNDIRECTED_ONLY }
    enum Domain { USER AGENT ORGANIZATION }
    enum Direction { IN OUT }
    enum SortDirection { ASC DESC }
    enum KeyScope { OWNER TENANT }
    scalar Value
"""
DIRECTIVES = {
    directive.name: directive
    for directive in build_schema(_OTHER_DIRECTIVES + ACCESS_DIRECTIVES).directives
    if {DirectiveLocation.OBJECT, DirectiveLocation.FIELD_DEFINITION} & set(directive.locations)
}

_HINTS = {
    "@auth @authorization @subscriptionsAuthorization": (
        "say who reads with `@node(domain: …)` or `@node(team: …)`, and who writes with `@access`"
    ),
    "@authentication": "remove it: each request needs a key or a token, and `@access` says who may do what",
    "@jwt @jwtClaim @jwtPayload": "remove the type: the server's settings name the claims with the user and the teams",
    "@private @selectable @writeonly": (
        "it would protect nothing, since a node is read whole: move the field into a type with `@node(team: …)`"
    ),
    "@readonly @settable": "write `@access(update: STAFF)` or `@access(create: STAFF)`, which hold for Cypher too",
    "@customResolver @computed @ignore": "the server runs no JavaScript: compute the field with `@cypher`",
    "@populatedBy @callback": (
        "the server runs no JavaScript: use `@default`, `@id`, `@timestamp`, or a mutation with `@cypher`"
    ),
    "@fulltext @vector": "remove it: each list has the argument `search`, for words and meaning",
    "@limit @queryOptions": "remove it: lists have pages, of at most `requests.page` nodes",
    "@coalesce": "store the value with `@default`, or compute it with `@cypher`",
    "@relayId": "use `@unique`; each node has a global `_id`",
    "@relation": 'write `@relationship(type: "…", direction: OUT)`',
    "Point CartesianPoint": "there are no spatial types: use a `Float` for each coordinate",
    "additionalLabels": "remove it: a type has one label",
    "nestedOperations": "remove it, and say with `@access` who may change the relation and the other node",
}
ALTERNATIVES = {name: hint for names, hint in _HINTS.items() for name in names.split()}
"""By the name of a directive, of a type, or of an argument of a directive."""


def suggest_spelling(name: str, known_names: Iterable[str]) -> str:
    """Return a hint for a typing error. A name that is merely similar is likely a feature of another library."""
    names = list(known_names)
    return suggest_name(name, names) if is_typo(name, names) else ""


def has_directive(node: Any, *names: str) -> bool:
    return any(directive.name.value in names for directive in node.directives or ())


def read_deprecation(directives: Directives) -> str | None:
    reason: str | None = directives.get("deprecated", {}).get("reason")
    return reason

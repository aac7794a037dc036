"""Parse and validate GraphQL documents once and cache the results; look up trusted documents by id.

The id of a trusted document may be sent wherever a document's text is expected. It is `sha256:` and 64 hexadecimal
digits, as in the GraphQL over HTTP specification, and is never valid GraphQL. Nothing here depends on the caller.

Strawberry's caches are not used, since they limit neither length nor cost.
"""

import hashlib
import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from operator import attrgetter
from pathlib import Path
from typing import Any

import orjson
from cachetools import LRUCache
from graphql import (
    DocumentNode,
    FieldNode,
    FragmentDefinitionNode,
    GraphQLError,
    GraphQLSchema,
    GraphQLSyntaxError,
    MaxIntrospectionDepthRule,
    OperationDefinitionNode,
    OperationType,
    SelectionSetNode,
    TokenKind,
    parse,
    specified_rules,
    validate,
)
from graphql.validation.validate import ValidationAbortedError
from strawberry.schema.validation_rules.maybe_null import MaybeNullValidationRule
from strawberry.schema.validation_rules.one_of import OneOfInputValidationRule

from memql.errors import Problem, Reason, Refusal
from server.auth.identity import Scope
from server.config.request_limits import RequestLimits
from server.graphql.execution.executor.mutations import PreparedMutation, prepare_mutation
from server.graphql.execution.schema_hints import add_schema_hint
from server.graphql.policy.cost import OperationCost, operation_cost
from server.graphql.policy.document_limits import check_document, find_repeated_variables, limit_message
from server.graphql.policy.permissions import required_scopes
from server.text_files import read_text

RULES = (*specified_rules, MaxIntrospectionDepthRule, MaybeNullValidationRule, OneOfInputValidationRule)
MAX_DIGITS = 400
"""Maximum digits of a number: the largest float has fewer."""
MAX_SYNTAX_MESSAGE = 300
"""Maximum characters of a syntax error. It quotes the unexpected token, which may be the whole document."""
MANIFEST_FORMAT = "memql-documents-v1"
DOCUMENT_ID = re.compile(r"sha256:[0-9a-f]{64}\Z")
PERSISTED_QUERY = "persistedQuery"
"""The extension of a request in which Apollo Client and urql send the hash of a document."""

Errors = Sequence[GraphQLError]


@dataclass(slots=True)
class PreparedDocument:
    """A parsed and validated document, with everything about it that does not depend on the caller."""

    syntax_tree: DocumentNode
    errors: Errors = ()
    """Why the document can't be executed, with suggestions for misspelled names."""
    errors_without_suggestions: Errors = ()
    introspects: bool = False
    is_trusted: bool = False
    operations: Mapping[str | None, OperationDefinitionNode] = field(default_factory=dict)
    costs: dict[str | None, OperationCost | None] = field(default_factory=dict)
    required_scopes: dict[str | None, Mapping[Scope, FieldNode]] = field(default_factory=dict)
    mutations: dict[str | None, PreparedMutation | None] = field(default_factory=dict)
    repeated_variables: dict[str | None, Mapping[str, int]] = field(default_factory=dict)
    """For each mutation, the number of uses of the variables that have several."""
    character_count: int = 0

    def operation(self, name: str | None) -> OperationDefinitionNode | None:
        """Return the operation with this name, or the only one if no name or an empty one is given."""
        if not name and len(self.operations) == 1:
            return next(iter(self.operations.values()))
        return self.operations.get(name) if name else None

    @property
    def is_read_only(self) -> bool:
        """Whether all operations are queries."""
        return all(each.operation is OperationType.QUERY for each in self.operations.values())


PLACEHOLDER = parse("{ __typename }")
"""Replaces the syntax tree of an invalid document, so that its errors are returned in the same way as all others."""


def document_id(text: str) -> str:
    """Return the id of a document."""
    return f"sha256:{hashlib.sha256(text.encode()).hexdigest()}"


def resolve_document_id(request: Mapping[str, Any]) -> dict[str, Any] | str:
    """Move the `documentId` of a request, or the hash of its persisted query, to its `query`. Return an error message
    if the request is invalid."""
    fields = dict(request)
    id_ = fields.pop("documentId", None)
    if id_ is None:
        return fields if fields.get("query") else _resolve_persisted_query(fields)
    if fields.get("query") is not None:
        return "send `query` or `documentId`, not both"
    if not isinstance(id_, str) or not DOCUMENT_ID.match(id_):
        return "a `documentId` is a string: sha256: and 64 lower-case hexadecimal digits"
    return {**fields, "query": id_}


def _resolve_persisted_query(fields: dict[str, Any]) -> dict[str, Any] | str:
    extensions = fields.get("extensions")
    if not isinstance(extensions, dict) or PERSISTED_QUERY not in extensions:
        return fields
    match extensions[PERSISTED_QUERY]:
        case {"version": 1, "sha256Hash": str(digest)} if DOCUMENT_ID.match(f"sha256:{digest}"):
            return {**fields, "query": f"sha256:{digest}"}
    return f"the extension `{PERSISTED_QUERY}` needs `version` 1, and `sha256Hash`: 64 lower-case hexadecimal digits"


class DocumentRegistry:
    """The documents of one schema: all trusted ones, and a cache of the others that were used last."""

    def __init__(self, schema: GraphQLSchema, limits: RequestLimits) -> None:
        self._schema = schema
        self._limits = limits
        self._trusted_documents: dict[str, PreparedDocument] = {}
        self._cache: LRUCache[str, PreparedDocument] = LRUCache(limits.kept_characters, attrgetter("character_count"))

    def add_trusted(self, texts: Mapping[str, str]) -> list[Problem]:
        """Add trusted documents by id. Return the problems of those that are invalid."""
        problems = []
        for id_, text in texts.items():
            document = self._parse(text)
            document.is_trusted = True
            self._trusted_documents[id_] = document
            for error in document.errors:
                place = f", line {error.locations[0].line}" if error.locations else ""
                problems.append(Problem("BAD_DOCUMENT", error.message, f"{id_}{place}", "generate the manifest anew"))
        return problems

    @property
    def trusted_ids(self) -> Collection[str]:
        return self._trusted_documents.keys()

    def list_valid(self) -> list[DocumentNode]:
        """Return the valid ones of the trusted and the cached documents."""
        documents = (*self._trusted_documents.values(), *list(self._cache.values()))
        return [each.syntax_tree for each in documents if not each.errors]

    def list_cached_texts(self) -> list[str]:
        return list(self._cache)

    def add_hint(self, error: GraphQLError) -> GraphQLError:
        """Return the error with the names that the schema has, if it is about an unknown one."""
        return add_schema_hint(error, self._schema)

    def find_trusted(self, text: str) -> PreparedDocument | None:
        """Return the trusted document with this id or text: clients may send either."""
        if not self._trusted_documents:
            return None
        return self._trusted_documents.get(text if DOCUMENT_ID.match(text) else document_id(text))

    def find_cached(self, text: str) -> PreparedDocument | None:
        """Return the document with this text, or the trusted one with this id; None if the text must be parsed."""
        if text.startswith("sha256:"):
            return self._trusted_documents.get(text) or UNKNOWN_DOCUMENT
        return self._cache.get(text) or self.find_trusted(text)

    def prepare(self, text: str) -> PreparedDocument:
        """Parse and validate a document, and cache the result."""
        document = self._parse(text)
        document.character_count = len(text)
        if len(text) <= min(self._limits.document_characters, self._limits.kept_characters):
            self._cache[text] = document
        return document

    def _parse(self, text: str) -> PreparedDocument:
        limits = self._limits
        if len(text) > limits.document_characters:
            return invalid_document(_limit_error("document_characters", limits.document_characters))
        try:
            syntax_tree = parse(text, max_lexical_tokens=limits.tokens)
        except GraphQLSyntaxError as error:
            if error.message.startswith("Syntax Error: Document contains more than"):
                return invalid_document(_limit_error("tokens", limits.tokens))
            if len(error.message) > MAX_SYNTAX_MESSAGE:
                error.message = f"{error.message[:MAX_SYNTAX_MESSAGE]}…"
            return invalid_document(error)
        except GraphQLError:
            return invalid_document(_limit_error("depth", limits.depth))
        if errors := [*_oversized_numbers(syntax_tree), *check_document(syntax_tree, limits)]:
            return invalid_document(*errors)
        errors = _merge_equal_errors(validate(self._schema, syntax_tree, RULES))
        if len(errors) == 1 and isinstance(errors[0], ValidationAbortedError):
            # Fragments are nested deeper than graphql-core can validate.
            return invalid_document(_limit_error("depth", limits.depth))
        errors_without_suggestions = (
            _merge_equal_errors(validate(self._schema, syntax_tree, RULES, hide_suggestions=True)) if errors else []
        )
        operations = {
            node.name.value if node.name else None: node
            for node in syntax_tree.definitions
            if isinstance(node, OperationDefinitionNode)
        }
        errors = [self.add_hint(error) for error in errors]
        document = PreparedDocument(syntax_tree, errors, errors_without_suggestions, operations=operations)
        if not errors:
            document.introspects = _introspects(syntax_tree)
            document.costs = {
                name: operation_cost(self._schema, syntax_tree, node) for name, node in operations.items()
            }
            document.required_scopes = {
                name: required_scopes(self._schema, syntax_tree, node) for name, node in operations.items()
            }
            document.mutations = {
                name: prepare_mutation(self._schema, syntax_tree, node)
                for name, node in operations.items()
                if node.operation is OperationType.MUTATION
            }
            document.repeated_variables = {
                name: find_repeated_variables(syntax_tree, operations[name]) for name in document.mutations
            }
        return document


def _merge_equal_errors(errors: Iterable[GraphQLError]) -> list[GraphQLError]:
    """Merge errors with the same message into one that has all their places."""
    errors_by_message: dict[str, list[GraphQLError]] = {}
    for error in errors:
        errors_by_message.setdefault(error.message, []).append(error)
    return [
        first
        if not duplicates
        else GraphQLError(message, [node for each in (first, *duplicates) for node in each.nodes or ()])
        for message, (first, *duplicates) in errors_by_message.items()
    ]


def _oversized_numbers(document: DocumentNode) -> Iterator[GraphQLError]:
    """Yield an error for each number with too many digits. Python itself fails to parse numbers with some thousand
    digits."""
    location = document.loc
    token = location.start_token if location else None
    while location and token:
        if token.kind in (TokenKind.INT, TokenKind.FLOAT) and len(token.value or "") > MAX_DIGITS:
            message = f"a number can't have more than {MAX_DIGITS} digits"
            yield GraphQLError(message, source=location.source, positions=[token.start])
        token = token.next


def invalid_document(*errors: GraphQLError) -> PreparedDocument:
    """Return a document that can't be executed because of these errors."""
    return PreparedDocument(PLACEHOLDER, errors, errors)


def _limit_error(name: str, maximum: int) -> GraphQLError:
    return GraphQLError(limit_message(name, maximum), extensions={"code": "LIMIT_EXCEEDED"})


UNKNOWN_DOCUMENT = invalid_document(
    GraphQLError("no trusted document has this id; send the text", extensions={"code": "DOCUMENT_UNKNOWN"})
)


def _introspects(document: DocumentNode) -> bool:
    """Whether the document queries the schema. `__typename` does not count."""
    pending: list[SelectionSetNode | None] = [
        node.selection_set
        for node in document.definitions
        if isinstance(node, OperationDefinitionNode | FragmentDefinitionNode)
    ]
    while pending:
        selection = pending.pop()
        for node in selection.selections if selection else ():
            if isinstance(node, FieldNode) and node.name.value in ("__schema", "__type"):
                return True
            pending.append(getattr(node, "selection_set", None))
    return False


# Manifests


def read_manifests(path: Path) -> dict[str, str] | Refusal:
    """Return the documents of one manifest, or of all manifests in a directory, by id."""
    texts: dict[str, str] = {}
    problems: list[Problem] = []
    files = sorted(path.glob("*.json")) if path.is_dir() else [path]
    if not files:
        problems.append(Problem("DOCUMENTS", "no manifest (*.json) in this directory", str(path), "run memql codegen"))
    for file in files:
        manifest = _read_manifest(file)
        if isinstance(manifest, Problem):
            problems.append(manifest)
            continue
        for id_, text in manifest.items():
            if DOCUMENT_ID.match(id_) and id_ != document_id(text):
                problems.append(Problem("BAD_DOCUMENT", "the id does not match the text", f"{file.name}: {id_}", ""))
            texts[id_ if DOCUMENT_ID.match(id_) else document_id(text)] = text
    return Refusal(Reason.INVALID, tuple(problems)) if problems else texts


def _read_manifest(file: Path) -> dict[str, str] | Problem:
    hint = (
        f'{{"format": "{MANIFEST_FORMAT}", "documents": {{"sha256:…": {{"text": "…"}}}}}}, or a map of hashes to texts'
    )
    try:
        content: Any = orjson.loads(read_text(file))
    except OSError:
        return Problem("DOCUMENTS", "it can't be read", str(file), "check `requests.documents`")
    except ValueError:
        return Problem("DOCUMENTS", "this is not JSON", str(file), hint)
    texts = dict(_manifest_texts(content)) if isinstance(content, dict) else {}
    return texts or Problem("DOCUMENTS", "this is not a manifest of documents", str(file), hint)


def _manifest_texts(manifest: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    """Yield the ids and texts of a manifest in the format of `memql codegen`, of Apollo (a list of operations with
    bodies), or of GraphQL Code Generator and Relay (a map)."""
    match manifest:
        case {"format": str(format_name), "documents": dict(documents)} if format_name == MANIFEST_FORMAT:
            entries = ((id_, each.get("text")) for id_, each in documents.items() if isinstance(each, dict))
        case {"format": "apollo-persisted-query-manifest", "operations": list(operations)}:
            entries = ((str(each.get("id")), each.get("body")) for each in operations if isinstance(each, dict))
        case _:
            entries = ((id_, text) for id_, text in manifest.items())
    for id_, text in entries:
        if isinstance(text, str):
            yield (f"sha256:{id_}" if DOCUMENT_ID.match(f"sha256:{id_}") else id_), text

"""The fields of Query, Mutation and Subscription for each type, and the schema that has them."""

from collections.abc import AsyncGenerator, Awaitable, Callable, Iterable, Iterator, Sequence
from dataclasses import fields as dataclass_fields
from functools import partial
from typing import Any

import strawberry
from strawberry.schema.config import StrawberryConfig
from strawberry.utils.str_converters import to_camel_case

from engine.database.query.plan_runner import run_or_refuse
from engine.database.read.read_options import ReadOptions
from engine.model.record_format import Receipt as WriteReceipt
from engine.runtime.refusals import unwrap
from memql.compiler import Store
from memql.errors import Refusal, invalid
from server.graphql.app.changes import NodeFeed
from server.graphql.app.classes import (
    FREE,
    argument,
    attribute,
    declare_class,
    define_object,
    define_result,
    list_of,
    number_members,
    parameter,
    with_arguments,
)
from server.graphql.app.dependencies import Dependencies, list_field_names
from server.graphql.app.inputs import list_upsert_keys, read_key_arguments, read_upsert_key
from server.graphql.app.loader import NodeLoader
from server.graphql.app.objects import PAGE_COST, ApiClasses
from server.graphql.app.own_fields import OwnFields
from server.graphql.app.root_basics import IDEMPOTENCY_KEY, READ, READ_ARGUMENTS, WRITE, FieldFactory
from server.graphql.app.scalars import SCALARS
from server.graphql.app.writes import WriteDraft, write_draft
from server.graphql.connections.cursors import PageCursor
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.context import ResolverInfo
from server.graphql.executable_schema import Schema
from server.graphql.execution.selection import RequestedField, nested_fields, requested_fields
from server.graphql.policy.cost import Cost
from server.graphql.queries.arguments import parse_paging
from server.graphql.subscriptions.feeds import RecordSubscription
from server.graphql.subscriptions.messages import ChangeMessage, ResumeAfter, SubscriptionStarted
from server.graphql.subscriptions.root import SUBSCRIPTION_COST, After, StreamInfo, select_messages
from server.graphql.types.errors import RefusalError, error_of
from server.graphql.types.receipts import Receipt, receipt_fields
from server.routing.routes import TYPED_FIELD
from server.typedefs.computed import find_required_stores
from server.typedefs.definitions import NodeType, TypeDefinitions
from server.typedefs.naming import find_free_name, lower_first, upper_first

DESCRIPTION = "The typed API of a MemQL tenant, at `/graphql/app`."
_WRITE_ARGUMENTS = [
    argument("reason", "reason", str, "Why you make this change. `history` returns it."),
    IDEMPOTENCY_KEY,
]
_OWNER = argument(
    "owner",
    "owner",
    str | None,
    "The user to whom the new private nodes belong. Default: you, or with `@access(read:)` the owner of a "
    "connected private node.",
)
_UPSERT_OWNER = argument(
    "owner",
    "owner",
    str | None,
    "The user whose node is changed or created. Default: as for a new node, but a key with `scope: TENANT` finds "
    "anybody's.",
)
_IF_VERSION = argument("if_version", "ifVersion", int, "Refuses the change unless the node has this `_version`.")
_SEARCH_ARGUMENTS = [
    argument("search", "search", str, "Only nodes that match this text by words or meaning, by default best first."),
    argument("min_relevance", "minRelevance", float, "The least relevance, from 0 to 1. Default: near the best."),
]


def build_types(types: TypeDefinitions) -> Schema:
    """Create the types of the API for a file of definitions. `Schema.configure` makes them executable."""
    api = ApiClasses(types)
    stores: dict[str, set[Store]] = {}
    for node in types.nodes.values():
        for field in node.computed:
            stores.setdefault(field.name, set()).update(find_required_stores(node, field))
    roots = [_RootFields(api, node, stores) for node in types.nodes.values()]
    own = OwnFields(api, stores)
    query = _define_root("Query", DESCRIPTION, [*(root.queries() for root in roots), own.queries()])
    mutation = _define_root(
        "Mutation",
        "Each takes effect as a whole or not at all.",
        [*(root.mutations() for root in roots), own.mutations()],
    )
    subscription = _define_root(
        "Subscription", "Changes that you may not see send no message.", [root.subscriptions() for root in roots]
    )
    while api.pending:
        api.pending.pop()()
    config = StrawberryConfig(name_converter=api.names, scalar_map=api.names.rename_scalars(SCALARS))
    return Schema(query, mutation, subscription, config=config)


def _define_root(name: str, description: str, groups: Iterable[Iterable[Any]]) -> Any:
    """Return a root type; None if it has no fields. A later field replaces an earlier one with its name."""
    members = {field.graphql_name: field for group in groups for field in group}
    return define_object(declare_class(name), description, number_members(members.values())) if members else None


def _check_min_relevance(info: ResolverInfo, minimum: float | None) -> None:
    if minimum is None:
        return
    if not 0 <= minimum <= 1:
        raise RefusalError(invalid("INVALID_VALUE", "a relevance is from 0 to 1", "minRelevance", "such as 0.5"))
    # The document decides, since a variable without a value is an empty search box.
    if all(node.name.value != "search" for node in info._raw_info.field_nodes[0].arguments or ()):
        hint = "give `search` too, which may be empty or null"
        raise RefusalError(invalid("INVALID_VALUE", "only a search has a relevance", "minRelevance", hint))


class _RootFields(FieldFactory):
    """The generated root fields of one type."""

    def __init__(self, api: ApiClasses, node: NodeType, stores: dict[str, set[Store]]) -> None:
        super().__init__(api, stores)
        self._node = node

    def _name_node_field(self, base: type, name: str) -> str:
        """Return the name of the field with the node, in a type that has the fields of `base` too."""
        taken = {to_camel_case(each.name) for each in dataclass_fields(base)}
        return find_free_name(name, {*taken, "before"})

    def _describe(self, kind: str) -> dict[str, tuple[str, ApiClasses, NodeType]]:
        """Return the metadata by which a partitioned tenant finds the rule for a root field."""
        return {TYPED_FIELD: (kind, self._api, self._node)}

    # Queries

    def queries(self) -> Iterator[Any]:
        api, node = self._api, self._node
        if "read" not in node.operations:
            return

        async def read_page(info: ResolverInfo, **arguments: Any) -> Any:
            _check_min_relevance(info, arguments.get("min_relevance"))
            cursor = parse_paging(*(arguments.get(name) for name in ("first", "last", "after", "before"))).cursor
            return await self._read(info, arguments, cursor, lambda loader, it: loader.load_page(node, arguments, it))

        async def read_node(info: ResolverInfo, **arguments: Any) -> Any:
            def load(loader: NodeLoader, fields: Sequence[RequestedField]) -> Any:
                state = loader.find_by_key(node, read_key_arguments(node, arguments), "")
                return loader.load_nodes(node, [state], fields)[0] if state else None

            return await self._read(info, arguments, None, load)

        arguments = [*api.list_arguments(node), *_SEARCH_ARGUMENTS, *READ_ARGUMENTS]
        yield strawberry.field(
            resolver=with_arguments(read_page, arguments),
            name=node.plural,
            graphql_type=api.connection(node),
            description=f"A page of the `{node.name}` nodes that you may see.",
            directives=[READ, PAGE_COST],
            metadata=self._describe("page"),
        )
        yield strawberry.field(
            resolver=with_arguments(read_node, [*api.key_arguments(node), *READ_ARGUMENTS]),
            name=lower_first(node.name), graphql_type=api.object(node) | None, directives=[READ, Cost(weight=1)],
            description=f"The `{node.name}` with one key; null if there is none that you may see.",
            metadata=self._describe("node"),
        )  # fmt: skip

    async def _read(
        self, info: ResolverInfo, arguments: dict[str, Any], cursor: PageCursor | None,
        load: Callable[[NodeLoader, Sequence[RequestedField]], Any],
    ) -> Any:  # fmt: skip
        context, fields = info.context, requested_fields(info._raw_info)
        stores = self._find_stores(fields, arguments)
        stores |= {"texts", "vectors"} if arguments.get("search") is not None else set()
        options, create_loader = await self._prepare_read(info, arguments, cursor)

        def read(builder: ResponseBuilder) -> Any:
            loader = create_loader(builder)
            return unwrap(run_or_refuse(lambda: load(loader, fields)))

        return await context.read(read, options, stores)

    # Mutations

    def mutations(self) -> Iterator[Any]:
        api, node, name = self._api, self._node, upper_first(self._node.name)
        keys = api.key_arguments(node)
        written = "The node after the change, or before its deletion."
        one = self._define_payload(node.name, lower_first(node.name), api.object(node) | None, written)

        def input_of(type_: Any) -> Any:
            return argument("input_", "input", type_, "The values.", is_required=True)

        def create_many(draft: WriteDraft, arguments: dict[str, Any]) -> None:
            inputs = {f"input[{index}]": input_ for index, input_ in enumerate(arguments["input_"])}
            draft.create(node, inputs, arguments.get("owner"))

        def update(draft: WriteDraft, arguments: dict[str, Any]) -> None:
            draft.update(node, read_key_arguments(node, arguments), arguments["input_"], arguments.get("if_version"))

        def delete(draft: WriteDraft, arguments: dict[str, Any]) -> None:
            draft.delete(node, read_key_arguments(node, arguments), arguments.get("if_version"))

        def create(draft: WriteDraft, arguments: dict[str, Any]) -> None:
            draft.create(node, {"input": arguments["input_"]}, arguments.get("owner"))

        new, changes = api.creation(node), [*keys, input_of(api.update(node)), _IF_VERSION]
        owner = [_OWNER] if node.is_private else []
        plural = upper_first(node.plural)
        many = self._define_payload(plural, node.plural, list_of(api.object(node)) | None, "The new nodes.")

        for field_name, description, arguments, fill, (payload, result) in (
            (f"create{name}", "Creates a node, with its relations.", [input_of(new), *owner], create, one),
            (f"create{plural}", "Creates several nodes.", [input_of(list_of(new)), *owner], create_many, many),
            (f"update{name}", "Changes a node and its relations.", changes, update, one),
            (f"delete{name}", "Deletes a node with its relations.", [*keys, _IF_VERSION], delete, one),
        ):  # fmt: skip
            if not field_name.startswith(tuple(node.operations)):
                continue
            resolver = with_arguments(self._create_resolver(field_name, fill, payload), [*arguments, *_WRITE_ARGUMENTS])
            yield strawberry.field(
                resolver=resolver, name=field_name, description=description, graphql_type=result | None,
                directives=[WRITE, Cost(weight=10, multipliers=["input"] if fill is create_many else None)],
                metadata=self._describe("write"),
            )  # fmt: skip

        if list_upsert_keys(node) and node.operations >= {"create", "update"}:
            yield self._define_upsert(input_of(new), *one)

    def _define_upsert(self, input_argument: Any, payload: Any, result: Any) -> Any:
        node = self._node
        name = f"upsert{upper_first(node.name)}"

        def upsert(draft: WriteDraft, arguments: dict[str, Any]) -> None:
            draft.upsert(node, read_upsert_key(node, arguments), arguments["input_"], arguments.get("owner"))

        owner = [_UPSERT_OWNER] if node.is_private else []
        arguments = [input_argument, self._api.upsert_argument(node), *owner, *_WRITE_ARGUMENTS]
        return strawberry.field(
            resolver=with_arguments(self._create_resolver(name, upsert, payload), arguments),
            name=name,
            description="Changes the node that has the key in the input, or else creates it.",
            graphql_type=result | None,
            directives=[WRITE, Cost(weight=10)],
            metadata=self._describe("upsert"),
        )

    def _define_payload(self, prefix: str, name: str, type_: Any, description: str) -> tuple[Any, Any]:
        """Return the type of a payload, and its union with the errors."""
        members = {"written": attribute(self._name_node_field(Receipt, name), type_, description, FREE)}
        payload = declare_class(f"{prefix}Payload", Receipt)
        define_object(payload, "The receipt of a write, and what was written.", members)
        return payload, define_result(f"{prefix}Result", "What was written, or the error that prevented it.", payload)

    def _create_resolver(
        self, name: str, fill: Callable[[WriteDraft, dict[str, Any]], None], payload: Any
    ) -> Callable[..., Awaitable[Any]]:
        field_name = payload.__dataclass_fields__["written"].graphql_name

        async def resolve(info: ResolverInfo, **arguments: Any) -> Any:
            context, input_ = info.context, arguments.get("input_")
            if input_ == []:
                return error_of(invalid("EMPTY", "there are no nodes here", "input", "send at least one"))
            write = partial(
                write_draft, self._api, context, name=name, arguments=arguments, fill=lambda it: fill(it, arguments)
            )
            receipt = await context.run_on_tenant(write, for_write=True)
            if isinstance(receipt, Refusal):
                return error_of(receipt)
            context.show_position(receipt.position)
            selections = [each for each in requested_fields(info._raw_info) if each.name == field_name]
            fields = nested_fields(selections, field_name)
            written = await self._read_written(info, receipt, fields, input_) if selections else None
            return payload(**receipt_fields(receipt), written=written)

        return resolve

    async def _read_written(
        self, info: ResolverInfo, receipt: WriteReceipt, fields: Sequence[RequestedField], input_: Any
    ) -> Any:
        """Return the nodes just after the write; without an input, just before their deletion. If they can't be read,
        return the error for their field: the write has happened."""
        ids = receipt.ids[: len(input_) if isinstance(input_, list) else 1]

        def load(loader: NodeLoader) -> Any:
            states = (each for each in map(loader.view.item, ids) if each and not each.erased)
            nodes = loader.load_nodes(self._node, list(states), fields)
            return nodes if isinstance(input_, list) else next(iter(nodes), None)

        options = ReadOptions(as_of=receipt.position - (input_ is None), valid_at=receipt.recorded_at)
        try:
            return await info.context.read(
                lambda builder: unwrap(
                    run_or_refuse(lambda: load(NodeLoader(self._api, builder, is_past=input_ is None)))
                ),
                options,
                self._find_stores(fields, {}),
            )
        except RefusalError as error:
            return error

    # Subscriptions

    def subscriptions(self) -> Iterator[Any]:
        api, node = self._api, self._node
        if "subscribe" not in node.operations:
            return
        name = self._name_node_field(ChangeMessage, lower_first(node.name))
        members = {
            "node": attribute(name, api.object(node) | None, "The node after the change; null if it is gone."),
            "before": attribute("before", api.object(node) | None, "The node before it; null if there was none."),
        }
        message = define_object(declare_class(f"{node.name}Changed", ChangeMessage), "A change of one node.", members)

        def subscribe(info: StreamInfo, **arguments: Any) -> AsyncGenerator[Any]:
            fields = requested_fields(info._raw_info)
            stores = tuple(self._find_stores(fields, arguments))
            filtered = Dependencies(api, node)
            filtered.add_filter(arguments.get("where"))
            selected = Dependencies(api, node)
            selected.add_selection(nested_fields(fields, name), list_field_names(info._raw_info))
            for field in node.relations:  # A relation also goes, and returns, with the node at its other end.
                selected.follow(field)

            feed = NodeFeed(api, node, arguments.get("where"), message, name, fields, stores, filtered, selected)
            subscription = RecordSubscription(feed, info._raw_info, needs_copies=True)
            return select_messages(info, subscription, arguments.get("after"))

        where = argument("where", "where", api.filter(node), "Only nodes that match before or after the change.")
        events = "A change, the start or the early end of the subscription, or an error."
        yield strawberry.subscription(
            resolver=with_arguments(subscribe, [where, parameter("after", After)]),
            name=f"{lower_first(node.name)}Changed", directives=[READ, SUBSCRIPTION_COST],
            graphql_type=define_result(f"{node.name}Event", events, message, SubscriptionStarted, ResumeAfter),
            description=f"Reports each change of a `{node.name}`, of its relations, or of what you read through it.",
            metadata=self._describe("changes"),
        )  # fmt: skip

"""The field `coMentionSentences`: the sentences behind a line between two entities of a graph."""

from typing import Annotated, Any, cast

import strawberry

from engine.database.graph_view.co_mentions import find_shared_sentences
from engine.database.graph_view.merged_entities import list_entities
from engine.database.graph_view.named_sentences import SHORT_MESSAGE_CHARACTERS
from engine.database.read.lookup import find_items
from engine.model.documents import format_header, is_section, read_metadata
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError
from memql.errors import invalid, not_found
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.context import ResolverInfo
from server.graphql.execution.selection import nested_fields, requested_fields
from server.graphql.policy.cost import Cost
from server.graphql.queries.arguments import AsOfArgument, AtLeast, ValidAt, read_options
from server.graphql.queries.graph import check_range
from server.graphql.types.fields import field
from server.graphql.types.items import Memory


@strawberry.type(description="A sentence that names two entities. One may be the subject of its document instead.")
class CoMentionSentence:
    text: str = field(f"The sentence, or all of a message of at most {SHORT_MESSAGE_CHARACTERS} characters.")
    memory: Memory = field("The memory that has it.")
    heading: str | None = field("The title of its document and the headings above it, in one line; null if none.")
    page: int | None = field("The page on which its section begins; null if it has none.")


@strawberry.type(description="The sentences that name two entities together.")
class CoMentionSentences:
    nodes: list[CoMentionSentence] = strawberry.field(
        description="The sentences. Those of the memories with the latest `validFrom` come first.",
        directives=[Cost(weight=0)],
    )
    has_more: bool = field("Whether there are more than `first`, or more memories with both entities than were read.")


EntityId = Annotated[
    strawberry.ID, strawberry.argument(description="ID of an entity, or of a node that entities name.")
]
OtherId = Annotated[strawberry.ID, strawberry.argument(description="ID of another entity or such a node.")]
Owner = Annotated[str | None, strawberry.argument(description="Only the memories of this owner. Default: all owners.")]
First = Annotated[int, strawberry.argument(description="Maximum number of sentences; at most `limits.read_rows`.")]


async def read_co_mention_sentences(
    info: ResolverInfo, entity: EntityId, other: OtherId, owner: Owner = None, first: First = 20,
    as_of: AsOfArgument = None, valid_at: ValidAt = None, at_least: AtLeast = None,
) -> Any:  # fmt: skip
    """Return the sentences that name two entities together."""
    fields = nested_fields(requested_fields(info._raw_info), "nodes", "memory")

    def find_sentences(builder: ResponseBuilder) -> CoMentionSentences:
        view = builder.view
        check_range("first", first, "limits.read_rows", view.limits.read_rows)
        items = find_items(view, [entity, other])
        entities = {id_: list_entities(view, item.root) for id_, item in items.items()}
        for name, id_ in (("entity", entity), ("other", other)):
            if id_ not in items or not len(entities[id_]):
                raise RefusedError(not_found("entity", id_, name))
        if entity == other:
            raise RefusedError(invalid("INVALID_VALUE", "`other` is the same as `entity`", "other", "another entity"))
        sentences, has_more = find_shared_sentences(view, (entities[entity], entities[other]), owner, first)
        memories = builder.items([state for state, _ in sentences], fields)
        nodes = [
            _describe(sentence.text, state, cast(Memory, memory))
            for (state, sentence), memory in zip(sentences, memories, strict=True)
        ]
        return CoMentionSentences(nodes=nodes, has_more=has_more)

    return await info.context.read(find_sentences, read_options(info.context, as_of, valid_at, at_least, False))


def _describe(text: str, state: ItemState, memory: Memory) -> CoMentionSentence:
    metadata = read_metadata(state) if is_section(state) else {}
    heading, page = format_header(metadata).strip(), metadata.get("page")
    return CoMentionSentence(
        text=text, memory=memory, heading=heading or None, page=page if type(page) is int else None
    )

"""The mutation `ask`: make a context, let the language model answer from it, and record the answer."""

from collections.abc import Set
from dataclasses import replace
from datetime import tzinfo
from functools import partial
from itertools import count
from typing import Any

import strawberry

from engine.database.query.answers.rows import QueryRows, run_model_query
from engine.database.read.node_sources import LABEL_PREFIX
from engine.database.read.read_options import ReadOptions
from engine.database.read.time_zones import find_own_zone
from engine.memory.llm.answer_writer import QueryTool, write_answer
from engine.memory.llm.language_model import LanguageModel
from engine.memory.llm.model_extractor import ModelFactExtractor
from engine.memory.reads.type_description import describe_types
from engine.model.commands import GivenItem, RecordAnswer
from engine.model.principal import Principal
from engine.model.time_zones import to_zone
from engine.runtime.refusals import RefusedError, unwrap
from engine.tenant.tenant import Tenant
from engine.text.citations import find_citations
from memql.catalog.kinds import ANSWER_KIND, QUERY_PROPERTY
from memql.errors import Problem, Reason, Refusal, conflict, invalid
from server.graphql.connections.listing import vector_stores
from server.graphql.context import ResolverInfo
from server.graphql.execution.selection import nested_fields, requested_fields
from server.graphql.mutations.commands import load_items
from server.graphql.mutations.field import create_mutation
from server.graphql.queries.search.context_types import PromptContext
from server.graphql.queries.search.inputs import SearchInput, SearchWeights
from server.graphql.queries.search.prompt_context import DEFAULT_TOKENS, ContextOptions, create_prompt_context
from server.graphql.types.answers import AgentAnswer
from server.graphql.types.errors import RefusalError
from server.graphql.types.fields import field, optional_field
from server.graphql.types.filter_inputs import ItemFilter
from server.graphql.types.receipts import Receipt, receipt_fields
from server.graphql.types.references import ItemReferenceInput, read_reference

_NO_MODEL = Refusal(
    Reason.INVALID,
    (
        Problem(
            "NO_LANGUAGE_MODEL",
            "this server has no language model, so it can't answer",
            "",
            "set `language_model`, or give `promptContext` to a model of your own",
        ),
    ),
)


@strawberry.input(description="A question to the memory.")
class AskInput:
    question: str = field("The question, at most `limits.search_characters`.")
    stream: ItemReferenceInput | None = optional_field(
        "The conversation of the answer. A key that is not in use creates one. No event is recorded in it."
    )
    author: str | None = optional_field("The agent in whose name it is answered.")
    where: ItemFilter | None = optional_field(
        "Only items that match this filter are given to the model, which then writes no query."
    )
    weights: SearchWeights | None = optional_field("Weights of the signals of the search.")
    recent_turns: list[str] | None = optional_field(
        "The messages before the question, oldest first, for one like `and for him?`. The model gets the last four."
    )
    profile: bool = strawberry.field(default=True, description="Whether the context begins with your own profile.")
    max_tokens: int = strawberry.field(default=DEFAULT_TOKENS, description="Maximum number of tokens of the context.")


@strawberry.type(description="The receipt of an answer, and the answer.")
class AskPayload(Receipt):
    answer: AgentAnswer | None = field("The answer as it was recorded.")
    notices: list[str] = field("Notes on the search and the query, and on citations that were removed from the answer.")


async def _ask(info: ResolverInfo, input_: AskInput) -> AskPayload | Refusal:
    context = info.context
    model = await context.run_on_tenant(_find_model)
    if isinstance(model, Refusal):
        return model
    if not input_.question.strip():
        return invalid("EMPTY", "there is no question here", "question", "write one")
    search = SearchInput(text=input_.question, where=input_.where, weights=input_.weights, conversation=input_.stream)
    options = ContextOptions(input_.max_tokens, input_.profile, recent_turns=input_.recent_turns or ())
    try:
        prompt = await create_prompt_context(context, search, options, ())
        zone = await context.read(lambda builder: find_own_zone(builder.view), ReadOptions())
    except RefusalError as error:
        return error.refusal
    outcome = await context.run_on_tenant(partial(_create_command, context.principal, model, input_, prompt, zone))
    if isinstance(outcome, Refusal):
        return outcome
    command, notices = outcome
    receipt = await context.write(command, None)
    if isinstance(receipt, Refusal):
        return receipt
    fields = nested_fields(requested_fields(info._raw_info), "answer")
    answers: list[Any] = await context.read(
        lambda builder: load_items(builder, receipt.ids, fields),
        ReadOptions(as_of=receipt.position, valid_at=None),
        needs=vector_stores(fields),
    )
    return AskPayload(**receipt_fields(receipt), answer=next(iter(answers), None), notices=[*prompt.notices, *notices])


def _find_model(tenant: Tenant) -> LanguageModel | Refusal:
    return tenant.extractor.model if isinstance(tenant.extractor, ModelFactExtractor) else _NO_MODEL


def _create_command(
    principal: Principal, model: LanguageModel, input_: AskInput, prompt: PromptContext, zone: tzinfo, tenant: Tenant
) -> tuple[RecordAnswer, list[str]]:
    """Call the model, and return the command that records its answer, with notices. Raise `RefusedError`."""
    command = RecordAnswer(
        content="…",
        question=input_.question,
        given_items=tuple(GivenItem(id=each.id, version=each.version, label=each.label) for each in prompt.given_items),
        stream=read_reference(input_.stream, "stream") if input_.stream else None,
        author=input_.author,
        model=model.name,
    )
    unwrap(tenant.preview(command, principal))  # A call costs money, so a mistake in the input is found before it.
    labels = {each.label for each in prompt.given_items if each.label}
    today = to_zone(tenant.clock.now(), zone).date().isoformat()
    # No filter applies to a query.
    tool = None if input_.where else _create_query_tool(tenant, principal, {*labels, *find_citations(prompt.text)})
    written = unwrap(write_answer(model, input_.question, prompt.text, labels, today, input_.recent_turns or (), tool))

    tokens = {"input_tokens": written.usage.input_tokens, "output_tokens": written.usage.output_tokens}
    command = command.model_copy(update={"content": written.text, **tokens})
    notices = [
        f"the citation [{label}] was removed: the context has no such entry" for label in written.removed_citations
    ]
    if tool and tool.refusal:
        notices.append(f"the model has answered without its query, which failed: {tool.refusal}")
    if tool and tool.result:
        command = _add_query(tenant, principal, command, tool.result)
        if tool.result.query.truncated:
            notices.append(f"the model got only the first {len(tool.result.query.rows)} rows of its query")
    return command, notices


def _create_query_tool(tenant: Tenant, principal: Principal, labels: Set[str]) -> QueryTool | None:
    """Return None if there is nothing to query. The rows get the next label of a computed line."""
    catalog = tenant.catalog
    if not (catalog.types.nodes and tenant.limits.answer_rows) or catalog.is_redeclared(ANSWER_KIND, QUERY_PROPERTY):
        return None
    label = next(name for number in count(1) if (name := f"{LABEL_PREFIX}{number}") not in labels)

    def run(text: str) -> QueryRows | Refusal:
        statistics = tenant.statistics.statistics(tenant.resolve(principal), tenant.clock.now())
        reader = replace(principal, reads_for_model=True)
        return tenant.read_sync(lambda view: run_model_query(view, text, label, statistics), reader)

    types = unwrap(tenant.read_sync(describe_types, principal))
    return QueryTool(types, run) if types else None


def _add_query(tenant: Tenant, principal: Principal, command: RecordAnswer, result: QueryRows) -> RecordAnswer:
    """An answer shows its rows, so it relies on their nodes even if it doesn't cite them."""
    query = result.query
    if tenant.columns.column("erased")[result.versions].any():
        raise RefusedError(conflict("ERASED", "a node was erased, and the answer may quote it", "", "ask again"))

    nodes = (GivenItem(id=node.id, version=node.version, label=query.label, cited=True) for node in result.nodes)
    shared_labels = {node.label for node in tenant.catalog.types.nodes if node.domain == "organization"}
    changes = {
        "given_items": (*command.given_items, *nodes),
        "executed_query": query.model_dump_json(),
        # The owner of the conversation may read the linked nodes, and yet not all that a count includes.
        "owner": None if shared_labels.issuperset(query.labels) else principal.id,
    }
    return command.model_copy(update=changes)


ASK = create_mutation("ask", AskInput, AskPayload, _ask)

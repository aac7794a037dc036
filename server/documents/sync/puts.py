"""Send the puts of a sync, several in a request."""

from collections.abc import Mapping, Sequence
from typing import Any

from memql.errors import Reason, Refusal
from server.graphql_calls import ERROR_FIELDS, GraphQLClient, build_mutation, parse_refusal

_RECEIPT = "position removedSections outdatedAnswerIds"
_PUT_RECEIPT = f"{_RECEIPT} addedSections keptSections"
BATCH_MUTATION = build_mutation(
    "putDocuments",
    f"... on PutDocumentsPayload {{ results {{ {ERROR_FIELDS} ... on DocumentReceipt {{ {_PUT_RECEIPT} }} }} }}",
)
REMOVE_MUTATION = build_mutation("removeDocument", f"... on RemoveDocumentPayload {{ {_RECEIPT} }}")

Result = Mapping[str, Any] | Refusal
"""The fields of a receipt, or the refusal."""


async def send_mutation(client: GraphQLClient, mutation: str, input_: Mapping[str, Any]) -> Result:
    response = await client.execute(mutation, input=input_)
    return response if isinstance(response, Refusal) else parse_refusal(response["answer"]) or response["answer"]


async def put_documents(
    client: GraphQLClient, inputs: Sequence[Mapping[str, Any]], *, in_background: bool
) -> list[Result]:
    """Return the result of each input. No document is refused because of another one."""
    documents = [{**input_, "background": in_background} for input_ in inputs]
    response = await send_mutation(client, BATCH_MUTATION, {"documents": documents})

    if isinstance(response, Refusal):
        results: list[Result] = [response] * len(inputs)
        suspect_reasons = {Reason.LIMIT, Reason.INVALID}
    else:
        results = [parse_refusal(result) or result for result in response["results"]]
        suspect_reasons = {Reason.LIMIT}

    # The limits of a request hold for all its documents together, and one bad value makes it invalid.
    for index, result in enumerate(results if len(inputs) > 1 else ()):
        if isinstance(result, Refusal) and result.reason in suspect_reasons:
            (results[index],) = await put_documents(client, [inputs[index]], in_background=in_background)
    return results

"""Send the puts of a sync: several in a request, or one by one to a server from before 0.8.0."""

from collections.abc import Mapping, Sequence
from typing import Any

from memql.errors import Reason, Refusal
from server.graphql_calls import ERROR_FIELDS, GraphQLClient, build_mutation, is_unknown_field, parse_refusal

_RECEIPT = "position removedSections outdatedAnswerIds"
_PUT_RECEIPT = f"{_RECEIPT} addedSections keptSections"
PUT_MUTATION = build_mutation("putDocument", f"... on PutDocumentPayload {{ {_PUT_RECEIPT} }}")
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


class DocumentPuts:
    """Puts documents on one server, and remembers whether that takes several at once."""

    def __init__(self, client: GraphQLClient) -> None:
        self._client = client
        self._has_batches = True

    async def send(self, inputs: Sequence[Mapping[str, Any]], *, in_background: bool) -> list[Result]:
        """Return the result of each input. No document is refused because of another one."""
        if not self._has_batches:
            return await self._send_singly(inputs)

        documents = [{**input_, "background": in_background} for input_ in inputs]
        response = await send_mutation(self._client, BATCH_MUTATION, {"documents": documents})
        if isinstance(response, Refusal) and is_unknown_field(response):
            self._has_batches = False
            return await self._send_singly(inputs)

        if isinstance(response, Refusal):
            results: list[Result] = [response] * len(inputs)
            suspect_reasons = {Reason.LIMIT, Reason.INVALID}
        else:
            results = [parse_refusal(result) or result for result in response["results"]]
            suspect_reasons = {Reason.LIMIT}

        # The limits of a request hold for all its documents together, and one bad value makes it invalid.
        for index, result in enumerate(results if len(inputs) > 1 else ()):
            if isinstance(result, Refusal) and result.reason in suspect_reasons:
                (results[index],) = await self.send([inputs[index]], in_background=in_background)
        return results

    async def _send_singly(self, inputs: Sequence[Mapping[str, Any]]) -> list[Result]:
        results: list[Result] = []
        for input_ in inputs:
            result = await send_mutation(self._client, PUT_MUTATION, input_)
            if isinstance(result, Refusal) and result.reason is Reason.UNAVAILABLE:  # Each would wait for its timeout.
                return results + [result] * (len(inputs) - len(results))
            results.append(result)
        return results

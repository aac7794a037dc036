"""Write GraphQL operations and read their errors, for the commands and tools that call a server."""

from collections.abc import Mapping, Sequence
from typing import Any, Protocol

from memql.errors import Problem, Reason, Refusal

_REASONS: Mapping[str, Reason] = {
    "InvalidInput": Reason.INVALID,
    "NotFound": Reason.NOT_FOUND,
    "Conflict": Reason.CONFLICT,
    "Forbidden": Reason.FORBIDDEN,
    "LimitExceeded": Reason.LIMIT,
    "Unavailable": Reason.UNAVAILABLE,
}
"""The error types of the GraphQL schema, with the reason for a refusal that each stands for."""

PARTITION_REQUIRED = "PARTITION_REQUIRED"
"""The code of the refusal of what covers only one journal, or uses its positions, without naming it."""

ERROR_FIELDS = "__typename ... on Error { retryable problems { code message place hint } }"
"""The selection for a field that may return an error; `parse_refusal` reads it."""


class GraphQLClient(Protocol):
    """Sends operations about one tenant to a server."""

    async def execute(self, document: str, /, **variables: Any) -> dict[str, Any] | Refusal:
        """Run an operation and return its data, or a refusal if it has any error."""


def build_mutation(mutation: str, selection: str, directive: str = "") -> str:
    """Return the document for a mutation with the variable `input`. Its payload or error is called `answer`."""
    input_type = f"{mutation[0].upper()}{mutation[1:]}Input"
    field = f"answer: {mutation}(input: $input) {{ {ERROR_FIELDS} {selection} }}"
    return f"mutation ($input: {input_type}!){directive} {{ {field} }}"


def read_data(response: Mapping[str, Any]) -> dict[str, Any] | Refusal | None:
    """Return the data of a response, or a refusal if it has any error; None if it is not one of GraphQL."""
    if errors := response.get("errors"):
        return parse_errors(errors)
    data = response.get("data")
    return data if isinstance(data, dict) else None


def parse_refusal(response: Mapping[str, Any]) -> Refusal | None:
    """Return the refusal if the response of a field is one of the schema's error types, else None."""
    reason = _REASONS.get(response.get("__typename", ""))
    if reason is None:
        return None
    return Refusal(reason, tuple(map(to_problem, response["problems"])), is_temporary=response.get("retryable", False))


def parse_errors(errors: Sequence[Mapping[str, Any]]) -> Refusal:
    """Return the refusal that the `errors` of a response stand for."""
    problems: list[Problem] = []
    reason = Reason.INVALID
    for error in errors:
        extensions = error.get("extensions", {})
        reason = Reason(extensions["reason"]) if "reason" in extensions else reason
        details = extensions.get("problems") or [{"code": extensions.get("code"), "message": error.get("message")}]
        problems += map(to_problem, details)
    is_temporary = all(error.get("extensions", {}).get("retryable") is True for error in errors)
    return Refusal(reason, tuple(dict.fromkeys(problems)), is_temporary=is_temporary)


def to_problem(details: Mapping[str, Any]) -> Problem:
    code, message, place, hint = (str(details.get(name) or "") for name in ("code", "message", "place", "hint"))
    return Problem(code or "REFUSED", message or "the server gave no reason", place, hint)

"""Refusals as exceptions, which end nested calls at once.

Reads and the building of a response raise them. The boundaries return them: a tenant's `read` and `write`, and the
functions that run a query. So do checks of input and calls of models, whose callers often go on after a refusal.
"""

import traceback

from memql.errors import Reason, Refusal

_MODEL_CODES = ("EMBEDDER_", "LLM_")


class RefusedError(Exception):
    """The request was refused; `refusal` is the result for the caller."""

    def __init__(self, refusal: Refusal) -> None:
        super().__init__(str(refusal))
        self.refusal = refusal


def unwrap[T](result: T | Refusal) -> T:
    """Return the result, or raise `RefusedError` if it is a refusal."""
    if isinstance(result, Refusal):
        raise RefusedError(result)
    return result


def describe_for_log(refusal: Refusal) -> str:
    """Return why a write was refused, without the words of users: no erasure reaches a log. Only the messages about
    stores and models are known to have none."""
    if refusal.reason is Reason.UNAVAILABLE:
        return str(refusal)
    return "; ".join(str(each) if each.code.startswith(_MODEL_CODES) else each.code for each in refusal.problems)


def describe_bug(error: Exception) -> dict[str, str]:
    """Return the fields of a log line for an unexpected error, without its message, which may quote a user's text."""
    return {"problem": type(error).__name__, "exception": "".join(traceback.format_tb(error.__traceback__))}

"""Reword the server's errors and notices for a language model, which can only call the tools.

A hint such as "declare it with `declareLabel`" would make it try a tool that doesn't exist.
"""

import re
from dataclasses import replace

from memql.client import tool_definitions
from memql.errors import Problem, Refusal

_REWORDINGS = tool_definitions.REWORDINGS | {
    tool_definitions.WRITE_HINT: "use `remember`, `correct` or `forget`",
    tool_definitions.NAME_HINT: "; name one in `profile_of`",
}
_OTHER_INTERFACE = re.compile(r"`(?:[a-z]+[A-Z]|memql |\./run |embedder = )|(?<!\S)--[a-z]")
"""A field of GraphQL, a command, a setting or an option."""
_INVALID_VARIABLE = re.compile(r"Variable '\$\w+' has invalid value at \.(\S+): (.*)", re.DOTALL)
_ARGUMENTS = {
    "occurredAt": "time", "dueAt": "due", "dependsOn": "depends_on", "set": "properties", "id": "item",
    "links": "sources", "profileOf": "profile_of", "maxTokens": "max_tokens", "minRelevance": "min_relevance",
    "kind": "kinds", "validFrom": "since",
}  # fmt: skip
"""The arguments of the tools, by the fields of GraphQL that they become."""


def describe_refusal(refusal: Refusal) -> str:
    return str(replace(refusal, problems=tuple(map(_reword_problem, refusal.problems))))


def _reword_problem(problem: Problem) -> Problem:
    match = _INVALID_VARIABLE.fullmatch(problem.message)
    place, message = match.groups() if match else (problem.place, problem.message)
    return Problem(problem.code, message, _to_argument(place), _reword_hint(problem.hint))


def reword(text: str) -> str:
    """Return a notice, or the description of a mistake in a query, in the terms of the tools."""
    return tool_definitions.reword(text, _REWORDINGS)


def _reword_hint(hint: str) -> str:
    clauses = reword(hint).split("; ")
    return "; ".join(each for each in clauses if each.startswith("did you mean") or not _OTHER_INTERFACE.search(each))


def _to_argument(place: str) -> str:
    """Return the argument of a tool at a place in the input of a mutation, such as `events[0].occurredAt`."""
    path = re.sub(r"^(input|where)\.|(?<=\])\.target\b.*|(?<=kind)\.in$|(?<=validFrom)\.gte$", "", place)
    return re.sub(r"^\w+|(?<=\]\.)\w+", lambda match: _ARGUMENTS.get(match[0], match[0]), path)

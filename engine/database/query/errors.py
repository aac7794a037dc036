"""The errors of queries: with their place in the text, or with the limit that they exceed."""

from dataclasses import replace

from engine.runtime.refusals import RefusedError
from memql.errors import Problem, Reason, Refusal, Span


def query_error(code: str, message: str, span: Span, hint: str = "") -> RefusedError:
    problem = Problem(code, message, f"line {span.line}, column {span.column}", hint, span)
    return RefusedError(Refusal(Reason.INVALID, (problem,)))


def limit_error(limit: str, message: str, hint: str) -> RefusedError:
    """Return the error for an exceeded query limit. `limit` is the name of the setting that raises it."""
    problem = Problem("Q404", f"{message} (`{limit}`)", "", f"{hint}; or raise `limits.{limit}`")
    return RefusedError(Refusal(Reason.LIMIT, (problem,)))


def locate_refusal(refusal: Refusal, span: Span) -> Refusal:
    """Return the refusal of a command with the place of its verb in the text. The place in the command becomes part of
    the message."""
    problems = []
    for problem in refusal.problems:
        field = problem.place
        if field.startswith("steps["):
            field = field.rpartition("].")[2] if "]." in field else ""
        message = f"{problem.message} ({field})" if field else problem.message
        place = f"line {span.line}, column {span.column}"
        problems.append(Problem(problem.code, message, place, problem.hint, span))
    return Refusal(refusal.reason, tuple(problems))


def add_hint(refusal: Refusal, hint: str) -> Refusal:
    """Return the refusal with a further hint in its first problem."""
    first, *others = refusal.problems
    return replace(refusal, problems=(replace(first, hint="; ".join(filter(None, (first.hint, hint)))), *others))

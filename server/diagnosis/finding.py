"""The result of one check."""

from dataclasses import dataclass
from typing import Literal

from memql.errors import Problem


@dataclass(frozen=True, slots=True)
class Finding:
    """With a `problem`, something doesn't work or is unsafe; with a `warning`, it works worse than it could. Both have
    a `remedy`."""

    status: Literal["ok", "warning", "problem"]
    message: str
    remedy: str = ""


def describe_problem(problem: Problem, default_remedy: str) -> Finding:
    place = f" (`{problem.place}`)" if problem.place else ""
    return Finding("problem", f"{problem.message}{place}", problem.hint or default_remedy)

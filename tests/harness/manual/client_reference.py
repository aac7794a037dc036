"""Write the list of the Python client's calls from their signatures and docstrings."""

import inspect
import re
from collections.abc import Callable, Iterator

from memql.client import Context, Conversation, Database, Team, Tools, User
from memql.client.queries_sync import Queries
from tests.harness.manual.pages import escape_text, format_table

CLASSES = {
    "Database": Database,
    "User": User,
    "Database and User": Queries,
    "Conversation": Conversation,
    "Context": Context,
    "Tools": Tools,
    "Team": Team,
}
"""The classes that send requests, by their headings."""


def format_calls() -> str:
    """Return a table of the public methods of each class."""
    return "\n".join(
        f"### {title}\n\n{format_table(('call', 'description'), _list_calls(owner))}"
        for title, owner in CLASSES.items()
    )


def list_methods(owner: type) -> Iterator[Callable[..., object]]:
    """Yield the public methods of a class, except `parse`, by which the client reads a response."""
    for name in vars(owner):
        method = getattr(owner, name, None)
        if not name.startswith("_") and name != "parse" and inspect.isroutine(method):
            yield method


def _list_calls(owner: type) -> Iterator[tuple[str, str]]:
    """Yield each method with the first sentence of its docstring. The page itself explains the parameters."""
    for method in list_methods(owner):
        summary = re.split(r"(?<=\.)\s", inspect.getdoc(method) or "")[0]
        yield f"`{method.__name__}{_format_parameters(method)}`", escape_text(summary)


def _format_parameters(method: Callable[..., object]) -> str:
    """Return the parameters with their defaults, and without types."""
    parameters = inspect.signature(method).parameters.values()
    untyped = [each.replace(annotation=each.empty) for each in parameters if each.name != "self"]
    return str(inspect.Signature(untyped)).replace("Ellipsis", "...")

"""Memory for AI agents.

>>> with memql.open("./memory") as db:  # or memql.connect(url, key=...)
...     ann = db.user("ann", name="Ann")
...     ann.add("I am allergic to peanuts.")
...     print(ann.context("What should I cook?"))

`open_async` and `connect_async` return the same with coroutines. `memql.client` has the types and the errors.

Apart from `adapters` and `directory_users`, the other modules are the query language: values, names, errors, and the
compiler from text to plan. They do no I/O and read no clock.
"""

# The signature of `compile` must be readable, although its types are imported only for checkers.
from typing import TYPE_CHECKING

__version__ = "0.9.0"

if TYPE_CHECKING:
    from memql.catalog.catalog import Catalog
    from memql.catalog.statistics import Statistics
    from memql.client.database import AsyncDatabase
    from memql.client.database_sync import Database
    from memql.compiler import CompiledQuery
    from memql.errors import Refusal

    open, connect = Database.open, Database.connect  # noqa: A001 (as in gzip and shelve)
    open_async, connect_async = AsyncDatabase.open, AsyncDatabase.connect
else:
    # The client is imported at its first use, since the server imports this package for the language.
    def __getattr__(name: str) -> object:
        if name in ("open", "connect"):
            from memql.client.database_sync import Database

            return getattr(Database, name)
        if name in ("open_async", "connect_async"):
            from memql.client.database import AsyncDatabase

            return getattr(AsyncDatabase, name.removesuffix("_async"))
        raise AttributeError(f"module 'memql' has no attribute {name!r}")

    def __dir__() -> list[str]:
        return [*globals(), "open", "connect", "open_async", "connect_async"]


def compile(  # noqa: A001 (what it does, by its name)
    text: str, catalog: Catalog, statistics: Statistics | None = None
) -> CompiledQuery | Refusal:
    """Compile a query for a tenant with this catalog; return a refusal with all problems if it is invalid.

    The compiler is imported on the first call, so that programs which only use values start faster. The client's
    own distribution does not have it.
    """
    from memql.catalog.statistics import UNKNOWN
    from memql.compiler import compile_query

    return compile_query(text, catalog, statistics=UNKNOWN if statistics is None else statistics)

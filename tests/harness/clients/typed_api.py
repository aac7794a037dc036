"""A client of the typed API in tests, and the tool library of the examples as its data."""

from dataclasses import dataclass, replace
from typing import Any

import httpx

from tests.harness.repository import ROOT

LIBRARY = ROOT / "examples" / "tool-library"
TYPES = (LIBRARY / "types.graphql").read_text("utf-8")
GRAPHS = ROOT / "tests" / "harness" / "typed_graphs"
FERRY_TYPES = (GRAPHS / "ferries.graphql").read_text("utf-8")
BAKERY_TYPES = (GRAPHS / "bakery.graphql").read_text("utf-8")
LOAVES = "CREATE (:Loaf {name: 'Rye', price: 4.0, stock: 2}), (:Loaf {name: 'Bun', price: 1.0, stock: 2})"
PROBLEMS = "... on Error { __typename problems { code message place hint line } }"
_APPLY = f"""mutation ($input: ApplyTypedefsInput!) {{ applyTypedefs(input: $input) {{ {PROBLEMS}
    ... on ApplyTypedefsPayload {{ position isChanged additions breakingChanges brokenOperations }} }} }}"""
_WRITE = f"""mutation ($input: MemqlWriteInput!) {{ memqlWrite(input: $input) {{ {PROBLEMS}
    ... on MemqlResult {{ rows position }} }} }}"""


@dataclass(frozen=True)
class TypedApi:
    """Sends operations as the administrator, or as the user in `headers`."""

    http: httpx.AsyncClient
    headers: tuple[tuple[str, str], ...] = ()

    def acting_for(self, user: str, *, is_end_user: bool = False) -> TypedApi:
        return replace(self, headers=(("x-memql-principal", user), ("x-memql-end-user", str(is_end_user).lower())))

    async def post(self, query: str, path: str = "/graphql/app", /, **variables: Any) -> dict[str, Any]:
        return (await self.http.post(path, json={"query": query, "variables": variables}, headers=self.headers)).json()

    async def ask(self, query: str, path: str = "/graphql/app", /, **variables: Any) -> Any:
        """Run an operation that must succeed, and return the value of its only field."""
        body = await self.post(query, path, **variables)
        assert "errors" not in body, body
        (value,) = body["data"].values()
        return value

    async def error(self, query: str, /, **variables: Any) -> dict[str, Any]:
        """Run an operation that must fail, and return its first error with the extensions."""
        error = (await self.post(query, **variables))["errors"][0]
        return {**error, **error["extensions"]}

    async def try_types(self, text: str | None, **options: Any) -> dict[str, Any]:
        return await self.ask(_APPLY, "/graphql", input={"text": text, **options})

    async def apply(self, text: str | None, **options: Any) -> dict[str, Any]:
        result = await self.try_types(text, **options)
        assert "problems" not in result, result
        return result

    async def try_statement(self, statement: str, /, **params: Any) -> dict[str, Any]:
        return await self.ask(_WRITE, "/graphql", input={"statement": statement, "params": params})

    async def run(self, statement: str, /, **params: Any) -> list[list[Any]]:
        """Run a statement of MemQL that must succeed, and return its rows."""
        result = await self.try_statement(statement, **params)
        assert "problems" not in result, (statement, result)
        return result["rows"]

    async def undo(self, position: int) -> dict[str, Any]:
        document = (
            f"mutation {{ undo(input: {{position: {position}}}) {{ {PROBLEMS} ... on Receipt {{ position }} }} }}"
        )
        return await self.ask(document, "/graphql")

    async def mutate(self, field: str) -> dict[str, Any]:
        """Run one field of Mutation, and return its position or its problems."""
        return await self.ask(f"mutation {{ {field} {{ {PROBLEMS} ... on Receipt {{ position }} }} }}")

    async def load_ferries(self, types: str = FERRY_TYPES) -> TypedApi:
        await self.run((GRAPHS / "ferries.cypher").read_text("utf-8"))
        await self.apply(types)
        return self

    async def load_library(self, *, has_types: bool = True) -> TypedApi:
        for statement in (LIBRARY / "data.cypher").read_text("utf-8").split(";\n")[:-1]:
            await self.run(statement)
        if has_types:
            await self.apply(TYPES)
        return self


def codes(result: dict[str, Any]) -> list[str]:
    return [problem["code"] for problem in result.get("problems", ())]


def pluck(page: dict[str, Any], name: str) -> list[Any]:
    """Return a field of each node of a page."""
    return [node[name] for node in page["nodes"]]

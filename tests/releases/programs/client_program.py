"""A program that uses a generated client: `python client_program.py URL`."""

import asyncio
import sys

from client import Client, InvalidInputError, SyncClient


async def main(url):
    async with Client(url) as client:
        first = (await client.remember(text="Ada drinks green tea.", key="tea")).remember
        assert (first.repeated, first.memory.text, first.memory.tags) == (False, "Ada drinks green tea.", ["drinks"])
        assert first.memory.recorded_at.tzinfo is not None
        again = (await client.remember(text="Ada drinks green tea.", key="tea")).remember
        assert (again.repeated, again.memory.id) == (True, first.memory.id)

        hits = (await client.search(text="green tea")).search.edges
        assert [hit.node.id for hit in hits] == [first.memory.id]
        assert (await client.acting_for("eve").search(text="green tea")).search.edges == []

        problems = []
        try:
            await client.remember(text="")
        except InvalidInputError as error:
            problems = error.problems
        assert [(problem.code, problem.place) for problem in problems] == [("EMPTY", "text")]

        async for event in client.changes():
            if event.memory_changed.typename == "MemoryChanged":
                assert event.memory_changed.memory.text == "Bob drinks coffee."
                break
            await client.remember(text="Bob drinks coffee.")

    with SyncClient(url) as client:
        query = "MATCH (m:Memory) WHERE m.text CONTAINS $word RETURN m.text"
        assert client.rows(query=query, params={"word": "tea"}).memql.rows == [["Ada drinks green tea."]]
    sys.stdout.write("done\n")


asyncio.run(main(sys.argv[1]))

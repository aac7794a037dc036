"""What one user does reads no column of the whole tenant."""

import sys
from collections import Counter

import numpy as np
import pytest

import memql
from engine.memory.lifecycle.insights.groups import GroupKey, find_outdated_groups
from engine.memory.lifecycle.insights.updater import InsightUpdater
from engine.model.commands import Link, Remember
from engine.model.principal import Principal
from engine.text.parsing.extractor import ParserFactExtractor
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.parser_model import load_parser, needs_parser
from tests.harness.repository import ROOT
from tests.harness.worlds.commands import ADMIN
from tests.server.conftest import needs_owner

OTHER_ROWS = 5_000
TURNS = [
    ("My name is Ann, and I live in Graz. My sister Bea works at Acme.", "Where do I live?"),
    ("I moved to Linz last week. Call me Annie. I have to call Bea tomorrow.", "What did I do in May 2026?"),
    ("I don't drink coffee any more. Bea left Acme. Where can I buy green tea?", "What does Bea do?"),
    ("Please always answer briefly. I love hiking in the Alps.", "Plan a weekend for me."),
]


def trace_passes(tenant):
    """Return a counter of the places in the source that read at least `OTHER_ROWS` values of a column from now on."""
    passes = Counter()

    def unwrap(value):
        if not isinstance(value, TracedColumn):
            return value
        if value.size >= OTHER_ROWS:
            frame, places = sys._getframe(), []
            while frame := frame.f_back:
                path = frame.f_code.co_filename.removeprefix(f"{ROOT}/")
                if path.startswith(("engine", "server")) and not path.endswith(("version_columns.py", "visibility.py")):
                    places.append(f"{path}:{frame.f_lineno}")
            passes[" < ".join(places[:2])] += 1
        return value.view(np.ndarray)

    class TracedColumn(np.ndarray):
        def __array_ufunc__(self, function, method, *arguments, **options):
            return getattr(function, method)(*map(unwrap, arguments), **options)

        def __array_function__(self, function, types, arguments, options):
            if function is np.searchsorted:
                return arguments[0].view(np.ndarray).searchsorted(*arguments[1:], **options)
            return super().__array_function__(function, types, tuple(map(unwrap, arguments)), options)

        def __getitem__(self, rows):
            values = super().__getitem__(rows)
            return values if isinstance(rows, slice) else unwrap(values)

    for arrays in (tenant.columns._columns, tenant.adjacency._arrays):
        arrays.update({name: array.view(TracedColumn) for name, array in arrays.items()})
    return passes


async def chat(user):
    for message, question in TURNS:
        await user.add([{"role": "user", "content": message}, {"role": "assistant", "content": "Noted, thank you."}])
        context = await user.context(question)
        hits = await user.search(message)
        await user.search(question, where={"conversation": "default"})
    await context.answered("Go hiking.")
    await user.profile()
    note = await user.remember("Ann has a kiln.")
    await user.update(note.id, "Ann has a blue kiln.")
    await user.forget(note.id)
    secret, _ = (await user.add([("user", "I have gout."), ("assistant", "Gout hurts.")], conversation="b")).ids
    await user.add([("user", "Any dessert?"), ("assistant", "Cherries help your gout.")], conversation="c")
    await user.forget(secret)
    assert hits
    assert await user.facts()


@needs_parser
@needs_owner
@pytest.mark.slow
async def test_chat_and_insights_read_only_the_rows_of_their_user(open_server):
    embedder, extractor = HashEmbedder(), ParserFactExtractor(load_parser())
    limits = {"theme_quiet_ms": 3_600_000, "theme_new_memories": 2}
    async with open_server(embedder, consolidate=True, extractor=extractor, limits=limits) as caller:
        db = memql.connect_async("http://localhost", http=caller.http)
        with caller.tenants.use("default", create=True) as tenant:
            (first,) = tenant.write_sync(Remember(text="tea"), Principal("bob")).ids
            memory = Remember(text="tea", links=(Link(kind="SIMILAR_TO", target=first),))
            for _ in range(OTHER_ROWS // 250):
                tenant.write_batch([(memory, None)] * 250, Principal("bob"))
            await chat(db.user("cy", name="Cy"))  # Indexes of the columns are built at their first use.
            await db.user("cy").erase()
            tenant.checkpoint_writer.close()
            passes = trace_passes(tenant)
            await chat(db.user("ann", name="Ann"))
            updater, key = InsightUpdater(tenant, embedder, 60_000), GroupKey("ann", "user")
            with tenant.read_view(ADMIN) as view:
                assert find_outdated_groups(view, [key], ()) == [key]
            assert updater.update(key)
            updater.compress(key, lambda: False)
            await db.user("ann").erase()
            assert not passes, "\n".join(passes)
            await db.user("bob").search("tea")
            assert passes, "the search of a user with most rows is traced"

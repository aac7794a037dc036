"""The text index: ranking by BM25 under any mask, recovery after crashes, and erasure."""

import math
import os
import re
import signal
import subprocess
import sys
import threading
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from numpy.typing import NDArray

from engine.database.projections.contract import Projection, ProjectionError
from engine.database.projections.texts import projection, selection, statistics, word_query
from engine.database.projections.texts.projection import TextIndex
from engine.limits import Limits
from engine.model.events import CatalogSet, Event, ItemErased, ItemRecorded, ItemRetired, KindDeclared
from engine.model.record_format import Record
from tests.harness.example_counts import scale_examples
from tests.harness.files import read_files
from tests.harness.repository import ROOT

WORDS = ("amber", "birch", "cobalt", "dune", "ember", "fjord", "grove", "harbor", "iris", "juniper")


def item(
    dense: int, text: str, root: int = 0, kind: str = "Memory", name: str = "text", **other_properties: object
) -> ItemRecorded:
    """Return a version of an item: the first one, unless `root` names the item."""
    root = root or dense
    id_, properties = f"id_{root}", {name: text, **other_properties}
    return ItemRecorded(id_, root, dense, 1, 0, kind, "ann", "user", 0, properties=properties)  # type: ignore[arg-type]


def erasure(root: int) -> ItemErased:
    return ItemErased(f"id_{root}", root, ())


def records_of(*events: Event, after: int = 0) -> list[Record]:
    """Return one record for each event."""
    return [Record(after + n, after + n, "ann", "Remember", (event,)) for n, event in enumerate(events, 1)]


def random_texts(count: int, seed: int = 1, max_words: int = 60) -> list[str]:
    """Return texts of a few common words. Some are long, because Tantivy stores large lengths only approximately."""
    rng = np.random.default_rng(seed)
    return [" ".join(rng.choice(WORDS, rng.integers(1, max_words))) for _ in range(count)]


def items(first: int, texts: Sequence[str]) -> list[ItemRecorded]:
    return [item(dense, text) for dense, text in enumerate(texts, first)]


def open_index(folder: Path, commit_documents: int = 1_000, tenant: str = "t") -> TextIndex:
    store = TextIndex(
        folder, tenant=tenant, limits=Limits(text_commit_documents=commit_documents), read_versions=lambda _: ()
    )
    store.load()
    return store


def purge(store: TextIndex) -> None:
    while store.has_stale_bytes:
        store.purge()


def create_index(folder: Path, *events: Event) -> TextIndex:
    store = open_index(folder)
    store.apply(records_of(*events))
    store.settle()
    return store


def search(store: TextIndex, text: str, mask: NDArray[np.bool_] | None = None, limit: int = 10) -> list[int]:
    return [int(dense) for dense in store.query(text, None).search(mask=mask, limit=limit)[0]]


def file_contents(folder: Path) -> Iterator[bytes]:
    yield from (content for _, content in read_files(folder))


def assert_same_index(first: TextIndex, second: TextIndex) -> None:
    """Check that two indexes of one journal have the same documents and return the same hits."""
    assert first.dump() == second.dump()
    for text in (*WORDS, "amber birch cobalt dune", " ".join(WORDS), "amber amber fjord iris iris"):
        first_hits, second_hits = (store.query(text, None).search(mask=None, limit=25) for store in (first, second))
        assert first_hits[0].tolist() == second_hits[0].tolist()
        assert first_hits[1].tolist() == second_hits[1].tolist()


# Matching


def test_text_index_is_a_projection(tmp_path: Path) -> None:
    """The annotation lets the type checker compare it with the protocol."""
    store: Projection = open_index(tmp_path)
    assert (store.name, store.position) == ("texts", 0)


def test_words_match_in_any_form(tmp_path: Path) -> None:
    """Case, accents, English endings and Unicode composition make no difference."""
    store = create_index(
        tmp_path, item(1, "The cafés of Zürich"), item(2, "She was running late"), item(3, "Nothing here")
    )
    for query in ("CAFE", "café", "cafe\u0301", "zurich cafés"):
        assert search(store, query) == [1]
    assert search(store, "run") == search(store, "who runs?") == [2]


def load_languages() -> dict[str, list[tuple[str, str]]]:
    """Return the sentences of each language, and a search for each of them."""
    document = Path(__file__).with_name("languages.md").read_text("utf-8")
    return {
        section.partition("\n")[0]: re.findall(r"^\| (.+) \| (.+) \|$", section, re.MULTILINE)
        for section in document.split("\n## ")[1:]
    }


def test_words_are_found_in_every_language(tmp_path: Path) -> None:
    """Of the sentences of all languages in one index, the one that has the words is among the first three."""
    languages = load_languages()
    rows = [row for rows in languages.values() for row in rows]
    store = create_index(tmp_path, *items(1, [sentence for sentence, _ in rows]))
    is_found = [dense in search(store, query, limit=3) for dense, (_, query) in enumerate(rows, 1)]
    recalls = dict(zip(languages, np.reshape(is_found, (-1, 10)).mean(axis=1).tolist(), strict=True))
    assert len(recalls) >= 12
    assert min(recalls.values()) >= 0.9, recalls


def test_index_of_an_older_format_is_rebuilt(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Its words were made by other rules. Position 0 makes the journal apply every record again."""
    monkeypatch.setattr(projection, "FORMAT", "tantivy 0.27, 4")
    create_index(tmp_path, item(1, "多租户隔离由王工负责")).close()
    monkeypatch.undo()
    store = open_index(tmp_path)
    assert (store.position, store.dump()) == (0, [])
    store.apply(records_of(item(1, "多租户隔离由王工负责")))
    store.settle()
    assert search(store, "多租户") == [1]


def test_stop_words_count_only_in_queries_without_other_words(tmp_path: Path) -> None:
    store = create_index(tmp_path, item(1, "to be or not to be"), item(2, "what the harbor was"))
    assert search(store, "what was the harbor to be?") == [2]
    assert search(store, "to be") == [1]


@pytest.mark.parametrize("text", ["", "   ", "?!", "unheardof", "\u0301", "x" * 500])
def test_query_without_known_words_has_no_hits(tmp_path: Path, text: str) -> None:
    store = create_index(tmp_path, item(1, "amber"))
    assert search(store, text) == []
    assert store.query(text, None).scores(np.array([1])).tolist() == [0]


@pytest.mark.parametrize(
    "text", ['dense:1 "unclosed', "root:[1 TO *]", "* amber", "-amber", "amber AND (", "text:amber^9", "amber~2 /a.*/"]
)
def test_query_syntax_is_not_interpreted(tmp_path: Path, text: str) -> None:
    """Operators, fields and wildcards of Tantivy's query language have no effect."""
    store = create_index(tmp_path, item(1, "birch"), item(2, "amber birch"))
    assert search(store, text) in ([2], [])
    assert (search(store, text) == [2]) == ("amber" in text)


def test_index_without_texts_is_empty_and_has_a_position(tmp_path: Path) -> None:
    store = create_index(tmp_path, CatalogSet(True), item(1, ""), item(2, "amber", kind="Stream", name="name"))
    assert (store.position, search(store, "amber"), store.dump()) == (3, [], [])
    store.close()
    assert open_index(tmp_path).position == 3


def test_aliases_and_tags_are_searchable(tmp_path: Path) -> None:
    """People often search by them."""
    ada = item(1, "Ada Lovelace", kind="Entity", name="name", aliases=["Countess", "Augusta"], category="person")
    store = create_index(
        tmp_path, ada, item(2, "likes tea", tags=["preference", "drinks"]), item(3, "", tags=["lonely"])
    )
    assert search(store, "countess") == [1]
    assert search(store, "drink preferences") == [2]
    assert search(store, "lonely") == [3]
    assert search(store, "person") == []


def test_every_version_is_a_document(tmp_path: Path) -> None:
    """Also those of retired items, because the mask decides which versions are visible."""
    store = create_index(tmp_path, item(1, "amber"), item(2, "amber dune", root=1), ItemRetired("id_1", 1, 2))
    assert sorted(search(store, "amber")) == [1, 2]
    assert store.dump() == [(1, 1, "amber"), (2, 1, "amber dune")]


def test_text_property_is_the_one_declared_at_the_time_of_the_item(tmp_path: Path) -> None:
    """Also if the index is opened again between the declaration and the item."""
    declaration = KindDeclared("Recipe", "rec", "steps", (("steps", "string", ""), ("text", "string", "")))
    events = (
        item(1, "amber", kind="Recipe", steps="birch"),
        declaration,
        item(2, "amber", kind="Recipe", steps="birch"),
        item(3, "amber", kind="Recipe", steps="birch"),
    )
    store = open_index(tmp_path / "live")
    for index, record in enumerate(records_of(*events)):
        store.apply([record])
        store.close()
        store = open_index(tmp_path / "live")
        assert store.position == index + 1
    assert (search(store, "amber"), search(store, "birch")) == ([1], [2, 3])
    assert_same_index(store, create_index(tmp_path / "rebuilt", *events))


# Scores


def bm25(texts: Mapping[int, str], query: str) -> dict[int, float]:
    """Return scores by BM25 (k1 1.2, b 0.75), with separate factors for the occurrences and for the length."""
    word_counts = {dense: Counter(text.split()) for dense, text in texts.items()}
    average = sum(map(Counter.total, word_counts.values())) / len(word_counts)
    scores = dict.fromkeys(word_counts, 0.0)
    for word, query_count in Counter(query.split()).items():
        document_frequency = sum(word in counts for counts in word_counts.values())
        idf = math.log(1 + (len(word_counts) - document_frequency + 0.5) / (document_frequency + 0.5))
        for dense, counts in word_counts.items():
            norm = 1.2 * (0.25 + 0.75 * counts.total() / average)
            count = max(each for each in (0, 1, 2, 3, 5) if each <= counts[word])
            scores[dense] += query_count * idf * count * 2.2 / (count + 1.2) * 2.2 / (1 + norm)
    return {dense: score for dense, score in scores.items() if score}


@pytest.mark.parametrize("query", ["amber", "amber birch", "amber fjord amber iris", " ".join(WORDS)])
@pytest.mark.slow
def test_scores_are_bm25(tmp_path: Path, query: str) -> None:
    texts = dict(enumerate(random_texts(400, max_words=55), 1))
    store = open_index(tmp_path, commit_documents=30)
    store.apply(records_of(*items(1, list(texts.values()))))
    store.settle()
    expected = bm25(texts, query)
    dense, scores = store.query(query, None).search(mask=None, limit=400)
    assert set(dense.tolist()) == set(expected)
    np.testing.assert_allclose(scores, [expected[int(n)] for n in dense], rtol=1e-3)
    assert dense.tolist() == [int(dense[n]) for n in np.lexsort((dense, -scores))]


def test_scores_of_documents_equal_those_of_a_search(tmp_path: Path) -> None:
    """In the requested order. Documents that do not match or do not exist have the score 0."""
    store = create_index(tmp_path, *items(1, random_texts(300)), item(301, "nothing of the kind"))
    dense, scores = store.query("amber fjord", None).search(mask=None, limit=50)
    requested_ids = np.concatenate([dense[::-1], [301, 999, 0], dense[:2]])
    expected = np.concatenate([scores[::-1], [0, 0, 0], scores[:2]])
    np.testing.assert_array_equal(store.query("amber fjord", None).scores(requested_ids), expected.astype(np.float32))


@settings(max_examples=scale_examples(40), deadline=None)
@given(
    texts=st.lists(st.lists(st.sampled_from(WORDS[:3]), max_size=3).map(" ".join), min_size=1, max_size=30),
    accepted=st.none() | st.lists(st.booleans(), max_size=40),
    limit=st.integers(1, 12),
    commit_documents=st.integers(1, 9),
)
def test_mask_applies_before_the_limit(
    tmp_path_factory: pytest.TempPathFactory,
    texts: list[str],
    accepted: list[bool] | None,
    limit: int,
    commit_documents: int,
) -> None:
    """The hits are the best documents in the mask, `limit` of them if there are enough. Equal scores are ordered by
    dense id."""
    store = open_index(tmp_path_factory.mktemp("t"), commit_documents=commit_documents)
    store.apply(records_of(*items(1, texts)))
    store.settle()
    mask = None if accepted is None else np.array(accepted, bool)
    dense, scores = store.query("amber birch", None).search(mask=None, limit=99)
    qualifying = [n for n in range(len(dense)) if accepted is None or (dense[n] < len(accepted) and accepted[dense[n]])]
    hits = store.query("amber birch", None).search(mask=mask, limit=limit)
    assert hits[0].tolist() == dense[qualifying][:limit].tolist()
    assert hits[1].tolist() == scores[qualifying][:limit].tolist()


@pytest.mark.parametrize("share", [0.9, 0.3, 0.02])
@pytest.mark.slow
def test_search_of_a_large_index_with_masks_of_any_density(tmp_path: Path, share: float) -> None:
    """A dense mask filters the best of all documents; of a sparse one the documents are listed in the query."""
    store = open_index(tmp_path)
    store.apply(records_of(*items(1, random_texts(8_000, max_words=6))))
    store.settle()
    mask = np.random.default_rng(3).random(8_001) < share
    dense, scores = store.query("amber iris dune", None).search(mask=None, limit=8_000)
    hits = store.query("amber iris dune", None).search(mask=mask, limit=40)
    assert hits[0].tolist() == dense[mask[dense]][:40].tolist()
    np.testing.assert_array_equal(hits[1], scores[mask[dense]][:40])


@pytest.mark.parametrize(("own_count", "other_count"), [(30, 300), (1_200, 2_000), (1_200, 300)])
@pytest.mark.slow
def test_scores_depend_on_the_visible_documents_alone(tmp_path: Path, own_count: int, other_count: int) -> None:
    """To the last bit, whatever words others use, and however long their texts are: few documents are all scored, more
    are searched with a filter for their owner, and a majority without one."""
    own_items = items(1, random_texts(own_count, max_words=40))
    own_items[0].owner, own_items[0].domain = "bob", "organization"
    other_items = items(own_count + 1, [f"amber {text} zephyr" for text in random_texts(other_count, 2, max_words=4)])
    for other_item in other_items:
        other_item.owner = "bob"
    alone, together = create_index(tmp_path / "a", *own_items), create_index(tmp_path / "b", *own_items, *other_items)
    together.apply(records_of(erasure(own_count + 5), after=together.position))
    together.settle()
    mask = np.arange(own_count + other_count + 1) <= own_count
    for text in ("amber", "amber amber iris zephyr", " ".join(WORDS)):
        results = []
        for query in (alone.query(text, None), together.query(text, {"ann"})):
            hits = [*query.search(mask=mask, limit=20), *query.search(mask=None, limit=20)]
            results.append([query.full_score, *map(list, hits), list(query.scores(np.arange(1, 31)))])
        assert results[0] == results[1]
    assert together.query("zephyr", {"ann"}).search(mask=None, limit=5)[0].tolist() == []


@pytest.mark.parametrize("max_listed", [50, 1_000])
@pytest.mark.slow
def test_shortcuts_of_a_search_change_no_hit(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, max_listed: int) -> None:
    """Frequent words are skipped through, and documents without rare words left out. Users write in turns."""
    monkeypatch.setattr(word_query, "MAX_LISTED_DOCUMENTS", max_listed)
    monkeypatch.setattr(word_query, "_MASK_ROWS_PER_DOCUMENT", 10)
    rng = np.random.default_rng(5)
    texts = [" ".join(f"w{n % 500}" for n in rng.zipf(1.3, rng.integers(1, 20))) for _ in range(6_000)]
    events = items(1, texts)
    for event in events:
        event.owner = f"user {event.dense % 40}"
    store, dense_ids = create_index(tmp_path, *events), np.arange(6_001)

    def search_all(fetched_count: int) -> Iterator[object]:
        for owners, mask in ((None, dense_ids % 3 > 0), ({"user 7"}, dense_ids % 80 == 7)):
            for text in texts[:80]:
                query = store.query(text, owners)
                yield [each[:10].tolist() for each in query.search(mask=mask, limit=fetched_count)]
                yield query.full_score, query.scores(dense_ids[7::400]).tolist(), query.passages([47])[0][1].tolist()

    results = list(search_all(10))
    monkeypatch.setattr(selection, "CLAUSE_COST", 10**9)
    monkeypatch.setattr(word_query, "TERMS_PER_SEARCH", 0)
    assert results == list(search_all(6_000))


def test_equal_scores_are_ordered_by_dense_id(tmp_path: Path) -> None:
    """For any number of documents, in any number of segments."""
    store = open_index(tmp_path, commit_documents=70)
    store.apply(records_of(*items(1, ["amber grove"] * 500)))
    store.settle()
    assert search(store, "amber", limit=7) == [1, 2, 3, 4, 5, 6, 7]
    assert search(store, "amber", mask=np.arange(501) > 300, limit=3) == [301, 302, 303]


def test_long_text_can_be_a_query(tmp_path: Path) -> None:
    """Only its rarest words are used, so thousands of others cost nothing."""
    store = create_index(
        tmp_path, *items(1, random_texts(50)), item(51, "zephyr"), item(52, " ".join(f"w{n}" for n in range(900)))
    )
    page = " ".join(f"word{n}" for n in range(5_000)) + " zephyr " + " ".join(WORDS[:5])
    assert search(store, page)[0] == 51
    assert search(store, " ".join(f"w{n}" for n in range(900))) == [52]


# Commits


def test_documents_are_committed_in_batches(tmp_path: Path) -> None:
    """`position` is that of the last commit, which reads show. `settle` commits the rest."""
    store = open_index(tmp_path, commit_documents=10)
    store.apply(records_of(*items(1, ["amber"] * 7)))
    assert (store.position, search(store, "amber")) == (0, [])
    store.apply(records_of(*items(1, ["amber"] * 13)))
    assert (store.position, len(search(store, "amber", limit=99))) == (10, 10)
    store.settle()
    assert (store.position, len(search(store, "amber", limit=99))) == (13, 13)
    store.apply(records_of(CatalogSet(True), after=13))
    assert store.position == 14


def test_records_are_applied_once(tmp_path: Path) -> None:
    """Even if they are passed repeatedly, and never partially."""
    store = open_index(tmp_path, commit_documents=3)
    records = [Record(n, n, "ann", "Remember", tuple(items(5 * n, ["amber"] * 5))) for n in range(1, 9)]
    store.apply(records[:4])
    store.apply(records)
    store.close()
    store = open_index(tmp_path)
    store.apply(records)
    assert (store.position, [row[0] for row in store.dump()]) == (8, list(range(5, 45)))


def test_idle_index_has_no_writer(tmp_path: Path) -> None:
    """A writer uses megabytes and threads, and its lock would make a second one fail."""
    thread_count = threading.active_count()
    store = create_index(tmp_path, *items(1, random_texts(50)))
    assert threading.active_count() == thread_count
    second_store = open_index(tmp_path)
    second_store.apply(records_of(item(51, "amber"), after=50))
    second_store.settle()
    assert store.position == 50


# On disk


@pytest.mark.slow
def test_reopened_index_is_unchanged(tmp_path: Path) -> None:
    """Also documents that were not committed before it was closed."""
    store = open_index(tmp_path, commit_documents=100)
    store.apply(records_of(*items(1, random_texts(950))))
    store.close()
    reopened_store = open_index(tmp_path)
    assert reopened_store.position == 950
    assert_same_index(reopened_store, create_index(tmp_path / "rebuilt", *items(1, random_texts(950))))


@settings(max_examples=scale_examples(20), deadline=None)
@given(
    steps=st.lists(
        st.tuples(st.lists(st.sampled_from(WORDS), min_size=1, max_size=70).map(" ".join), st.integers(0, 60)),
        min_size=1,
        max_size=40,
    ),
    commit_documents=st.integers(1, 20),
    reopen_interval=st.integers(5, 30),
)
def test_rebuilt_index_is_the_same(
    tmp_path_factory: pytest.TempPathFactory, steps: list[tuple[str, int]], commit_documents: int, reopen_interval: int
) -> None:
    """Whenever there were commits, merges, erasures and restarts: the same documents have the same scores."""
    folder = tmp_path_factory.mktemp("t")
    events: list[Event] = []
    for dense, (text, erased_root) in enumerate(steps, 1):
        events.append(item(dense, text))
        if erased_root in range(1, dense):
            events.append(erasure(erased_root))
    records = records_of(*events)
    live_store = open_index(folder / "live", commit_documents=commit_documents)
    for start in range(0, len(records), reopen_interval):
        live_store.apply(records[start : start + reopen_interval])
        live_store.close()
        live_store = open_index(folder / "live", commit_documents=commit_documents)
    assert live_store.position == len(records)
    assert_same_index(live_store, create_index(folder / "rebuilt", *events))


KILLED_PROGRAM = """
import os, signal, sys
from pathlib import Path
sys.path.insert(0, sys.argv[2])
import test_texts as t
store = t.open_index(Path(sys.argv[1]), commit_documents=100)
write_seal = store._seal.write
def kill_before_seal(position):
    if position >= int(sys.argv[3]):
        os.kill(os.getpid(), signal.SIGKILL)
    write_seal(position)
store._seal.write = kill_before_seal
store.apply(t.records_of(*t.items(1, t.random_texts(2_000))))
"""


@pytest.mark.parametrize(
    ("killed_at", "restored_position"), [(100, 0), (300, 200), (800, 0), (900, 800), (1_700, 1_600)]
)
@pytest.mark.slow
def test_kill_between_a_commit_and_its_seal_restores_the_last_seal(
    tmp_path: Path, killed_at: int, restored_position: int
) -> None:
    """If the commit has merged sealed files, the index is empty instead. The journal is then applied again."""
    program = [sys.executable, "-c", KILLED_PROGRAM, str(tmp_path), str(Path(__file__).parent), str(killed_at)]
    environment = {**os.environ, "PYTHONPATH": str(ROOT)}
    assert subprocess.run(program, env=environment, check=False).returncode == -signal.SIGKILL
    store = open_index(tmp_path)
    assert store.position == restored_position
    assert len(store.dump()) == restored_position
    store.apply(records_of(*items(1, random_texts(2_000))))
    store.close()
    assert_same_index(open_index(tmp_path), create_index(tmp_path / "rebuilt", *items(1, random_texts(2_000))))


def test_damaged_file_invalidates_the_index(tmp_path: Path) -> None:
    """One changed bit is enough. The index of another tenant is invalid too."""
    store = create_index(tmp_path, *items(1, random_texts(50)))
    store.close()
    assert open_index(tmp_path).position == 50
    data = next((tmp_path / "text").glob("*.idx"))
    data.write_bytes(bytes([data.read_bytes()[0] ^ 1]) + data.read_bytes()[1:])
    store = open_index(tmp_path)
    assert (store.position, store.dump(), list(tmp_path.iterdir())) == (0, [], [])
    store.apply(records_of(*items(1, random_texts(50))))
    store.close()
    assert open_index(tmp_path, tenant="another").position == 0


def test_unchecked_files_are_not_sealed(tmp_path: Path) -> None:
    create_index(tmp_path, item(1, "amber")).close()
    seal = (tmp_path / "text.seal").read_bytes()
    TextIndex(tmp_path, tenant="t", limits=Limits(), read_versions=lambda _: ()).close()
    assert (tmp_path / "text.seal").read_bytes() == seal


def test_failed_commit_is_not_sealed(tmp_path: Path) -> None:
    """Closing the index keeps the last seal. The error mentions neither Tantivy nor the owner of the lock."""
    store = create_index(tmp_path, item(1, "amber"))
    store.seal()
    assert store._index
    other_writer = store._index.writer(15_000_000, 1)
    store.apply(records_of(item(2, "amber"), after=1))
    with pytest.raises(ProjectionError, match=r"^the text index could not be written$"):
        store.settle()
    store.close()
    del other_writer
    store = open_index(tmp_path)
    assert (store.position, search(store, "amber")) == (1, [1])


def test_clear_deletes_all_documents_and_files(tmp_path: Path) -> None:
    store = create_index(tmp_path, *items(1, random_texts(50)))
    store.clear()
    assert (store.position, store.dump(), search(store, "amber"), list(tmp_path.iterdir())) == (0, [], [], [])
    store.apply(records_of(*items(1, random_texts(50))))
    store.settle()
    assert len(store.dump()) == 50


# The checkpoint

CHECKPOINT_ITEMS = items(1, ["Amber?", "We met Ada in the grove.", "Birch is old. " * 100, "dune", "Which fjord?"])
CHECKPOINT_FIXTURE = Path(__file__).with_name("statistics-2.arrays")
"""The checkpoint of the first four of these."""


def read_statistics(store: TextIndex) -> list[object]:
    readers = (
        store.traits.question_shares,
        store.traits.name_counts,
        store.traits.passage_counts,
        store.traits.word_counts,
        store.traits.are_sections,
    )
    return [store.position, store._snapshot.sizes, *(read(np.arange(9)).tolist() for read in readers)]


@pytest.fixture
def checkpointed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> TextIndex:
    """A sealed index whose checkpoint lacks the last text."""
    monkeypatch.setattr(statistics, "MAX_LATER_DOCUMENTS", 2)
    store = create_index(tmp_path, *CHECKPOINT_ITEMS[:4])
    store.seal()
    store.apply(records_of(*CHECKPOINT_ITEMS))
    store.seal()
    return store


@pytest.mark.parametrize("state", ["intact", "missing", "torn", "changed"])
def test_statistics_are_the_same_with_and_without_a_checkpoint(
    checkpointed: TextIndex, tmp_path: Path, state: str
) -> None:
    """One that differs from the seal is deleted, and the index is kept."""
    path = tmp_path / "text" / statistics.CHECKPOINT_FILE
    content = path.read_bytes()
    assert content == CHECKPOINT_FIXTURE.read_bytes()
    path.unlink()
    if state != "missing":
        path.write_bytes({"intact": content, "torn": content[:200], "changed": content[:-1] + b"\1"}[state])
    store = open_index(tmp_path)
    assert path.exists() == (state == "intact")
    assert read_statistics(store) == read_statistics(checkpointed)
    assert_same_index(store, checkpointed)


def test_erasure_reaches_the_checkpoint(checkpointed: TextIndex, tmp_path: Path) -> None:
    """Also one by a release that seals the file without knowing it."""
    checkpointed.apply(records_of(erasure(2), after=5))
    checkpointed.settle()
    create_index(tmp_path / "rebuilt", *CHECKPOINT_ITEMS, erasure(2)).close()
    path = tmp_path / "text" / statistics.CHECKPOINT_FILE
    assert path.read_bytes() == (tmp_path / "rebuilt/text" / path.name).read_bytes()
    path.write_bytes(CHECKPOINT_FIXTURE.read_bytes())
    checkpointed.seal()
    assert read_statistics(open_index(tmp_path)) == read_statistics(checkpointed)
    assert not path.exists()


# Erasure


@pytest.mark.slow
def test_erased_text_is_in_no_file(tmp_path: Path) -> None:
    """This holds for all versions of the item, and for words and stems. The other documents stay, with the scores that
    they would have without the item."""
    texts = random_texts(900)
    events: list[Event] = [*items(1, texts)]
    events[400] = item(401, "the xylophone amber of Quetzalcoatl", tags=["zanzibar"])
    events[700] = item(701, "amber xylophones again", root=401)
    store = open_index(tmp_path, commit_documents=100)
    store.apply(records_of(*events))
    store.settle()
    traces = [b"xylophon", b"uetzalcoatl"]
    assert all(any(trace in content for content in file_contents(tmp_path)) for trace in traces)
    store.seal()
    old_segments = {path.stem for path in (tmp_path / "text").glob("*.idx")}
    store.apply(records_of(erasure(401), after=900))
    store.settle()
    assert (search(store, "xylophone quetzalcoatl zanzibar"), store.has_stale_bytes) == ([], True)
    affected_segments = {path.name.partition(".")[0] for path in (tmp_path / "text").glob("*.del")}
    purge(store)
    assert not any(trace in content for trace in traces for content in file_contents(tmp_path))
    # Dictionaries and stored texts are compressed, so bytes alone prove little: no file of their segments may remain.
    segments = {path.name.partition(".")[0] for path in (tmp_path / "text").iterdir()}
    assert segments & old_segments == old_segments - affected_segments != old_segments
    assert search(store, "xylophone quetzalcoatl zanzibar") == []
    assert open_index(tmp_path).dump() == store.dump()
    remaining_events = [event for event in events if isinstance(event, ItemRecorded) and event.root != 401]
    assert_same_index(store, create_index(tmp_path / "rebuilt", *remaining_events))


@pytest.mark.parametrize("ending", ["continued", "merged", "closed", "crashed"])
@pytest.mark.slow
def test_purge_runs_in_steps_and_continues_after_a_restart(tmp_path: Path, ending: str) -> None:
    """Texts are added and erased while their segment is rewritten, which a merge may also remove meanwhile."""
    events: list[Event] = [*items(1, random_texts(50, max_words=300)), item(51, "xylophone")]
    store = create_index(tmp_path / "live", *events)
    (old_segment,) = (path.stem for path in tmp_path.rglob("*.idx"))
    store.apply(records_of(erasure(51), after=store.position))
    assert not store.purge()
    new_events = [item(52, "amber zanzibar"), erasure(3), erasure(52)]
    new_events += items(53, random_texts(9 if ending == "merged" else 1))
    for event in new_events:
        store.apply(records_of(event, after=store.position))
        store.seal()
    if ending == "closed":
        store.close()
    if ending in ("closed", "crashed"):
        assert not store._rewrite or store._rewrite.wait(None)
        store = open_index(tmp_path / "live")
    assert store.has_stale_bytes
    while store.has_stale_bytes:
        store.purge()
        assert not {3, 51, 52} & {row[0] for row in store.dump()}
    assert not any(trace in content for trace in (b"xylophon", b"zanzibar") for content in file_contents(tmp_path))
    segments = {path.stem for path in tmp_path.rglob("*.idx")}
    assert old_segment not in segments
    assert len(segments) == store._snapshot.searcher.num_segments
    rebuilt_store = create_index(tmp_path / "rebuilt", *events, erasure(51), *new_events)
    assert_same_index(store, rebuilt_store)
    assert_same_index(open_index(tmp_path / "live"), rebuilt_store)


def test_text_erased_before_its_commit_is_never_written(tmp_path: Path) -> None:
    store = create_index(tmp_path, item(1, "amber"), item(2, "xylophone"), erasure(2))
    assert store.position == 3
    assert not any(b"xylophon" in content for content in file_contents(tmp_path))
    assert [row[0] for row in store.dump()] == [1]


def test_erasing_the_only_document_empties_the_index(tmp_path: Path) -> None:
    store = create_index(tmp_path, item(1, "xylophone"))
    store.apply(records_of(erasure(1), after=1))
    store.close()
    assert not any(b"xylophon" in content for content in file_contents(tmp_path))
    store = open_index(tmp_path)
    assert (store.position, store.dump(), search(store, "xylophone")) == (2, [], [])
    store.apply(records_of(item(2, "amber"), after=2))
    store.settle()
    assert search(store, "amber") == [2]


def test_texts_with_passages_are_known(tmp_path: Path) -> None:
    """Searches look for the best passage of these only."""
    long_text = "Amber is old. " * 100
    store = create_index(tmp_path, item(1, "Amber."), item(2, long_text), item(3, "Birch."))
    assert [store.traits.has_passages(dense) for dense in (0, 1, 2, 3, 99)] == [False, False, True, False, False]
    assert len(store.query("amber", None).passages([2])[0][0]) > 1
    store.close()
    store = open_index(tmp_path)
    assert [store.traits.has_passages(dense) for dense in (1, 2, 3)] == [False, True, False]


def test_question_shares_follow_the_index(tmp_path: Path) -> None:
    """They stay in memory, but not those of erased texts, and later texts are added. Opening reads them again."""
    store = create_index(
        tmp_path,
        item(1, "Amber?"),
        item(2, "Birch."),
        item(3, "Which dune? Cobalt."),
    )
    dense_ids = np.array([3, 1, 0, 4, 2, 1])
    partial_share, *other_shares = store.traits.question_shares(dense_ids).tolist()
    assert 0 < partial_share < 1
    assert other_shares == [1, 0, 0, 0, 1]
    store.apply(records_of(item(4, "Ember?"), erasure(1), after=3))
    store.settle()
    assert store.traits.question_shares(dense_ids).tolist() == [partial_share, 0, 0, 1, 0, 0]
    store.close()
    store = open_index(tmp_path)
    assert store.traits.question_shares(dense_ids).tolist() == [partial_share, 0, 0, 1, 0, 0]


@pytest.mark.slow
def test_searches_continue_while_the_index_is_rewritten(tmp_path: Path) -> None:
    """Each search sees the documents of one commit."""
    store = create_index(tmp_path, *items(1, ["amber"] * 500))
    counts: set[int] = set()
    stop_event = threading.Event()

    def search_repeatedly() -> None:
        while not stop_event.is_set():
            counts.add(len(search(store, "amber", limit=1_000)))

    thread = threading.Thread(target=search_repeatedly)
    thread.start()
    for n in range(10):
        store.apply(records_of(erasure(n + 1), after=500 + n))
        store.settle()
        purge(store)
    stop_event.set()
    thread.join()
    assert counts <= set(range(490, 501))

"""Versions of documents in the engine: what they keep, embed, end and erase."""

from concurrent.futures import ThreadPoolExecutor

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from engine.database.read.documents import read_documents, read_sections
from engine.database.write.committer import Committer
from engine.model.commands import EraseItem, EventInput, Link, RecordEvents, Remember, RetireItem, ReviseItem, Undo
from engine.model.document_commands import PutDocument, RemoveDocument, SectionInput
from engine.model.documents import read_body, read_metadata
from engine.model.item_names import digest_texts
from engine.runtime.refusals import unwrap
from engine.tenant.document_writer import write_documents
from tests.harness.example_counts import scale_examples
from tests.harness.files import find_in_files
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.parser_model import load_parser, needs_parser
from tests.harness.worlds.consolidation import World
from tests.harness.worlds.knowledge import User

pytestmark = needs_parser


class RecordingEmbedder(HashEmbedder):
    texts = ()

    def embed(self, texts, *args, **options):
        self.texts += tuple(texts)
        return super().embed(texts, *args, **options)


class Author(User):
    def put(self, *sections, title="Manual", **fields):
        inputs = tuple(SectionInput(text=each) if isinstance(each, str) else each for each in sections)
        command = PutDocument(key="manual", title=title, sections=inputs, **fields)
        return unwrap(write_documents(self.world.tenant, [(command, None)], self.principal)[0])

    def sections(self):
        return self.read(
            lambda view: [it for each in read_documents(view, self.principal.id) for it in read_sections(view, each)]
        )

    def texts(self):
        return [read_body(each) for each in self.sections()]


@pytest.fixture(scope="module")
def world(tmp_path_factory):
    world = World(tmp_path_factory.mktemp("documents"), None, load_parser())
    yield world
    world.tenant.close()


SECTIONS = st.builds(
    SectionInput, text=st.sampled_from(["Oil it.", "Dry it.", "Yes.", "# Code\nx = 1", "- a\n- b"]),
    headings=st.sampled_from([(), ("Care",), ("Manual", "Care")]), page=st.sampled_from([None, 1, 2]),
)  # fmt: skip


@settings(max_examples=scale_examples(40))
@given(
    st.lists(
        st.tuples(st.sampled_from(["Manual", "Care"]), st.lists(SECTIONS, min_size=1, max_size=8)),
        min_size=2,
        max_size=5,
    )
)
@pytest.mark.slow
def test_any_series_of_edits_ends_like_a_fresh_import(world, versions):
    edited, fresh = Author(world), Author(world)
    for title, sections in versions:
        edited.put(*sections, title=title)
    fresh.put(*sections, title=title)

    def describe(author):
        return [(each.properties["text"], {**read_metadata(each), "order": 0}) for each in author.sections()]

    assert describe(edited) == describe(fresh)
    assert len(edited.items("Event")) == len(edited.items("Memory")) == len(sections)
    memories = edited.sections()
    assert [[link.target for link in edited.relations(each, "FOLLOWS")] for each in memories] == [
        [],
        *([each.root] for each in memories[:-1]),
    ]
    assert edited.put(*sections, title=title).record is None


@pytest.mark.slow
def test_many_insertions_at_one_place_keep_the_order(world):
    author, texts = Author(world), ["First.", "Last."]
    for number in range(30):
        texts.insert(1, f"Step {number}.")
        author.put(*texts)
    assert author.texts() == texts


@pytest.mark.slow
def test_only_a_changed_section_is_embedded_and_written(tmp_path):
    embedder = RecordingEmbedder()
    author = Author(World(tmp_path, embedder))
    texts = [f"Valve {number} opens slowly." for number in range(200)]
    author.put(*texts)
    before = {(each.id, each.version) for each in author.sections()}
    embedder.texts = ()
    author.put(*texts[:50], "Valve 50 is sealed.", *texts[51:])
    assert len(before & {(each.id, each.version) for each in author.sections()}) == 199
    assert [text for text in embedder.texts if "Valve" in text] == ["Manual\n\nValve 50 is sealed."]
    author.world.tenant.close()


@pytest.mark.slow
def test_a_reader_never_sees_a_mix(world):
    author = Author(world)

    def write(version):
        author.put(*(f"{version} {number}" for number in range(10)))
        return author.texts()

    with ThreadPoolExecutor(4) as pool:
        seen = list(pool.map(write, range(20)))
    assert {(len(texts), len({text.split()[0] for text in texts})) for texts in seen} == {(10, 1)}


def test_facts_come_and_go_with_their_sections(world):
    author = Author(world)
    author.say("My sister Mina lives in Graz.")
    said = author.facts()
    author.put("The restocking fee is 5 euros.", "Mina lives in Rome. I live in Oslo. Always answer in French.")
    assert author.facts() == sorted([*said, "Mina lives in Rome", "The restocking fee is 5 euros"])
    assert len(author.relations(author.sections()[1], "MENTIONS")) == 3
    author.put("The restocking fee is 7 euros.")
    assert author.facts() == [*said, "The restocking fee is 7 euros"]


@pytest.mark.parametrize("is_statement_refused", [False, True])
@pytest.mark.slow
def test_many_mentions_share_a_record_and_end_one_by_one(tmp_path, is_statement_refused):
    limits = {"curated_steps": 5} if is_statement_refused else {}
    world = World(tmp_path, None, load_parser(), **limits)
    author = Author(world)

    def read_mentions():
        return [author.relations(section, "MENTIONS") for section in author.sections()]

    texts = [f"Ship crate{number}x from Rome to Oslo." for number in range(40)]
    author.put(*texts)
    author.facts()
    mentions = read_mentions()
    assert min(map(len, mentions)) >= 2
    records = world.tenant.record_feed.read_records(0)
    assert any(record.relation_runs for record in records) != is_statement_refused

    world.write(EraseItem(id=author.sections()[0].properties["external_key"]), author.principal)
    author.put(*texts[1:-1])
    author.facts()
    assert [[it.id for it in own] for own in read_mentions()][1:] == [[it.id for it in own] for own in mentions[2:-1]]
    world.tenant.close()
    assert not find_in_files(tmp_path, "crate0x")


def test_a_version_can_be_undone(world):
    author = Author(world)
    author.put("Oil it.", "Dry it.")
    receipt = author.put("Wax it.", "Dry it.")
    world.write(Undo(position=receipt.position), author.principal)
    assert author.texts() == ["Oil it.", "Dry it."]


def test_what_people_have_corrected_or_forgotten_stays_so(world):
    author = Author(world)
    author.put("Oil it.", "Dry it.")
    first, second = author.sections()
    world.write(ReviseItem(id=first.id, set={"text": "Never oil it."}), author.principal)
    world.write(RetireItem(id=second.id), author.principal)
    author.put("Oil it.", "Dry it.", "Wax it.", title="Care")
    assert author.texts() == ["Never oil it.", "Wax it."]


def test_a_forgotten_section_stays_so_when_its_heading_loses_escapes(world):
    author = Author(world)
    author.put("Oil it.", SectionInput(text="Dry it.", headings=(r'Built\-in<a name="in"></a>',)))
    world.write(RetireItem(id=author.sections()[1].id), author.principal)
    author.put("Oil it.", SectionInput(text="Dry it.", headings=("Built-in",)))
    assert author.texts() == ["Oil it."]


def test_an_imported_note_is_adopted(world):
    author, paragraphs = Author(world), ["# Manual\n\n## Home\n\nI live in Oslo.", "    Dry the chain."]
    events = tuple(
        EventInput(content=each.strip(), external_key=f"import:{digest_texts('manual', each)}") for each in paragraphs
    )
    world.write(RecordEvents(stream="manual", events=events), author.principal)
    kept, _ = author.items("Memory")
    assert author.facts() == ["The user lives in Oslo"]
    for _ in range(2):
        author.put(SectionInput(text="I live in Oslo.", headings=("Manual", "Home")), "Wax the chain.")
        assert (author.sections()[0].id, author.texts()) == (kept.id, ["I live in Oslo.", "Wax the chain."])
        assert (author.facts(), len(author.items("Memory"))) == ([], 2)


@pytest.mark.slow
def test_colleagues_write_one_shared_document_and_an_erasure_takes_all_versions(tmp_path):
    world = World(tmp_path, None)
    first, second = Author(world), Author(world)
    first.put(SectionInput(text="The zeppelin leaks.", headings=("Quokka",)), domain="organization", source="wombat.md")
    (stream,) = second.put("It was mended.", domain="organization").ids
    assert (first.texts(), second.texts()) == (["It was mended."], [])
    world.write(EraseItem(id=stream), first.principal)
    assert world.tenant.wait_until_purged()
    world.tenant.close()
    assert not any(find_in_files(tmp_path, word) for word in ("zeppelin", "Quokka", "wombat"))


@pytest.mark.parametrize(
    ("other_write", "attempts", "texts"),
    [("unrelated", 1, ["Oil it.", "Wax it."]), ("forget", 2, ["Wax it."]), ("derive", 2, ["Oil it.", "Wax it."])],
)
def test_others_write_while_a_version_is_decided(world, monkeypatch, other_write, attempts, texts):
    """It is decided again only if they change what it has read."""
    author, prepare, written = Author(world), Committer.prepare, []
    author.put("Oil it.", "Dry it.")
    kept, removed = author.sections()
    command = {
        "unrelated": Remember(text="A note.", links=(Link(kind="SIMILAR_TO", target=kept.id),)),
        "forget": RetireItem(id=kept.id),
        "derive": Remember(text="A note.", links=(Link(kind="DERIVED_FROM", target=removed.id),)),
    }[other_write]

    def prepare_and_write(committer, request):
        prepared = prepare(committer, request)
        written.append(world.tenant.write_sync(command, author.principal))
        return prepared

    monkeypatch.setattr(Committer, "prepare", prepare_and_write)
    author.put("Oil it.", "Wax it.")
    assert (len(written), author.texts()) == (attempts, texts)
    assert ("A note." in world.memory_texts(author.principal)) == (other_write == "unrelated")
    assert len(world.links("FOLLOWS", author.principal)) == len(texts) - 1


@pytest.mark.slow
def test_erasure_names_an_earlier_life_that_belongs_to_a_colleague(world):
    first, second = Author(world), Author(world)
    (earlier,) = first.put("Oil it.", domain="organization").ids
    world.write(RemoveDocument(key="manual", domain="organization"), first.principal)
    command = EraseItem(ids=second.put("Wax it.", domain="organization").ids)
    world.write(command, second.principal)
    assert world.tenant.wait_until_purged()
    (retained,) = world.tenant.plan_erasure(command, second.principal).retained
    assert (retained.item.id, retained.cause) == (earlier, "not_permitted")

"""The full-text index of one tenant, in Tantivy.

Each version with searchable text is one document: the text property of its kind, and its `aliases` and `tags`, by which
people often search. A long text is several documents, one for each passage: as a single one it would match almost no
question, since BM25 divides by the length.

Documents are committed in batches. A read needs a commit only if it could see one of the pending documents, so the
turns of many users share one.

Only an erasure deletes documents. No search finds them from then on, but Tantivy keeps them in the files of their
segments until it happens to merge these. A purge therefore rewrites those segments.

User input is never parsed by Tantivy's query language, which can address any field. It is split into words like a
document, and any of the words may match.
"""

import shutil
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence, Set
from contextlib import contextmanager
from functools import cache
from pathlib import Path
from weakref import WeakKeyDictionary

import orjson
from tantivy import Index, IndexWriter, Occur, Query

from engine.database.journal.store_seal import StoreSeal
from engine.database.projections.columns.shared_access import NO_SHARED_ACCESS, SharedAccess
from engine.database.projections.contract import Projection, ProjectionError
from engine.database.projections.texts.documents import (
    SCHEMA,
    SHARED,
    WRITER_HEAP_BYTES,
    DenseIds,
    Passage,
    audience_of,
    create_documents,
    find_documents,
    open_index,
    read_field,
    read_numbers,
    read_pages,
    select_values,
)
from engine.database.projections.texts.granted_texts import GrantedTexts, find_granted_texts
from engine.database.projections.texts.segment_rewrite import REWRITE_FOLDER, Segment, SegmentRewrite, read_segments
from engine.database.projections.texts.selection import intersect, select_term, unite
from engine.database.projections.texts.statistics import (
    CHECKPOINT_FILE,
    AudienceSizes,
    CorpusSize,
    StatisticsCheckpoint,
    TextSnapshot,
    TextTraits,
    count_documents,
)
from engine.database.projections.texts.terms import tokenize, tokenize_query
from engine.database.projections.texts.word_query import WordQuery
from engine.limits import Limits
from engine.model.documents import DOCUMENT_ROLE
from engine.model.events import (
    Event,
    ItemErased,
    ItemRecorded,
    KindDeclared,
    TypesDeclared,
    Vector,
    VersionsErased,
    apply_declaration,
)
from engine.model.record_format import Record
from engine.model.state import ItemState
from engine.text.passages import PASSAGE_TOKENS, Span, estimate_tokens, split_passages
from memql.catalog.catalog import Catalog
from memql.catalog.kinds import Kind
from memql.types.plain_nodes import PLAIN_KIND

FORMAT = "tantivy 0.27, 12"
MAX_PENDING_CHARACTERS = 16_000_000
"""Characters committed at once: a thousand documents of maximum length would be six times as much."""
UNREAD_DELAY_FACTOR = 40
"""Private documents that no read needs stay pending for this many times `limits.text_commit_ms`."""
MAX_UNREAD_DOCUMENTS = 200
"""Pending documents beyond which they don't, since the next read of any of their owners waits for all of them."""
_USUAL_MATCHES = 100
PURGE_STEP_SECONDS = 0.02
"""Time for which a step of a purge waits for the rewrite of a segment, and new texts wait for the step."""

type VersionReader = Callable[[Sequence[int]], Iterable[ItemState]]
"""Returns versions by their dense ids, as the journal has them now."""


def searchable_text(catalog: Catalog, item: ItemRecorded | ItemState) -> str:
    """Return the text by which an item is found."""
    properties = item.properties
    text = catalog.text_of(item.kind, properties)
    if item.kind != PLAIN_KIND and ("tags" in properties or "aliases" in properties):
        for name in ("aliases", "tags"):
            values = properties.get(name)
            texts = [part for part in values if isinstance(part, str)] if isinstance(values, list) else []
            text = "\n".join(filter(None, (text, *texts)))
    return text


def _passages(vector: Vector | None, text: str) -> Sequence[Span]:
    """Return the passages of the searchable text of an item: those of its embedding, so that the scores of both can be
    added, or of this module if there are none."""
    embedded = vector.split_sentences()[0].passages if vector else ()
    if not embedded:
        return split_passages(text, PASSAGE_TOKENS, estimate_tokens)
    *passages, (last_start, _) = embedded
    return [*passages, (last_start, len(text))]


@contextmanager
def _translate_errors(action: str) -> Iterator[None]:
    """Raise errors of Tantivy as `ProjectionError` with a message of ours. The original error is the cause, for the
    log."""
    try:
        yield
    except (ValueError, OSError, RuntimeError) as error:
        raise ProjectionError(f"the text index could not be {action}") from error


@cache
def _empty_snapshot() -> TextSnapshot:
    return TextSnapshot(Index(SCHEMA).searcher(), {}, has_deleted=False)


class TextIndex(Projection):
    """The text index of one tenant, in `text/` of the tenant's folder, sealed by `text.seal`."""

    name = "texts"
    has_files = True

    def __init__(self, folder: Path, *, tenant: str, limits: Limits, read_versions: VersionReader) -> None:
        self._read_versions = read_versions
        self._folder = folder / "text"
        self._kinds_path = self._folder / "kinds.json"
        self._skipped_labels_path = self._folder / "skipped_labels.json"
        self._limits = limits
        self.flush_delay_ms = limits.text_commit_ms
        self._seal = StoreSeal(
            folder / "text.seal",
            tenant=tenant,
            file_format=FORMAT,
            base=folder,
            pattern="text/*",
            copied_files=("meta.json", ".managed.json", self._kinds_path.name, self._skipped_labels_path.name),
            optional_files=(CHECKPOINT_FILE,),
        )
        self._reset()
        self._is_consistent = False  # Until `load`: sealing unchecked files would declare them intact.

    def _reset(self) -> None:
        self._index: Index | None = None
        self._snapshot = _empty_snapshot()
        self._segments: list[Segment] = []
        """The segments of the snapshot in their order, as Tantivy lists them."""
        self._unpurged_ids: set[str] = set()
        """The segments that the running purge has yet to rewrite."""
        self._rewrite: SegmentRewrite | None = None
        self._checkpoint = StatisticsCheckpoint(self._folder)
        self._writer: IndexWriter | None = None
        """The writer of the last commit, until the index is sealed."""
        self.traits = TextTraits()
        self._granted_texts: WeakKeyDictionary[SharedAccess, GrantedTexts] = WeakKeyDictionary()
        self._catalog = Catalog()
        self._skipped_labels: frozenset[str] = frozenset()
        """Those of the types that do without words, as of the last record that was applied."""
        self.position = 0
        self._applied_position = 0
        self._is_consistent = True
        self._pending_documents: list[Passage] = []
        self._pending_characters = 0
        self._pending_since: dict[int, int] = {}
        """For each audience, the position of its first pending document. An erasure concerns all audiences."""
        self._erased_roots: set[int] = set()
        self._erased_versions: set[int] = set()

    def _open(self) -> None:
        """Open the existing index. Declared kinds are stored next to it, because the catalog at the time of a version
        defines which property is its text."""
        if self._kinds_path.exists():
            for name, text in orjson.loads(self._kinds_path.read_bytes()).items():
                self._catalog = self._catalog.with_kind(Kind(name, "", None, text, {}, is_declared=True))
        if self._skipped_labels_path.exists():
            self._skipped_labels = frozenset(orjson.loads(self._skipped_labels_path.read_bytes()))
        if (self._folder / REWRITE_FOLDER).exists():
            shutil.rmtree(self._folder / REWRITE_FOLDER)
        if (self._folder / "meta.json").exists():
            index = open_index(self._folder)
            self.traits, sizes = self._checkpoint.load(index.searcher())
            self._publish(index, sizes)

    def _publish(self, index: Index, sizes: AudienceSizes) -> None:
        """Let reads use the last commit."""
        # Before the reload: a merge that ends in between can only remove deleted documents.
        self._segments = read_segments(self._folder)
        index.reload()
        self._index, self._snapshot = index, TextSnapshot(index.searcher(), sizes, self.has_stale_bytes)

    def position_for(self, owners: Set[str] | None) -> int:
        if owners is None:
            return self.position
        # In this order: a record is noted as pending before it counts as applied.
        applied_position, pending_since = self._applied_position, self._pending_since
        audiences = SHARED, *map(audience_of, owners)
        return min(applied_position, *(pending_since.get(each, applied_position + 1) - 1 for each in audiences))

    @property
    def unread_delay_ms(self) -> int:
        is_due = SHARED in self._pending_since or len(self._pending_documents) > MAX_UNREAD_DOCUMENTS
        return self.flush_delay_ms * (1 if is_due else UNREAD_DELAY_FACTOR)

    @property
    def needs_seal(self) -> bool:
        return self._writer is not None

    @property
    def has_stale_bytes(self) -> bool:
        return bool(self._rewrite) or any(segment["deletes"] for segment in self._segments)

    def load(self) -> None:
        sealed_position = self._seal.restore()
        if sealed_position is None:
            self.clear()
            return
        try:
            with _translate_errors("opened"):
                self._open()
            self.position = self._applied_position = sealed_position
            self._is_consistent = True
        except ProjectionError:
            # The files match the seal but cannot be opened: rebuild them from the journal like any damaged store.
            self.clear()

    def apply(self, records: Sequence[Record]) -> None:
        for record in records:
            if record.position <= self._applied_position:
                continue
            # Items come between the other events, since a declaration holds for those after it.
            for event in record.events if record.item_events else record.other_events:
                audience = (
                    self._add_item(event, event.vector) if isinstance(event, ItemRecorded) else self._add_event(event)
                )
                if audience is not None and audience not in self._pending_since:
                    self._pending_since[audience] = record.position
            # Commit only between records: after a seal within a record, the rest of it would be applied twice.
            self._applied_position = record.position
            if (
                len(self._pending_documents) >= self._limits.text_commit_documents
                or self._pending_characters >= MAX_PENDING_CHARACTERS
            ):
                self.seal()
        if not self._pending_since:
            self.position = self._applied_position

    def _add_item(self, item: ItemRecorded | ItemState, vector: Vector | None) -> int | None:
        """Buffer the documents of a version. Return their audience, if there are any."""
        if self._skipped_labels and self._is_skipped(item):
            return None
        text = searchable_text(self._catalog, item)
        if not text:
            return None

        audience = SHARED if item.domain == "organization" else audience_of(item.owner)
        is_section = item.properties.get("role") == DOCUMENT_ROLE and item.kind in ("Event", "Memory")
        if vector is None and len(text) <= PASSAGE_TOKENS:  # Most rows of a load.
            self._pending_documents.append(Passage(item.dense, item.root, audience, 0, text, is_section))
        else:
            for start, end in _passages(vector, text):
                passage = Passage(item.dense, item.root, audience, start, text[start:end], is_section)
                self._pending_documents.append(passage)
        self._pending_characters += len(text)
        return audience

    def _add_event(self, event: Event) -> int | None:
        """Buffer what another event changes. Return the audience that sees the change, if there is one."""
        if isinstance(event, ItemErased):
            self._erased_roots.add(event.root)
            return SHARED
        if isinstance(event, VersionsErased):
            self._erase_versions(event)
            return SHARED
        if isinstance(event, KindDeclared):
            self._catalog = apply_declaration(self._catalog, event)
        elif isinstance(event, TypesDeclared):
            self._skipped_labels = event.constraints.labels_without_words
        return None

    def _erase_versions(self, event: VersionsErased) -> None:
        """Delete the documents of versions, and buffer new ones for what is left of them."""
        self._erased_versions.update(event.versions)
        self._pending_documents = [each for each in self._pending_documents if each.dense not in event.versions]
        if not event.values:
            return

        # Its end would delete the new documents with the old ones. The purge begins it again.
        if self._rewrite:
            self._rewrite.discard()
            self._rewrite = None
        for version in self._read_versions(event.versions):
            self._add_item(version, None)

    def _is_skipped(self, item: ItemRecorded | ItemState) -> bool:
        return not self._skipped_labels.isdisjoint((item.kind, *item.labels)) and self._catalog.is_own_kind(item.kind)

    def settle(self) -> None:
        if self._pending_since:
            self._commit()
        self.position = self._applied_position

    def _commit(self) -> None:
        """Delete the erased documents and write the pending ones."""
        with self._write() as (writer, sizes):
            self._delete_erased(writer, sizes)
            passages = (passage for passage in self._pending_documents if passage.root not in self._erased_roots)
            # All are created first: one by one, each would wake Tantivy's thread.
            documents, added = create_documents(passages)
            for document in documents:
                writer.add_json(document)
            self.traits.add(added)
            count_documents(sizes, added)
        has_erased = bool(self._erased_roots or self._erased_versions)
        self._pending_documents, self._pending_characters, self._pending_since = [], 0, {}
        self._erased_roots, self._erased_versions = set(), set()
        self.position = self._applied_position
        if has_erased:
            self.seal()  # A segment that has lost all documents is no longer listed, but its files may be left.

    @contextmanager
    def _write(self) -> Iterator[tuple[IndexWriter, dict[int, CorpusSize]]]:
        """Provide a writer and the sizes of the audiences, then commit and show the changes. The index `needs_seal`
        afterwards: Tantivy merges segments after a commit, and deletes sealed files."""
        self._is_consistent = False
        with _translate_errors("written"):
            index = self._index or open_index(self._folder)
            self._close_writer()
            writer, sizes = index.writer(WRITER_HEAP_BYTES, 1), dict(self._snapshot.sizes)
            yield writer, sizes
            writer.commit()
            self._publish(index, sizes)
        self._writer = writer
        self._is_consistent = True

    def _delete_erased(self, writer: IndexWriter, sizes: dict[int, CorpusSize]) -> None:
        erased = {"root": self._erased_roots, "dense": self._erased_versions}
        if not any(erased.values()):
            return
        searcher = self._snapshot.searcher
        query = Query.boolean_query([(Occur.Should, select_values(name, sorted(ids))) for name, ids in erased.items()])
        hits = find_documents(searcher, query, sum(map(len, erased.values())))
        documents = read_numbers(searcher, [address for _, address in hits])
        writer.delete_documents_by_query(query)
        self.traits.remove(documents.dense)
        count_documents(sizes, documents, -1)
        self._checkpoint.remove()
        if self._rewrite:
            self._rewrite.erased_versions += documents.dense.tolist()

    def _close_writer(self) -> None:
        """Wait until the segments of the last commit are merged. Creating the next writer takes 0.3 ms, while those of
        fifty idle tenants would use 112 MB and 300 threads."""
        if self._writer and self._index:
            self._writer.garbage_collect_files()
            self._writer.wait_merging_threads()
            self._writer = None
            if read_segments(self._folder) != self._segments:
                self._publish(self._index, self._snapshot.sizes)

    def purge(self) -> bool:
        """Rewrite the segments that have deleted documents, one after the other."""
        with _translate_errors("purged"):
            if self._rewrite and not self._rewrite.wait(PURGE_STEP_SECONDS):
                return False
            self.seal()
            if self._rewrite:
                self._install(self._rewrite)
            else:
                self._unpurged_ids = {segment["segment_id"] for segment in self._segments if segment["deletes"]}
            segment = next((each for each in self._segments if each["segment_id"] in self._unpurged_ids), None)
            self._rewrite = SegmentRewrite(self._folder, segment) if segment else None
        return self._rewrite is None

    def _install(self, rewrite: SegmentRewrite) -> None:
        """Let reads use a rewritten segment, without what was erased in the meantime."""
        self._is_consistent, self._rewrite = False, None
        rewrite.install()
        self._index = open_index(self._folder)
        with self._write() as (writer, _):
            if rewrite.erased_versions:
                writer.delete_documents_by_query(select_values("dense", rewrite.erased_versions))
        self.seal()

    def seal(self) -> None:
        self.settle()
        with _translate_errors("sealed"):
            self._close_writer()
            if kinds := {kind.name: kind.text for kind in self._catalog.kinds.values() if kind.is_declared}:
                self._folder.mkdir(parents=True, exist_ok=True)
                self._kinds_path.write_bytes(orjson.dumps(kinds))
            if self._skipped_labels or self._skipped_labels_path.exists():
                self._folder.mkdir(parents=True, exist_ok=True)
                self._skipped_labels_path.write_bytes(orjson.dumps(sorted(self._skipped_labels)))
            self._checkpoint.update(self.traits, self._snapshot.sizes, self._snapshot.searcher.num_docs)
            self._seal.write(self.position)

    def clear(self) -> None:
        if self._rewrite:
            self._rewrite.wait(None)
        self._reset()
        self._seal.remove()
        shutil.rmtree(self._folder, ignore_errors=True)

    def close(self) -> None:
        if self._rewrite:
            self._rewrite.discard()
            self._rewrite = None
        # After an interrupted commit the last seal stays, and opening restores that state.
        if self._is_consistent:
            self.seal()
        self._index, self._snapshot = None, _empty_snapshot()

    # Reads

    def query(
        self,
        text: str,
        owners: Set[str] | None,
        shared: SharedAccess = NO_SHARED_ACCESS,
        further_terms: Mapping[str, float] | None = None,
    ) -> WordQuery:
        """Return the query for the words of a text, for a caller who sees the organization's items, those of `owners`
        and those of `shared`; all items if `owners` is None."""
        snapshot, granted = self._snapshot, None
        if shared.all_owners:
            granted = find_granted_texts(snapshot, self.traits, shared, self._granted_texts.get(shared))
            # During a commit, the traits may be ahead of the snapshot.
            if granted and self._is_consistent and snapshot is self._snapshot:
                self._granted_texts[shared] = granted
        return WordQuery(snapshot, text, owners, granted, further_terms)

    def find_all_words(self, text: str, owner: str | None, limit: int) -> DenseIds:
        """Return up to `limit` versions with all words of a text in one passage, among the private items of an owner.
        Without one, return as many of the organization's, and as many of anybody's. Visibility is not checked."""
        searcher, terms = self._snapshot.searcher, [select_term(word) for word in tokenize_query(text)]
        audience = select_values("audience", [SHARED if owner is None else audience_of(owner)])
        words, addresses = [(Occur.Must, term) for term in terms], []
        for occur in (Occur.Must, Occur.MustNot) if owner is None else (Occur.Must,):
            hits = searcher.search(Query.boolean_query([*words, (occur, audience)]), limit, count=False).hits
            addresses += [address for _, address in hits if terms]
        return read_field(searcher, "dense", addresses)

    def find_all(self, words: Iterable[Set[str]], owner: str | None) -> DenseIds:
        """Return the versions with a passage that has all words, each in one of its forms. With an `owner`, these are
        only their private ones and those of the organization."""
        searcher = self._snapshot.searcher
        query = None if owner is None else select_values("audience", [SHARED, audience_of(owner)])
        for forms in words:
            query = intersect(query, unite(map(select_term, {term for form in forms for term in tokenize(form)})))
        hits = find_documents(searcher, query, _USUAL_MATCHES) if query else []
        return read_field(searcher, "dense", [address for _, address in hits])

    def dump(self) -> list[tuple[int, int, str]]:
        """Return dense id, root and terms of every document, sorted. Tests compare a store with its rebuilt copy by
        it."""
        searcher = self._snapshot.searcher
        terms: defaultdict[tuple[int, int], list[str]] = defaultdict(list)
        for term, count in sorted(searcher.terms_with_prefix("words", "")):
            for _, address in find_documents(searcher, select_term(term), count):
                terms[address.segment_ord, address.doc].append(term)

        addresses = [address for page in read_pages(searcher) for address in page]
        fields = [read_field(searcher, name, addresses).tolist() for name in ("dense", "start", "root")]
        texts = [" ".join(terms[address.segment_ord, address.doc]) for address in addresses]
        return [(dense, root, text) for dense, _, root, text in sorted(zip(*fields, texts, strict=True))]

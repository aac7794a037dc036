"""The full-text index of one tenant, in Tantivy.

Each version with searchable text is one document: the text property of its kind, and its `aliases` and `tags`, by which
people often search. A long text is several documents, one for each passage: as a single one it would match almost no
question, since BM25 divides by the length. A document is written once. Only an erasure removes one, and then the whole
index is rewritten from its stored texts, because Tantivy keeps deleted documents in its files and statistics until it
happens to merge them. So BM25 scores depend on the journal alone, not on the timing of commits, merges or erasures.

User input is never parsed by Tantivy's query language, which can address any field. It is split into words like a
document, and any of the words may match.
"""

import shutil
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

import numpy as np
import orjson
from numpy.typing import NDArray
from tantivy import (
    Document,
    Index,
    IndexWriter,
    Occur,
    Query,
    Searcher,
)

from engine.journal.store_seal import StoreSeal
from engine.limits import Limits
from engine.model.events import Event, ItemErased, ItemRecorded, KindDeclared, VersionsErased, apply_declaration
from engine.model.record_format import Record
from engine.projections.contract import ProjectionError
from engine.projections.texts.documents import (
    MAX_QUERY_WORDS,
    SCHEMA,
    DenseIds,
    Hits,
    Mask,
    Scores,
    Spans,
    StoredText,
    build_query,
    rank_hits,
    read_documents,
    read_pages,
    search_documents,
    search_versions,
    select_versions,
)
from engine.projections.texts.terms import ANALYZER, inverse_frequency, normalize_words, tokenize_query
from engine.projections.texts.text_traits import TextTraits
from engine.text.names import count_names
from engine.text.passages import PASSAGE_TOKENS, Span, estimate_tokens, split_passages
from engine.text.questions import question_share
from memql.catalog.catalog import KINDS, Catalog, Kind

FORMAT = "tantivy 0.27, 8"
WRITER_HEAP_BYTES = 15_000_000
"""Memory budget of a writer; Tantivy accepts no less."""
MAX_PENDING_CHARACTERS = 16_000_000
"""Characters committed at once: a thousand documents of maximum length would be six times as much."""
MAX_LISTED_DOCUMENTS = 1_000
"""Up to this many qualifying documents are listed in the query, at 4 ms; for more, the best of all documents are
filtered."""


def searchable_text(catalog: Catalog, item: ItemRecorded) -> str:
    """Return the text by which an item is found."""
    properties = item.properties
    text = catalog.text_of(item.kind, properties)
    if "tags" in properties or "aliases" in properties:
        for name in ("aliases", "tags"):
            values = properties.get(name)
            texts = [part for part in values if isinstance(part, str)] if isinstance(values, list) else []
            text = "\n".join(filter(None, (text, *texts)))
    return text


def _passages(item: ItemRecorded, text: str) -> Sequence[Span]:
    """Return the passages of the searchable text of an item: those of its embedding, so that the scores of both can be
    added, or of this module if there are none."""
    if not (item.vector and item.vector.passages):
        return split_passages(text, PASSAGE_TOKENS, estimate_tokens)
    *passages, (last_start, _) = item.vector.passages
    return [*passages, (last_start, len(text))]


@contextmanager
def _translate_errors(action: str) -> Iterator[None]:
    """Raise errors of Tantivy as `ProjectionError` with a message of ours. The original error is the cause, for the
    log."""
    try:
        yield
    except (ValueError, OSError, RuntimeError) as error:
        raise ProjectionError(f"the text index could not be {action}") from error


RARE_WORD = 5
"""Number of documents with a word up to which it is rare; in a small index, a quarter of all."""


class TextIndex:
    """The text index of one tenant, in `text/` of the tenant's folder, sealed by `text.seal`."""

    name = "texts"
    idle_delay_ms: int | None = None
    has_files = True
    has_stale_bytes = False

    def __init__(self, folder: Path, *, tenant: str, limits: Limits) -> None:
        self._folder = folder / "text"
        self._kinds_path = self._folder / "kinds.json"
        self._limits = limits
        self.flush_delay_ms = self.unread_delay_ms = limits.text_commit_ms
        self._seal = StoreSeal(
            folder / "text.seal",
            tenant=tenant,
            file_format=FORMAT,
            base=folder,
            pattern="text/*",
            copied_files=("meta.json", ".managed.json", self._kinds_path.name),
        )
        self._reset()
        sealed_position = self._seal.restore()
        if sealed_position is None:
            self.clear()
            return
        try:
            with _translate_errors("opened"):
                self._open()
            self._position = self._applied_position = sealed_position
        except ProjectionError:
            # The files match the seal but cannot be opened: rebuild them from the journal like any damaged store.
            self.clear()

    def _reset(self) -> None:
        self._index: Index | None = None
        self._searcher: Searcher | None = None
        self._writer: IndexWriter | None = None
        """The writer of the last commit, until the index is sealed."""
        self._traits = TextTraits()
        self._catalog = Catalog()
        self._position = 0
        self._applied_position = 0
        self._is_consistent = True
        self._pending_documents: list[StoredText] = []
        self._pending_characters = 0
        self._erased_roots: set[int] = set()
        self._erased_versions: set[int] = set()

    def _open(self) -> None:
        """Open the existing index. Declared kinds are stored next to it, because the catalog at the time of a version
        defines which property is its text."""
        if self._kinds_path.exists():
            for name, text in orjson.loads(self._kinds_path.read_bytes()).items():
                self._catalog = self._catalog.with_kind(Kind(name, "", None, text, {}))
        if (self._folder / "meta.json").exists():
            self._refresh_searcher(self._open_index())

    def _open_index(self) -> Index:
        """Open the index, or create it if there is none."""
        self._folder.mkdir(parents=True, exist_ok=True)
        index = Index(SCHEMA, path=str(self._folder))
        index.register_tokenizer("words", ANALYZER)
        # Otherwise Tantivy starts a thread per tenant that watches the folder for commits, which we make ourselves.
        index.config_reader("manual")
        return index

    def _refresh_searcher(self, index: Index) -> None:
        index.reload()
        self._index, self._searcher = index, index.searcher()

    @property
    def position(self) -> int:
        return self._position

    @property
    def needs_seal(self) -> bool:
        return self._writer is not None

    def load(self) -> None:
        """Read the traits of all texts."""
        if self._searcher:
            with _translate_errors("read"):
                self._traits.load(self._searcher)

    def apply(self, records: Sequence[Record]) -> None:
        for record in records:
            if record.position <= self._applied_position:
                continue
            for event in record.events:
                self._add_event(event)
            # Commit only between records: after a seal within a record, the rest of it would be applied twice.
            self._applied_position = record.position
            if (
                len(self._pending_documents) >= self._limits.text_commit_documents
                or self._pending_characters >= MAX_PENDING_CHARACTERS
            ):
                self.seal()
        if not (self._pending_documents or self._erased_roots or self._erased_versions):
            self._position = self._applied_position

    def _add_event(self, event: Event) -> None:
        if isinstance(event, ItemRecorded):
            if text := searchable_text(self._catalog, event):
                self._pending_documents += [
                    (event.dense, event.root, start, text[start:end]) for start, end in _passages(event, text)
                ]
                self._pending_characters += len(text)
        elif isinstance(event, ItemErased):
            self._erased_roots.add(event.root)
        elif isinstance(event, VersionsErased):
            self._erased_versions.update(event.versions)
        elif isinstance(event, KindDeclared):
            self._catalog = apply_declaration(self._catalog, event)

    def settle(self) -> None:
        if self._pending_documents or self._erased_roots or self._erased_versions:
            self._commit()
        self._position = self._applied_position

    def _commit(self) -> None:
        """Write the pending documents and make them visible. The index `needs_seal` then: Tantivy merges segments after
        a commit, and deletes sealed files. After an erasure it is sealed at once, so that no file has the text."""
        self._is_consistent = False
        with _translate_errors("written"):
            index = self._index or self._open_index()
            self._close_writer()
            writer = index.writer(WRITER_HEAP_BYTES, 1)
            traits = self._traits
            has_rewritten = False
            if self._searcher and self._contains_erased(self._searcher):
                traits, has_rewritten = TextTraits(), True
                self._rewrite_documents(writer, self._searcher, traits)
            self._add_documents(writer, self._pending_documents, traits)
            writer.commit()
            self._traits = traits
            self._refresh_searcher(index)
        self._writer = writer
        self._pending_documents, self._pending_characters = [], 0
        self._erased_roots, self._erased_versions = set(), set()
        self._position = self._applied_position
        self._is_consistent = True
        if has_rewritten:
            self.seal()

    def _close_writer(self) -> None:
        """Wait until the segments of the last commit are merged. Creating the next writer takes 0.3 ms, while those of
        fifty idle tenants would use 112 MB and 300 threads."""
        if self._writer and self._index:
            self._writer.garbage_collect_files()
            self._writer.wait_merging_threads()
            self._writer = None
            self._refresh_searcher(self._index)

    def _contains_erased(self, searcher: Searcher) -> bool:
        if not self._erased_roots and not self._erased_versions:
            return False
        return any(
            not (self._erased_roots.isdisjoint(roots) and self._erased_versions.isdisjoint(dense_ids))
            for dense_ids, roots, _ in read_pages(searcher)
        )

    def _rewrite_documents(self, writer: IndexWriter, searcher: Searcher, traits: TextTraits) -> None:
        """Write all documents but the erased ones again, from the files of the last commit: 0.4 s for 100,000 short
        ones."""
        writer.delete_all_documents()
        self._add_documents(writer, read_documents(searcher), traits)

    def _add_documents(self, writer: IndexWriter, documents: Iterable[StoredText], traits: TextTraits) -> None:
        dense_ids, question_percents, name_counts = [], [], []
        for dense, root, start, text in documents:
            if root not in self._erased_roots and dense not in self._erased_versions:
                dense_ids.append(dense)
                question_percents.append(round(100 * question_share(text)))
                name_counts.append(count_names(text))
                document = Document()
                document.add_integer("dense", dense)
                document.add_integer("root", root)
                document.add_integer("start", start)
                document.add_integer("end", start + len(text))
                document.add_integer("question_percent", question_percents[-1])
                document.add_integer("names", name_counts[-1])
                document.add_bytes("text", text.encode())
                document.add_text("words", normalize_words(text))
                writer.add_document(document)
        traits.add(dense_ids, question_percents, name_counts)

    def seal(self) -> None:
        self.settle()
        with _translate_errors("sealed"):
            self._close_writer()
        self._write_seal()

    def _write_seal(self) -> None:
        built_in = {kind.name for kind in KINDS}
        kinds = {kind.name: kind.text for kind in self._catalog.kinds.values() if kind.name not in built_in}
        with _translate_errors("sealed"):
            if kinds:
                self._folder.mkdir(parents=True, exist_ok=True)
                self._kinds_path.write_bytes(orjson.dumps(kinds))
            self._seal.write(self._position)

    def purge(self) -> None:
        """Do nothing: `settle` leaves no stale bytes."""

    def release_memory(self) -> None:
        """Do nothing: the index is mapped into memory, and its writer is closed after each commit."""

    def clear(self) -> None:
        self._reset()
        self._seal.remove()
        shutil.rmtree(self._folder, ignore_errors=True)

    def close(self) -> None:
        # After an interrupted commit the last seal stays, and opening restores that state.
        if self._is_consistent:
            self.seal()
        self._index = self._searcher = None

    # Reads

    def search(self, text: str, *, mask: Mask | None, limit: int) -> Hits:
        """Return the `limit` versions that match the words of the text best, among the dense ids for which `mask` is
        true; all if it is None. Return fewer if fewer match, and none for a text without words."""
        searcher = self._searcher
        query = searcher and build_query(searcher, text)
        if not searcher or not query or limit < 1:
            return np.empty(0, np.int64), np.empty(0, np.float32)
        fetch_limit = limit + 1
        if mask is not None:
            qualifying = np.flatnonzero(mask)
            if len(qualifying) <= MAX_LISTED_DOCUMENTS:
                return rank_hits(*search_versions(searcher, query, qualifying), limit)
            # A little more than their share: repeating the search costs more than reading some documents in vain.
            fetch_limit = limit * len(mask) * 5 // (4 * len(qualifying)) + 16
        while True:
            (dense, scores), is_exhausted = search_documents(searcher, query, fetch_limit)
            lowest_score = scores[-1] if len(scores) else 0
            if mask is not None:
                in_mask = np.flatnonzero(dense < len(mask))
                selection = in_mask[mask[dense[in_mask]]]
                dense, scores = dense[selection], scores[selection]
            # Documents not fetched yet may tie with the last one, and precede it by their dense id.
            if is_exhausted or (len(dense) >= limit and scores[limit - 1] > lowest_score):
                return rank_hits(dense, scores, limit)
            fetch_limit *= 4

    def scores(self, text: str, dense_ids: DenseIds) -> Scores:
        """Return how well each of these versions matches the words of the text, in their order; 0 for no match."""
        scores = np.zeros(len(dense_ids), np.float32)
        searcher = self._searcher
        query = searcher and build_query(searcher, text)
        if searcher and query and len(dense_ids):
            matched_ids, matched_scores = search_versions(searcher, query, np.unique(dense_ids))
            order = np.argsort(matched_ids)
            is_match = np.isin(dense_ids, matched_ids)
            scores[is_match] = matched_scores[order][np.searchsorted(matched_ids[order], dense_ids[is_match])]
        return scores

    def passages(self, words: str, dense: int) -> tuple[Spans, Scores]:
        """Return the characters of each passage of a version (start and end) in order, and how well it matches the
        words; 0 for no match."""
        searcher = self._searcher
        if not searcher:
            return np.empty((0, 2), np.int64), np.empty(0, np.float32)
        selection, query = select_versions([dense]), build_query(searcher, words)
        clauses = [(Occur.Must, selection), *([(Occur.Should, query)] if query else [])]
        hits = searcher.search(Query.boolean_query(clauses), searcher.num_docs, count=False).hits
        addresses = [address for _, address in hits]
        spans = np.array([searcher.fast_field_values(name, addresses) for name in ("start", "end")], np.int64).T
        order = np.argsort(spans[:, 0])
        return spans[order], np.array([score for score, _ in hits], np.float32)[order]

    def question_shares(self, dense_ids: DenseIds) -> Scores:
        """Return how much of each version is questions, from 0 to 1; of a long text, how much of the passage that asks
        least."""
        return self._traits.question_shares(dense_ids)

    def name_counts(self, dense_ids: DenseIds) -> Scores:
        """Return the number of names in each version; in a long text, in the passage with the most of them."""
        return self._traits.name_counts(dense_ids)

    def passage_counts(self, dense_ids: DenseIds) -> NDArray[np.int32]:
        """Return the number of passages of each version; 0 without a text."""
        return self._traits.passage_counts(dense_ids)

    def has_passages(self, dense: int) -> bool:
        """Return whether the text of this version has more than one passage."""
        return self._traits.has_passages(dense)

    def full_score(self, text: str) -> float:
        """Return the score of a document of mean length that has every word of the text once. Rare words count most,
        and all of them the same, so that nobody learns from it whether a few invisible documents have a word."""
        searcher = self._searcher
        if not searcher:
            return 0.0
        occurrences = tokenize_query(text)
        words = sorted((searcher.doc_freq("words", word), word) for word in occurrences)[:MAX_QUERY_WORDS]
        count = searcher.num_docs
        rare_frequency = min(RARE_WORD, count // 4)
        return sum(occurrences[word] * inverse_frequency(max(each, rare_frequency), count) for each, word in words)

    def dump(self) -> list[tuple[int, int, str]]:
        """Return dense id, root and text of every document, sorted. Tests compare a store with its rebuilt copy by
        it."""
        documents = read_documents(self._searcher) if self._searcher else ()
        return [(dense, root, text) for dense, root, _, text in sorted(documents)]

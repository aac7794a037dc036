"""The simplest thing that does the job: chunks under their headings, ranked by Tantivy's BM25."""

import random
import re
import time
from collections.abc import Iterator, Sequence
from pathlib import Path

import tantivy

from bench.harness.measure import create_embedder
from bench.manuals.guides import list_words, remove_markup

_CHUNK_CHARACTERS, _CONTEXT_CHARACTERS, _HITS = 700, 3_000, 12
_EMBEDDED_CHUNKS = 300
_FIELDS = ["place", "text"]


class PlainIndex:
    def __init__(self, folder: Path, directory: Path) -> None:
        schema = tantivy.SchemaBuilder()
        for name in _FIELDS:
            schema.add_text_field(name, stored=True, tokenizer_name="en_stem")
        directory.mkdir()
        self._index = tantivy.Index(schema.build(), str(directory))
        self._chunks: list[str] = []

        writer = self._index.writer(num_threads=1)
        for page in sorted(folder.rglob("*.md")):
            guide = page.relative_to(folder).parts[0].replace("-", " ")
            for headings, chunk in _split_page(remove_markup(page.read_text(errors="replace"))):
                writer.add_document(tantivy.Document(place=f"{guide} > {headings}", text=chunk))
                self._chunks.append(chunk[:_CHUNK_CHARACTERS])
        writer.commit()
        writer.wait_merging_threads()
        self._index.reload()

    def write_context(self, question: str) -> str:
        searcher = self._index.searcher()
        query = self._index.parse_query(" ".join(list_words(question)), _FIELDS)
        documents = [searcher.doc(address) for _, address in searcher.search(query, _HITS).hits]
        return "".join(f"{each['place'][0]}\n{each['text'][0]}" for each in documents)[:_CONTEXT_CHARACTERS]

    def estimate_embedding_seconds(self) -> float:
        """Return the CPU time in which the default embedder would read all chunks once, from a sample of them."""
        embedder = create_embedder()
        sample = random.Random(0).sample(self._chunks, min(_EMBEDDED_CHUNKS, len(self._chunks)))
        embedder.embed(["This loads the model."])

        start = time.process_time()
        embedder.embed(sample)
        return (time.process_time() - start) * _count_characters(self._chunks) / _count_characters(sample)


def _count_characters(texts: Sequence[str]) -> int:
    return sum(map(len, texts))


def _split_page(page: str) -> Iterator[tuple[str, str]]:
    """Yield whole lines of one section at a time, with the title and the heading."""
    title = page.partition("\n")[0].strip("# ")
    for section in re.split(r"\n(?=#+ )", page):
        heading, *lines = section.split("\n")
        chunks = [""]
        for line in filter(str.strip, lines):
            if chunks[-1] and len(chunks[-1]) + len(line) > _CHUNK_CHARACTERS:
                chunks.append("")
            chunks[-1] += f"{line}\n"
        yield from ((f"{title} > {heading.strip('# ')}", chunk) for chunk in chunks if chunk)

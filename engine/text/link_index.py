"""The index by which a link finds its document, and a new document the sections that link to it."""

from collections import defaultdict
from collections.abc import Iterable


class LinkIndex:
    """Roots by the keys of `engine.text.link_targets`. It has only their hashes, so an erasure leaves no words here.
    Nothing is removed: callers compare the items themselves. Used by one thread."""

    def __init__(self) -> None:
        self.is_loaded = False
        """Whether it has the documents from before the tenant was opened. They are read at the first change of any."""
        self._documents: defaultdict[int, set[int]] = defaultdict(set)
        self._sections: defaultdict[int, set[int]] = defaultdict(set)

    def add_document(self, stream: int, keys: Iterable[str]) -> None:
        for key in keys:
            self._documents[hash(key)].add(stream)

    def add_link(self, memory: int, keys: Iterable[str]) -> None:
        for key in keys:
            self._sections[hash(key)].add(memory)

    def find_documents(self, keys: Iterable[str]) -> set[int]:
        return {stream for key in keys for stream in self._documents.get(hash(key), ())}

    def find_sections(self, keys: Iterable[str]) -> set[int]:
        """Return the memories with a link that may lead to a document with these keys."""
        return {memory for key in keys for memory in self._sections.get(hash(key), ())}

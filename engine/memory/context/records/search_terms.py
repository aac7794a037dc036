"""Turn the search words of a request into weighted terms and vectors, and correct their spelling."""

import re
from collections.abc import Iterable, Set

from rapidfuzz import process
from rapidfuzz.distance import OSA

from engine.database.projections.texts.terms import normalize_words, tokenize_query
from engine.database.search.signals import Vector
from engine.memory.context.records.lookup import Lookup, find_identifier_terms
from engine.memory.context.records.number_filters import list_bounds
from engine.memory.context.records.search_words import SearchWord
from engine.text.analyzer import STOP_WORDS, split_identifier

_MAX_EMBEDDED_WORDS = 4
"""Each takes a run of the model, and a request with more is seldom for a category."""
_TYPE_SYNONYM = 0.7
_MIN_TYPO_LETTERS = 4
_MIN_TYPO_RARITY = 3.5


class SearchTerms:
    """`words` and `word_vectors` are by terms. They lack bounds of numbers, and the names of types and of fields."""

    def __init__(self, lookup: Lookup) -> None:
        self._lookup = lookup
        self.named_types = list(lookup.named_types)
        self.words: dict[str, SearchWord] = {}
        self.word_vectors: dict[str, Vector] = {}
        self.vector = lookup.corpus.query.vector

        names = [display.title for display in lookup.named_types]
        names += [field.field for display in lookup.displays for field in display.properties]
        names += [field.field for display in lookup.displays for field in display.relations]
        schema_terms = {terms[-1] for terms in map(find_identifier_terms, names) if terms}
        bounds = [range(*match.span()) for match in list_bounds(lookup.text)]
        for word in lookup.search_words:
            term = _to_term(word.text)
            is_bound = any(word.start in bound for bound in bounds)
            if term and not (is_bound or term in schema_terms or word.text.lower() in STOP_WORDS):
                self.words.setdefault(term, word)

    @property
    def text(self) -> str:
        return " ".join(word.text for word in self.words.values())

    def measure_share(self, terms: Set[str]) -> float:
        weights = {term: word.weight for term, word in self.words.items()}
        return sum(weights[term] for term in sorted(terms)) / sum(weights.values())

    def measure_rarity(self, terms: Set[str]) -> float:
        return sum(self.words[term].rarity for term in sorted(terms))

    def embed(self) -> None:
        """Embed the words together and singly. One that means a type, as "movie" does, isn't searched for."""
        lookup = self._lookup
        terms = list(self.words) if len(self.words) <= _MAX_EMBEDDED_WORDS else []
        texts = list(dict.fromkeys([self.text, *(self.words[term].text for term in terms)]))
        vectors = lookup.embed(texts) if self.words else None
        titles = lookup.embed_types([split_identifier(display.title) for display in lookup.displays])
        if vectors is None or titles is None:
            return

        self.vector = vectors[0]
        for term in terms:
            vector = vectors[texts.index(self.words[term].text)]
            similarities = lookup.corpus.convert_similarities(titles @ vector)
            if similarities.max() >= _TYPE_SYNONYM:
                self.named_types.append(lookup.displays[similarities.argmax()])
                del self.words[term]
            else:
                self.word_vectors[term] = vector

    def correct(self, texts: Iterable[str]) -> None:
        """Replace each rare word that these texts lack by one of theirs that differs in one letter."""
        text = "\n".join(texts)
        known_terms = tokenize_query(text)
        vocabulary = sorted(set(normalize_words(re.sub("['’]", "", text)).split()))
        words = []
        for term, word in self.words.items():
            may_be_typo = (
                word.rarity >= _MIN_TYPO_RARITY and word.text.isalpha() and len(word.text) >= _MIN_TYPO_LETTERS
            )
            choices = vocabulary if may_be_typo and term not in known_terms else []
            choices = [choice for choice in choices if choice[0] == term[0]]  # People seldom miss the first letter.
            match = process.extractOne(word.text.lower(), choices, scorer=OSA.distance, score_cutoff=1)
            words.append(word._replace(text=match[0]) if match else word)

        self.words = {_to_term(word.text): word for word in words}
        self.word_vectors = {term: vector for term, vector in self.word_vectors.items() if term in self.words}


def _to_term(word: str) -> str:
    return next(iter(tokenize_query(word)), "")

"""Reads questions that need several articles of Wikipedia, for `bench.passages`: those of 2WikiMultiHopQA (Ho et al.),
HotpotQA (Yang et al.) and MuSiQue (Trivedi et al.), as sampled for MIGRES (Wang et al.).

The documents of a set are the passages of all its questions: those that answer, and those that only resemble them.
"""

import hashlib
import json
from collections.abc import Iterator
from pathlib import Path

from bench.inputs.files import Entry
from bench.inputs.sampling import sample_questions
from bench.inputs.xquad import find_sentences

FILES = {"2wiki": "data/wikihop.json", "hotpotqa": "data/hotpot.json", "musique": "data/musique.json"}
QUESTION_COUNT = 60


def build_sets(checkout: Path) -> list[Entry]:
    return [_read_set(name, checkout / path) for name, path in FILES.items()]


def _read_set(name: str, path: Path) -> Entry:
    documents, questions = {}, []
    rows = [row for row in map(json.loads, path.read_bytes().splitlines()) if "qa_pairs" not in row]  # No passages.
    for row in sample_questions(rows, QUESTION_COUNT):
        supporting, evidence = [], []
        for title, text, needed in _read_paragraphs(row) if "paragraphs" in row else _read_articles(row):
            key = hashlib.sha256(f"{title}\n{text}".encode()).hexdigest()[:10]
            documents[key] = {"key": key, "title": title, "text": text}
            supporting += [key] if needed else []
            evidence += needed
        questions.append({"type": name, "question": row["question"], "supporting": supporting, "evidence": evidence})
    return {
        "source": f"linked-{name}",
        "documents": [documents[key] for key in sorted(documents)],
        "questions": questions,
    }


def _read_articles(row: Entry) -> Iterator[tuple[str, str, list[str]]]:
    """Yield the title, the text and the needed sentences of each passage."""
    for title, sentences in row["context"]:
        needed = [each.strip() for number, each in enumerate(sentences) if [title, number] in row["supporting_facts"]]
        yield title, " ".join(each.strip() for each in sentences), needed


def _read_paragraphs(row: Entry) -> Iterator[tuple[str, str, list[str]]]:
    """Yield the same of MuSiQue, which marks only paragraphs. The first sentence with a step's answer is needed."""
    answers = {step["paragraph_support_idx"]: step["answer"] for step in row["question_decomposition"]}
    for each in row["paragraphs"]:
        text, answer = each["paragraph_text"], answers.get(each["idx"])
        needed = [find_sentences(text, {"answer_start": max(text.find(answer), 0), "text": answer})] if answer else []
        yield each["title"], text, needed

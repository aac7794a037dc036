"""Reads every second article of XQuAD (Artetxe et al., DeepMind) with questions about them, for `bench.passages`."""

import json
import re
from pathlib import Path

from bench.inputs.files import Entry
from bench.inputs.sampling import sample_questions

OTHER_LANGUAGES = ("de", "es", "ru", "zh", "ar")
QUESTION_COUNT = 120
BYTE_ORDER_MARK = "\ufeff"
SENTENCE_END = re.compile(r"(?<!\b\w\.)(?<!\b\d\d\.)(?<=[.!?])\s+|(?<=[\u3002\uff01\uff1f])")
"""The dot after one character or two digits, as in "U.S." or "18. August", ends no sentence. The engine's splitter
isn't used, since the evidence must not change with the code that is measured."""


def build_english(checkout: Path) -> list[Entry]:
    return [_read_language(checkout, "en")]


def build_other_languages(checkout: Path) -> list[Entry]:
    return [_read_language(checkout, language) for language in OTHER_LANGUAGES]


def _read_language(checkout: Path, language: str) -> Entry:
    articles = json.loads((checkout / f"xquad.{language}.json").read_bytes())["data"][::2]
    documents = [
        {
            "key": article["title"],
            "title": article["title"].replace("_", " "),
            "text": "\n\n".join(each["context"].lstrip(BYTE_ORDER_MARK) for each in article["paragraphs"]),
        }
        for article in articles
    ]
    questions = [
        {
            "type": f"xquad-{language}",
            "question": each["question"],
            "evidence": [find_sentences(paragraph["context"], each["answers"][0])],
        }
        for article in articles
        for paragraph in article["paragraphs"]
        for each in paragraph["qas"]
    ]
    return {"documents": documents, "questions": sample_questions(questions, QUESTION_COUNT)}


def find_sentences(paragraph: str, answer: Entry) -> str:
    """Return the sentences that contain the answer, which alone is often too short to be recognized in a context."""
    boundaries = [0, *(match.end() for match in SENTENCE_END.finditer(paragraph)), len(paragraph)]
    start = max(each for each in boundaries if each <= answer["answer_start"])
    end = min(each for each in boundaries if each >= answer["answer_start"] + len(answer["text"]))
    return paragraph[start:end].strip().lstrip(BYTE_ORDER_MARK)

"""Reads five public knowledge bases with people's questions about them, each under the IDs of its source."""

import ast
import csv
import io
import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple
from zipfile import ZipFile

from bench.inputs.files import Entry

_WIX_KEY_CHARACTERS = 10
_WIX_LOST_BREAK = re.compile(r"(?<=[a-z)][.?])\xa0?(?=[A-Z])")
"""The export of Wix joins paragraphs without a space, or with one that doesn't break."""
_INDENTATION = re.compile(r"(?<=\n) +")
_BLANK_LINES = re.compile(r"\n{3,}")
_TECHQA_HEADER = re.compile(r"Title: (?:IBM )?(.*?)(?: - United States)?\n\nText:\n", re.DOTALL)
_AWS_MARKUP = re.compile(r'<a name="[^"]*"></a>|\\(?=[^\w\s|]|_)')
"""Amazon's export puts an anchor after each heading, and a backslash before most punctuation. That of | stays."""
_MTRAG_DEFAULT_TITLE = "Documentation"
_DOC2DIAL_FILE = Path("data", "doc2dial", "v1.0.1", "doc2dial_rc_val.csv.zip")
_DOC2DIAL_DOMAIN = "dmv"


class Page(NamedTuple):
    title: str
    text: str


class Exchange(NamedTuple):
    """A question with the turns before it, and the source's answer."""

    turns: list[str]
    question: str
    reply: str


class KnowledgeBase(NamedTuple):
    pages: dict[str, Page]
    exchanges: dict[str, Exchange]


def read_wix(checkout: Path) -> KnowledgeBase:
    """Read a sample of WixQA (Wix), whose pages are cut at 2,400 characters."""
    base = KnowledgeBase({}, {})
    for row in _read_lines(checkout / "data" / "public" / "wixqa_public_rag_sample.jsonl"):
        base.exchanges[row["id"]] = Exchange([], row["question"], row["answer"])
        for page in row["contexts"]:
            text = page["text"].removeprefix(page["title"]).lstrip()
            text = _WIX_LOST_BREAK.sub("\n\n", _INDENTATION.sub("", text))
            base.pages[page["id"][:_WIX_KEY_CHARACTERS]] = Page(page["title"], text)
    return base


def read_techqa(checkout: Path) -> KnowledgeBase:
    """Read a sample of TechQA (IBM) in NVIDIA's edition, which is cut likewise."""
    base = KnowledgeBase({}, {})
    for row in _read_lines(checkout / "data" / "public" / "techqa_rag_eval_sample.jsonl"):
        base.exchanges[row["id"]] = Exchange([], row["question"], row["answer"])
        for page in row["contexts"]:
            _, title, text = _TECHQA_HEADER.split(page["text"], maxsplit=1)
            base.pages[page["filename"]] = Page(" ".join(title.split()), text)
    return base


def read_aws(checkout: Path) -> KnowledgeBase:
    """Read the questions about Amazon's manuals, by their number, and the pages that answer them."""
    with (checkout / "QA_true.csv").open(encoding="utf-8-sig", newline="") as file:
        rows = list(csv.DictReader(file))

    base = KnowledgeBase({}, {})
    for number, row in enumerate(rows):
        base.exchanges[str(number)] = Exchange([], row["Question"].strip(), row["Answer_True"])

        # The questions name a page without the folder of its sources, which differs from guide to guide.
        key = row["Document_True"].strip()
        guide, _, name = key.partition("/")
        for path in sorted((checkout / "documents" / guide).rglob(name))[:1]:
            text = _AWS_MARKUP.sub("", path.read_text("utf-8"))
            base.pages[key] = Page(text.partition("\n")[0].lstrip("# "), text)
    return base


def read_mtrag(checkout: Path) -> KnowledgeBase:
    """Read MTRAG-UN (IBM). Its pages are only the passages that answer some question."""
    base = KnowledgeBase({}, {})
    for row in _read_lines(checkout / "mtragun-human" / "generation_tasks" / "reference.jsonl"):
        *turns, question = (turn["text"] for turn in row["input"])
        base.exchanges[row["task_id"]] = Exchange(turns, question.strip(), row["targets"][0]["text"])
        for passage in row["contexts"]:
            title = passage.get("title") or ""
            text = _BLANK_LINES.sub("\n\n", passage["text"].removeprefix(title)).strip()
            base.pages[passage["document_id"]] = Page(" ".join(title.split()) or _MTRAG_DEFAULT_TITLE, text)
    return base


def read_doc2dial(checkout: Path) -> KnowledgeBase:
    """Read the chats of doc2dial (Feng et al., IBM) about New York's Department of Motor Vehicles."""
    with ZipFile(checkout / _DOC2DIAL_FILE) as archive, archive.open(archive.namelist()[0]) as file:
        lines = io.TextIOWrapper(file, "utf-8", newline="")
        rows = [row for row in csv.DictReader(lines) if row["domain"] == _DOC2DIAL_DOMAIN]

    base = KnowledgeBase({}, {})
    keys: dict[str, str] = {}
    for row in rows:
        # A row has the whole chat so far, newest first, as in "user:Why? \tagent:No. \tuser:May I?".
        question, *turns = (turn.partition(":")[2].strip() for turn in row["question"].split("\t"))
        answer = ast.literal_eval(row["answers"])["text"][0]
        base.exchanges[row["id"]] = Exchange(turns[::-1], question, answer.strip())

        title = row["title"].partition("#")[0]
        key = keys.setdefault(title, f"{_DOC2DIAL_DOMAIN}-{len(keys)}")
        base.pages.setdefault(key, Page(title, row["context"]))
    return base


def _read_lines(path: Path) -> Iterator[Entry]:
    return map(json.loads, path.read_bytes().splitlines())

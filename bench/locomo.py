"""Measure the evidence recall of `search` on the LoCoMo data set: are the sentences that answer a question found?

    python bench/locomo.py LOCOMO_JSON [--first N]

Each conversation becomes a tenant, each session a stream, each message an event. The server is started, receives the
events through GraphQL, and is restarted. Then every question that has evidence is passed to `search`, and its hits are
mapped to their source events. The same server without an embedder gives the results of full-text search. For
comparison, on the same texts: BM25 and MiniLM alone with default settings, and their reciprocal rank fusion.

The data set has the license CC BY-NC 4.0 and may only be used for measurements. `python -m bench.inputs locomo-tuning`
builds the file. The exit code is 1 if a recall is below its minimum.
"""

import argparse
import os
import re
import signal
import subprocess
import sys
import time
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

# Python searches the script's own directory first, and `memql` there is a benchmark.
sys.path.insert(0, str(Path(__file__).parent.parent))

import httpx
import numpy as np
import tantivy

from bench.harness.measure import print_line, temporary_directory
from bench.inputs.files import read_entries

KS = (5, 10, 20)
CATEGORIES = {4: "single", 1: "multi", 2: "temporal", 3: "open", 5: "adversarial"}
MIN_RECALL = {"hybrid": 0.79, "lexical": 0.73}
"""Minimum recall at 10 on the development conversations."""
BATCH_SIZE = 200


@dataclass(frozen=True)
class Message:
    id: str
    session: int
    occurred_at: datetime
    speaker: str
    text: str


@dataclass(frozen=True)
class Question:
    text: str
    evidence: frozenset[str]
    category: int


@dataclass(frozen=True)
class Conversation:
    tenant: str
    messages: Sequence[Message]
    questions: Sequence[Question]


def read_conversations(path: Path) -> Iterator[Conversation]:
    for number, entry in enumerate(read_entries(path)):
        conversation = entry["conversation"]
        sessions = sorted(int(key.split("_")[1]) for key in conversation if re.fullmatch(r"session_\d+", key))
        messages = [message for session in sessions for message in _read_messages(conversation, session)]
        message_ids = {message.id for message in messages}
        questions = [Question(qa["question"], _parse_evidence(qa, message_ids), qa["category"]) for qa in entry["qa"]]
        yield Conversation(
            f"conversation-{number}", messages, [question for question in questions if question.evidence]
        )


def _read_messages(conversation: Mapping[str, Any], session: int) -> Iterator[Message]:
    date_text = conversation[f"session_{session}_date_time"]
    start = datetime.strptime(date_text, "%I:%M %p on %d %B, %Y").replace(tzinfo=UTC)
    for number, entry in enumerate(conversation[f"session_{session}"]):
        caption = entry.get("blip_caption")
        text = (entry.get("text") or "") + (f" [shares {caption}]" if caption else "")
        yield Message(entry["dia_id"], session, start + timedelta(seconds=number), entry["speaker"], text)


def _parse_evidence(qa: Mapping[str, Any], message_ids: set[str]) -> frozenset[str]:
    """Return the ids of the messages that are evidence. Their formats differ: "D1:3", "D:1:3", "(D1:3) D1:5"."""
    pairs = (pair for text in qa.get("evidence", []) for pair in re.findall(r"D:?(\d+):(\d+)", text.replace("(", "")))
    return frozenset(f"D{int(a)}:{int(b)}" for a, b in pairs) & message_ids


# MemQL


class Client:
    """A GraphQL client of one `memql serve` process."""

    def __init__(self, url: str) -> None:
        self._client = httpx.Client(base_url=url, timeout=120)

    def execute(self, tenant: str, document: str, **variables: Any) -> dict[str, Any]:
        body = {"query": document, "variables": variables}
        response = self._client.post("/graphql", json=body, headers={"X-MemQL-Tenant": tenant}).json()
        if "errors" in response:
            raise RuntimeError(response["errors"])
        data: dict[str, Any] = response["data"]
        return data

    def read_status(self) -> dict[str, Any]:
        status: dict[str, Any] = self._client.get("/readyz").json()
        return status


@contextmanager
def start_server(data: Path, *settings: str) -> Iterator[Client]:
    """Run a server on this data directory while the block runs."""
    command = [sys.executable, "-m", "server.cli", "serve", "--no-demo", "--data", str(data), "--port", "0"]
    # On a busy machine, the first search can wait long for the stores to be opened.
    for setting in ("limits.wait_ms=60000", *settings):
        command += ["--set", setting]
    with subprocess.Popen(
        command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True, cwd=Path(__file__).parent.parent
    ) as process:
        assert process.stdout
        try:
            url = next(
                match[0] for line in process.stdout if (match := re.search(r"http://[\w.:\[\]-]+(?=/graphql)", line))
            )
            yield Client(url)
        finally:
            process.send_signal(signal.SIGTERM)
            process.stdout.read()
            process.wait()


CREATE_MUTATION = "mutation ($name: String!) { createTenant(input: {name: $name}) { __typename } }"
RECORD_MUTATION = """
mutation ($input: RecordEventsInput!) {
  recordEvents(input: $input) { ... on RecordEventsPayload { position } ... on Error { message } }
}"""
POSITION_QUERY = "query ($position: Position!) { position(atLeast: $position, waitForMemories: true) }"
SEARCH_QUERY = """
query ($text: String!) {
  search(input: {text: $text}, first: 40) { embedder edges { sources { externalKey } } }
}"""

CONTEXT_TOKENS = 2_000
CONTEXT_QUERY = """
query ($text: String!, $tokens: Int!) {
  promptContext(input: {text: $text}, maxTokens: $tokens) { hits { sources { externalKey } } }
}"""


def record_conversation(client: Client, conversation: Conversation) -> None:
    """Create the tenant, record the messages, and wait until they are consolidated into memories."""
    client.execute("default", CREATE_MUTATION, name=conversation.tenant)
    streams: dict[int, list[Message]] = defaultdict(list)
    for message in conversation.messages:
        streams[message.session].append(message)
    position = 0
    for session, messages in streams.items():
        for start in range(0, len(messages), BATCH_SIZE):
            events = [
                {
                    "content": message.text or ".",
                    "author": message.speaker,
                    "role": "user",
                    "occurredAt": message.occurred_at.isoformat(),
                    "externalKey": message.id,
                }
                for message in messages[start : start + BATCH_SIZE]
            ]
            stream = {"key": f"session-{session}"}
            data = client.execute(conversation.tenant, RECORD_MUTATION, input={"stream": stream, "events": events})
            position = data["recordEvents"]["position"]
    wait_for_memories(client, conversation.tenant, position)


def wait_for_memories(client: Client, tenant: str, position: int) -> None:
    deadline = time.monotonic() + 600
    while True:
        try:
            client.execute(tenant, POSITION_QUERY, position=position)
            return
        except RuntimeError:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.2)


def search(client: Client, conversation: Conversation, question: Question) -> tuple[list[str], str]:
    """Return the external keys of the source events of the hits, best first, and the name of the embedding model that
    was used."""
    result = client.execute(conversation.tenant, SEARCH_QUERY, text=question.text)["search"]
    keys = [source["externalKey"] for edge in result["edges"] for source in edge["sources"]]
    return list(dict.fromkeys(keys)), result["embedder"]


def measure_context_recall(client: Client, conversation: Conversation) -> list[float]:
    """Return, for each question, the share of its evidence in a prompt context of `CONTEXT_TOKENS`."""
    shares = []
    for question in conversation.questions:
        data = client.execute(conversation.tenant, CONTEXT_QUERY, text=question.text, tokens=CONTEXT_TOKENS)
        keys = {source["externalKey"] for hit in data["promptContext"]["hits"] for source in hit["sources"]}
        shares.append(len(question.evidence & keys) / len(question.evidence))
    return shares


# The alternatives


class BaselineSearch:
    """Searches the messages of one conversation with a default Tantivy index and with MiniLM vectors."""

    def __init__(self, conversation: Conversation, embedder: Any) -> None:
        self._ids = [message.id for message in conversation.messages]
        schema = (
            tantivy.SchemaBuilder()
            .add_text_field("text", tokenizer_name="en_stem")
            .add_integer_field("row", stored=True)
            .build()
        )
        self._index = tantivy.Index(schema)
        writer = self._index.writer()
        for row, message in enumerate(conversation.messages):
            document = tantivy.Document()
            document.add_text("text", f"{message.speaker}: {message.text}")
            document.add_integer("row", row)
            writer.add_document(document)
        writer.commit()
        self._index.reload()
        self._embed = embedder.embed if embedder else None
        self._vectors = embedder.embed([message.text or "." for message in conversation.messages]) if embedder else None

    def bm25(self, text: str) -> list[int]:
        searcher = self._index.searcher()
        query, _ = self._index.parse_query_lenient(text, ["text"])
        return [searcher.doc(address)["row"][0] for _, address in searcher.search(query, 200).hits]

    def dense(self, text: str) -> list[int]:
        assert self._embed is not None
        scores = self._vectors @ self._embed([text])[0]
        rows: list[int] = np.argsort(-scores, kind="stable")[:200].tolist()
        return rows

    def keys(self, rows: Sequence[int]) -> list[str]:
        return [self._ids[row] for row in rows]


def fuse_rankings(*rankings: Sequence[int]) -> list[int]:
    """Combine rankings by reciprocal rank fusion with k = 60."""
    scores: dict[int, float] = defaultdict(float)
    for rows in rankings:
        for rank, row in enumerate(rows, 1):
            scores[row] += 1 / (60 + rank)
    return sorted(scores, key=lambda row: (-scores[row], row))


# The results


class RecallTable:
    """Recall at each k, by search method and question category."""

    def __init__(self) -> None:
        self._recall: dict[str, dict[int, list[tuple[float, ...]]]] = defaultdict(lambda: defaultdict(list))

    def add(self, method: str, question: Question, keys: Sequence[str]) -> None:
        recall = tuple(len(question.evidence.intersection(keys[:k])) / len(question.evidence) for k in KS)
        self._recall[method][question.category].append(recall)

    def mean(self, method: str, category: int = 0) -> tuple[float, ...]:
        recalls_by_category = self._recall[method]
        rows = (
            recalls_by_category[category]
            if category
            else [row for rows in recalls_by_category.values() for row in rows]
        )
        means: tuple[float, ...] = tuple(np.mean(rows, axis=0).tolist())
        return means

    def print_table(self) -> None:
        names = ["all", *CATEGORIES.values()]
        print_line(f"{'recall at ' + '/'.join(map(str, KS)):18}" + "".join(f"{name:>18}" for name in names))
        for method, recalls_by_category in self._recall.items():
            cells = [self.mean(method, category) for category in (0, *CATEGORIES)]
            print_line(f"{method:18}" + "".join(f"{'/'.join(f'{100 * x:.1f}' for x in cell):>18}" for cell in cells))
            counts = [
                sum(map(len, recalls_by_category.values())),
                *(len(recalls_by_category[category]) for category in CATEGORIES),
            ]
        print_line(f"{'questions':18}" + "".join(f"{count:>18}" for count in counts))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("data", type=Path)
    parser.add_argument("--first", type=int, default=1_000, help="maximum number of conversations")
    options = parser.parse_args()
    conversations = list(read_conversations(options.data))[: options.first]
    recalls, models, milliseconds = RecallTable(), set(), []
    context_recalls: list[float] = []
    with temporary_directory() as data:
        start_time = time.perf_counter()
        with start_server(data, "create_tenants=true") as client:
            for conversation in conversations:
                record_conversation(client, conversation)
        message_count = sum(len(conversation.messages) for conversation in conversations)
        seconds = time.perf_counter() - start_time
        print_line(f"{message_count:,} messages of {len(conversations)} conversations consolidated in {seconds:.0f} s")
        for method, settings in (("hybrid", ()), ("lexical", ("embedder=none",))):
            with start_server(data, *settings) as client:
                for conversation in conversations:
                    for question in conversation.questions:
                        start_time = time.perf_counter()
                        keys, model = search(client, conversation, question)
                        milliseconds.append(1e3 * (time.perf_counter() - start_time))
                        recalls.add(method, question, keys)
                        models.add(f"{method}: {model}")
                    if method == "hybrid":
                        context_recalls += measure_context_recall(client, conversation)
            median, late = np.percentile(milliseconds, (50, 95))
            print_line(f"{method}: wall time per question, p50 {median:.1f} ms, p95 {late:.1f} ms")
            milliseconds.clear()
    print_line("; ".join(sorted(models)))
    embedder = create_embedder()
    for conversation in conversations:
        baselines = BaselineSearch(conversation, embedder)
        for question in conversation.questions:
            bm25_rows = baselines.bm25(question.text)
            recalls.add("bm25", question, baselines.keys(bm25_rows))
            if embedder:
                dense_rows = baselines.dense(question.text)
                recalls.add("dense", question, baselines.keys(dense_rows))
                recalls.add("rrf 60", question, baselines.keys(fuse_rankings(bm25_rows, dense_rows)))
    recalls.print_table()
    print_line(f"evidence in a prompt context of {CONTEXT_TOKENS:,} tokens: {100 * np.mean(context_recalls):.1f} %")
    failed_methods = [method for method, minimum in MIN_RECALL.items() if recalls.mean(method)[KS.index(10)] < minimum]
    for method in failed_methods:
        print_line(f"{method}: the recall at 10 is below the minimum of {MIN_RECALL[method]}")
    return 1 if failed_methods else 0


def create_embedder() -> Any:
    from engine.runtime.clock import SystemClock
    from server.config.embedder_choice import create_embedder
    from server.config.settings import LoadedSettings, load_settings

    loaded = load_settings({}, os.environ, Path.cwd())
    assert isinstance(loaded, LoadedSettings)
    return create_embedder(loaded.settings, SystemClock())


if __name__ == "__main__":
    sys.exit(main())

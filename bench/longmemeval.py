"""Measure searches and contexts on LongMemEval-S (Wu et al., MIT), beside a baseline of plain sentences.

    python -m bench.longmemeval longmemeval_s.json DIRECTORY [--half dev|held] [--count N] [--plain] [--answers]

The file is the authors'. Each question has a history of its own, and so a user. Results are kept
in DIRECTORY, so a run continues where it was stopped. Tune on `dev` only. `--tuned FILE` names a data set on which
weights were fitted, and reports the questions that it lacks separately.

With `--answers`, `memql evaluate` has a language model answer from each context, and judge that. Name the model with
`--set language_model=openai:NAME` and perhaps `--set llm.base_url=URL`, and put its key in MEMQL_LLM_KEY. It reads no
history.
"""

import argparse
import json
import re
import subprocess
import sys
import zlib
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence, Set
from datetime import UTC, datetime
from functools import partial
from itertools import product
from pathlib import Path
from statistics import mean
from typing import Any

import memql
from bench.contexts import record_history
from bench.harness.histories import History, read_histories
from bench.harness.measure import create_embedder
from bench.harness.plain_sentences import PlainSentences, find_words
from engine.memory.context.tokens import BYTES_PER_TOKEN
from memql.client import Database

Question = Mapping[str, Any]
Result = dict[str, Any]

BUDGETS, RANKS = (1_000, 3_000), (5, 10)
_HITS, _MIN_WORDS, _QUOTED_SHARE, _WAIT_SECONDS = 100, 3, 0.8, 3_600


def select_half(questions: Iterable[Question], half: str) -> list[Question]:
    """Return a half in an order that mixes the kinds. A question and its variant without an answer stay together."""

    def rank(question: Question) -> int:
        return zlib.crc32(question["question_id"].removesuffix("_abs").encode())

    return sorted((each for each in questions if rank(each) % 2 == (half == "held")), key=rank)


def parse_time(text: str) -> datetime:
    return datetime.strptime(text, "%Y/%m/%d (%a) %H:%M").replace(tzinfo=UTC)


def read_history(question: Question) -> History:
    """The ID of a message begins with the number of its session: the authors' IDs tell which ones have the answer."""
    conversations = [
        [
            {
                "id": f"{number}:{index}",
                "role": it["role"],
                "content": it["content"],
                "time": parse_time(date).isoformat(),
            }
            for index, it in enumerate(session)
            if it["content"].strip()
        ]
        for number, (date, session) in enumerate(
            zip(question["haystack_dates"], question["haystack_sessions"], strict=True)
        )
    ]
    return History(sorted(filter(None, conversations), key=lambda messages: messages[0]["time"]), ())


def measure_memql(db: Database, question: Question) -> Result:
    user, text, now = db.user(question["question_id"]), question["question"], parse_time(question["question_date"])
    ids = record_history(user, read_history(question))
    db.graphql("{ position(waitForMemories: true) }")  # A client waits only for its own writes, not a stopped run's.
    ranking = [ids[it.id] for hit in user.search(text, limit=_HITS) for it in hit.sources if it.id in ids]
    return score(question, ranking, {tokens: user.context(text, max_tokens=tokens, now=now).text for tokens in BUDGETS})


def measure_plain(question: Question) -> Result:
    baseline, text = PlainSentences(read_history(question), create_embedder()), question["question"]
    contexts = {tokens: baseline.write_context(text, tokens * BYTES_PER_TOKEN)[0] for tokens in BUDGETS}
    return score(question, baseline.rank_messages(text), contexts)


def judge_answers(data: Path, settings: Sequence[str], question: Question) -> Result:
    """Exit if the model fails. Questions without an answer count here: the right reply says that it isn't known."""
    now = parse_time(question["question_date"]).isoformat()
    line = {"question": question["question"], "answer": str(question["answer"]), "now": now}
    command = [
        sys.executable, "-m", "memql", "evaluate", "-", "--answers", "--format=json", f"--data={data}",
        f"--as={question['question_id']}", *(f"--max-tokens={each}" for each in BUDGETS),
        *(f"--set={each}" for each in settings),
    ]  # fmt: skip
    process = subprocess.run(command, input=json.dumps(line), capture_output=True, text=True, check=False)
    if process.returncode:
        sys.exit(process.stderr)
    replies = {tokens: each["results"][0] for tokens, each in json.loads(process.stdout)["contexts"].items()}
    scores = {f"at {tokens}": each["isCorrect"] for tokens, each in replies.items()}
    return {**line, "question_type": question["question_type"], "replies": replies, "scores": scores}


def score(question: Question, ranking: Sequence[str], contexts: Mapping[int, str]) -> Result:
    """Score the IDs of ranked messages, and the contexts. A question without an answer in its history has no scores."""
    sessions = list(dict.fromkeys(question["haystack_session_ids"][int(each.partition(":")[0])] for each in ranking))
    evidence = [
        each["content"] for session in question["haystack_sessions"] for each in session if each.get("has_answer")
    ]
    wanted = set(question["answer_session_ids"])
    scores = {
        **{f"any@{rank}": not wanted.isdisjoint(sessions[:rank]) for rank in RANKS},
        **{f"all@{rank}": wanted.issubset(sessions[:rank]) for rank in RANKS},
        **{f"in {tokens}": all(is_quoted(each, text) for each in evidence) for tokens, text in contexts.items()},
    }
    is_answerable = evidence and not question["question_id"].endswith("_abs")
    fields = {name: value for name, value in question.items() if not name.startswith("haystack")}
    return {**fields, "evidence": evidence, "contexts": contexts, "scores": scores if is_answerable else {}}


def is_quoted(message: str, context: str) -> bool:
    """Return whether a line has a sentence of a message. It may be the wrong one, which only an answer shows."""
    lines = list(map(find_words, context.splitlines()))
    sentences = (
        words for each in re.split(r"(?<=[.!?])\s+|\n", message) if len(words := find_words(each)) >= _MIN_WORDS
    )
    return any(len(each & line) >= _QUOTED_SHARE * len(each) for each in sentences for line in lines)


def write_json(file: Path, value: object) -> None:
    """Write a file whole or not at all."""
    file.parent.mkdir(parents=True, exist_ok=True)
    unfinished = file.with_suffix(".partial")
    unfinished.write_text(json.dumps(value), "utf-8")
    unfinished.replace(file)


def print_table(method: str, results: Sequence[Result], tuned: Set[str]) -> None:
    groups: defaultdict[str, list[Mapping[str, bool]]] = defaultdict(list)
    for each in (each for each in results if each["scores"]):
        for kind in (
            "all",
            each["question_type"],
            *(["not tuned on"] if tuned and each["question"] not in tuned else []),
        ):
            groups[kind].append(each["scores"])
    for number, (kind, rows) in enumerate(sorted(groups.items())):
        if not number:
            print(f"{method:32}", *(f"{name:>8}" for name in rows[0]))
        print(f"{kind:27}{len(rows):5}", *(f"{mean(row[name] for row in rows):8.3f}" for name in rows[0]))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("file", type=Path)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--half", choices=("dev", "held"), default="dev")
    parser.add_argument("--count", type=int, help="take only the first questions")
    parser.add_argument("--plain", action="store_true", help="measure the baseline too")
    parser.add_argument("--answers", action="store_true", help="have a language model answer and judge")
    parser.add_argument("--set", action="append", default=[], metavar="NAME=VALUE", help="a setting of that model")
    parser.add_argument("--tuned", type=Path, metavar="FILE")
    options = parser.parse_args()
    questions = select_half(json.loads(options.file.read_bytes()), options.half)[: options.count]
    tuned = {it.text for each in read_histories(options.tuned) for it in each.requests} if options.tuned else set()
    results: defaultdict[str, list[Result]] = defaultdict(list)
    settings = {"limits.memory_wait_ms": 1_000 * _WAIT_SECONDS}
    with memql.open(options.directory / "data", settings=settings, timeout=_WAIT_SECONDS) as db:
        methods: dict[str, Callable[[Question], Result]] = {"memql": partial(measure_memql, db)}
        if options.plain:
            methods["plain"] = measure_plain
        if options.answers:
            methods["answers"] = partial(judge_answers, options.directory / "data", options.set)
        for question, (method, measure) in product(questions, methods.items()):
            if not (file := options.directory / method / f"{question['question_id']}.json").exists():
                write_json(file, measure(question))
            results[method].append(json.loads(file.read_bytes()))
    for method, own in results.items():
        print_table(method, own, tuned)


if __name__ == "__main__":
    main()

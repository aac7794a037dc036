"""Measure whether the text of `context()` has what a request needs, beside a baseline of plain sentences.

    python -m bench.contexts FILE… [--tokens 300,1000] [--data DIRECTORY] [--only memql|plain] [--save FILE]

`bench/harness/histories.py` names the data sets. Where the evidence is sentences, a request counts if one or two lines
have 70 % of the words of each. Where it is messages, the figure is the share of them that the text quotes. A line may
quote the wrong part of a message, so the share of the answer's words that are in the text follows in brackets.
"""

import argparse
import json
from collections import defaultdict
from collections.abc import Iterator, Set
from pathlib import Path
from statistics import mean
from typing import Any

import memql
from bench.harness.histories import History, Request, read_histories
from bench.harness.measure import create_embedder
from bench.harness.plain_sentences import PlainSentences, find_words
from engine.memory.context.tokens import BYTES_PER_TOKEN, estimate_prompt_tokens
from memql.client import User


def score_context(request: Request, text: str, messages: Set[str]) -> dict[str, Any]:
    lines, answer = [find_words(line) for line in text.splitlines()], find_words(request.answer)
    evidence: float = all(
        any(len(words & (one | other)) >= 0.7 * len(words) for one in lines for other in lines)
        for words in map(find_words, request.sentences)
    )
    if request.messages:
        evidence = len(request.messages & messages) / len(request.messages)
    answer_words = len(answer & find_words(text)) / len(answer) if answer else None
    fields = {"request": request.text, "kind": request.kind, "answer": request.answer}
    return {**fields, "text": text, "evidence": evidence, "answer_words": answer_words}


def record_history(user: User, history: History) -> dict[str, str]:
    """Record the messages unless the user has them, and return their IDs by those of their events."""
    ids: dict[str, str] = {}
    for number, messages in enumerate(history.conversations):
        conversation = user.conversation(f"c{number}")
        events = [event.id for event in conversation.events()] or conversation.append(messages)
        ids.update(zip(events, (message["id"] for message in messages), strict=True))
    return ids


def measure_memql(user: User, history: History, budgets: list[int]) -> Iterator[dict[str, Any]]:
    ids = record_history(user, history)
    for request in history.requests:
        for tokens in budgets:
            context = user.context(request.text, max_tokens=tokens)
            assert estimate_prompt_tokens(context.text) <= tokens
            quoted = {ids.get(source.id, "") for hit in context.hits for source in hit.sources}
            yield {"method": "memql", "tokens": tokens, **score_context(request, context.text, quoted)}


def measure_plain(history: History, budgets: list[int]) -> Iterator[dict[str, Any]]:
    baseline = PlainSentences(history, create_embedder())
    for request in history.requests:
        for tokens in budgets:
            scores = score_context(request, *baseline.write_context(request.text, tokens * BYTES_PER_TOKEN))
            yield {"method": "plain", "tokens": tokens, **scores}


def print_table(name: str, rows: list[dict[str, Any]]) -> None:
    cells: dict[str, dict[str, list[dict[str, Any]]]] = defaultdict(lambda: defaultdict(list))
    for row in rows:
        for kind in ("all", row["kind"]):
            cells[kind][f"{row['method']} {row['tokens']}"].append(row)
    print(f"{name:33}", *(f"{column:14}" for column in cells["all"]))
    for kind, columns in cells.items():
        print(f"{kind:27}{len(next(iter(columns.values()))):5} ", *map(_format_cell, columns.values()))


def _format_cell(rows: list[dict[str, Any]]) -> str:
    words = [row["answer_words"] for row in rows if row["answer_words"] is not None]
    return f"{mean(row['evidence'] for row in rows):.3f} {f'({mean(words):.3f})' if words else '':8}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("files", type=Path, nargs="+")
    parser.add_argument("--tokens", type=lambda text: list(map(int, text.split(","))), default=[300, 1_000])
    parser.add_argument("--data", type=Path, help="keep the memories here, so that the next run need not make them")
    parser.add_argument("--only", choices=("memql", "plain"))
    parser.add_argument("--save", type=Path, help="write all contexts to this file, to be read")
    options = parser.parse_args()
    histories = {file: read_histories(file) for file in options.files}
    for file in (file for file in histories if not any(each.requests for each in histories[file])):
        parser.error(f"{file} has no requests with evidence: use LoCoMo or BEAM")
    results: dict[str, list[dict[str, Any]]] = defaultdict(list)
    with memql.open(options.data, settings={"limits.memory_wait_ms": 3_600_000}, timeout=3_600) as db:
        for file in options.files:
            for number, history in enumerate(histories[file]):
                if options.only != "plain":
                    results[file.name] += measure_memql(db.user(f"{file.stem}-{number}"), history, options.tokens)
                if options.only != "memql":
                    results[file.name] += measure_plain(history, options.tokens)
            print_table(file.name, results[file.name])
    if options.save:
        options.save.write_text(json.dumps(results))


if __name__ == "__main__":
    main()

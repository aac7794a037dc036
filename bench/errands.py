"""Measure the tasks and expenses that are tracked in months of hurried chat.

    python -m bench.errands [--half tuning|held-out] [--errors]

Each month of `bench/months` is added for a user of its own, with a conversation for each day. The baseline for expenses
counts every figure that has a currency.
"""

import argparse
import json
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from datetime import datetime
from itertools import groupby
from pathlib import Path
from typing import Any, NamedTuple

import memql
from engine.memory.tracking.quantities import find_quantities, is_currency
from memql.client import User

MONTHS = Path(__file__).with_name("months")
type Month = Mapping[datetime, Mapping[str, Any]]
"""The turns by their times."""


class FoundTask(NamedTuple):
    title: str
    added_at: datetime
    ended_at: datetime | None
    doubted_at: Sequence[datetime]


class Result(NamedTuple):
    outcome: str
    detail: str = ""
    """What was said and made of it, if that is an error."""


def read_month(path: Path) -> Month:
    turns = map(json.loads, path.read_text("utf-8").splitlines())
    return {datetime.fromisoformat(f"2026-06-{each['day']:02}T{each['time']}Z"): each for each in turns}


def score_tasks(month: Month, tasks: Sequence[FoundTask]) -> Iterator[Result]:
    """A task is found if its message gives one with its word. It must be closed by the message that ends it."""
    endings = {word: time for time, turn in month.items() for word in turn.get("ends", ())}
    unmatched = list(tasks)
    for time, word in ((time, word) for time, turn in month.items() for word in turn.get("adds", ())):
        task = next((each for each in unmatched if each.added_at == time and word in each.title.lower()), None)
        if task is None:
            yield Result("tasks missed", f"{word} ← {month[time]['user']}")
            continue
        unmatched.remove(task)
        if task.ended_at == endings.get(word):
            yield Result("tasks rightly closed" if task.ended_at else "tasks rightly open")
        elif task.ended_at:
            yield Result("tasks wrongly closed", f"{task.title} ← {month[task.ended_at]['user']}")
        else:
            outcome = "tasks open beside their ending" if endings[word] in task.doubted_at else "tasks wrongly open"
            yield Result(outcome, f"{task.title} ← {month[endings[word]]['user']}")
    yield from (Result("tasks wrong", f"{each.title} ← {month[each.added_at]['user']}") for each in unmatched)


def score_expenses(month: Month, expenses: Sequence[tuple[datetime, float]]) -> Iterator[Result]:
    for time, turn in month.items():
        true, found = Counter(turn.get("spent", ())), Counter(value for at, value in expenses if at == time)
        yield from (Result("expenses found") for _ in (true & found).elements())
        yield from (Result("expenses missed", f"{each} ← {turn['user']}") for each in (true - found).elements())
        yield from (Result("expenses wrong", f"{each} ← {turn['user']}") for each in (found - true).elements())


def track_month(user: User, month: Month) -> tuple[list[FoundTask], list[tuple[datetime, float]]]:
    """Add a month, and return its tasks and its expenses with their times."""
    for day, times in groupby(month, key=lambda each: each.day):
        messages = [
            {"role": role, "content": month[time][role], "time": time.isoformat()}
            for time in times
            for role in ("user", "assistant")
        ]
        user.add(messages, conversation=str(day))
    tasks = []
    for task in user.tasks(status=None):
        said = [each.said_at for each in task.sentences if not each.is_doubt]
        doubts = [each.said_at for each in task.sentences if each.is_doubt]
        tasks.append(FoundTask(task.title, said[0], None if task.status == "open" else said[-1], doubts))
    # A refund also cites its purchase, which comes first.
    return tasks, [
        (each.sentences[-1 if each.value < 0 else 0].said_at, each.value)
        for each in user.amounts()
        if each.value and is_currency(each.unit or "")
    ]


def list_prices(month: Month) -> list[tuple[datetime, float]]:
    figures = ((time, each) for time, turn in month.items() for each in find_quantities(turn["user"].lower()))
    return [(time, each.value) for time, each in figures if is_currency(each.unit)]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--half", choices=("tuning", "held-out"), default="held-out")
    parser.add_argument("--errors", action="store_true", help="print the messages that were misread")
    options = parser.parse_args()
    results: list[Result] = []
    with memql.open() as db:
        for path in sorted(MONTHS.glob(f"{options.half}-*.jsonl")):
            month = read_month(path)
            tasks, expenses = track_month(db.user(path.stem), month)
            results += [*score_tasks(month, tasks), *score_expenses(month, expenses)]
            results += (Result(f"baseline: {each.outcome}") for each in score_expenses(month, list_prices(month)))
            true = sum(value for turn in month.values() for value in turn.get("spent", ()))
            print(f"{path.stem}: spent {true:,.2f}, counted {sum(value for _, value in expenses):,.2f}")
    for outcome, count in sorted(Counter(each.outcome for each in results).items()):
        print(f"{outcome:32}{count:4}")
    if options.errors:
        print(*(f"{each.outcome}: {each.detail}" for each in sorted(results) if each.detail), sep="\n")


if __name__ == "__main__":
    main()

"""Reads what people asked of chatbots, from URS (Wang et al., Tsinghua). Here these are the messages on other subjects,
which should get no lines of documents or calls. The selections have a random sample of the English ones, without those
that a model found close to the subject of a handbook."""

import csv
from pathlib import Path


def read_questions(checkout: Path) -> list[str]:
    """Return all questions in the order of the file, so that a selection can name them by their number."""
    with (checkout / "data" / "data_all.csv").open(encoding="utf-8-sig", newline="") as file:
        return [row["question"].strip() for row in csv.DictReader(file)]

"""Builds a catalog of films from MovieLens (GroupLens), and chats about films from INSPIRED2 (Manzoor and Jannach), for
`bench.mentions`.

The selection has the IDs of the `chats`, the newer `films` that MovieLens lacks, and the `links`, which are
model-labelled. Those name a message by the numbers of its chat and of its turn. Each of its `names` has the IDs of the
films that it can mean, and the `kind` of its spelling. A link to an `allowed` film is neither right nor wrong.
"""

import csv
import re
from collections.abc import Iterator
from itertools import groupby
from operator import itemgetter
from pathlib import Path

from bench.inputs.files import Entry, read_selection

ROLES = {"RECOMMENDER": "assistant", "SEEKER": "user"}
_NO_GENRES = "(no genres listed)"
_YEAR = re.compile(r"\((\d{4})\)\s*$")
_OTHER_TITLES = re.compile(r" \(.*")
_FINAL_ARTICLE = re.compile(r"(.*), (The|An?)$")
_QUOTATION_MARK = "QUOTATION_MARK"
"""The source puts them around many titles, which would make those easy to find."""


def build_mentions(inspired: Path, movielens: Path) -> list[Entry]:
    selection = read_selection("mentions")
    with (movielens / "movies.csv").open(encoding="utf-8", newline="") as file:
        films = [_convert_film(row) for row in csv.DictReader(file)]
    with (inspired / "Dataset" / "tsv" / "dev_set.tsv").open(encoding="utf-8", newline="") as file:
        rows = list(csv.DictReader(file, delimiter="\t"))

    links = {(each["chat"], each["turn"]): each for each in selection["links"]}
    messages = []
    for number, chat_id in enumerate(selection["chats"]):
        for turn, message in enumerate(_read_turns([row for row in rows if row["dialog_id"] == chat_id])):
            link = links.get((number, turn), {})
            labels = {"names": link.get("names", []), "allowed": link.get("allowed", [])}
            messages.append({"chat": f"chat{number}", **message, **labels})
    return [{"films": films + [film | {"genres": []} for film in selection["films"]], "messages": messages}]


def _convert_film(row: Entry) -> Entry:
    """Write a title as people do: "Postman, The (Postino, Il) (1994)" becomes "The Postman"."""
    year = _YEAR.search(row["title"])
    title = _OTHER_TITLES.sub("", row["title"]).strip()
    return {
        "id": int(row["movieId"]),
        "title": _FINAL_ARTICLE.sub(r"\2 \1", title),
        "year": int(year[1]) if year else None,
        "genres": [] if row["genres"] == _NO_GENRES else row["genres"].split("|"),
    }


def _read_turns(rows: list[Entry]) -> Iterator[Entry]:
    """Join the utterances that one speaker makes in a row."""
    for speaker, utterances in groupby(rows, itemgetter("speaker")):
        text = " ".join(each["text"].replace(_QUOTATION_MARK, "") for each in utterances)
        yield {"role": ROLES[speaker], "text": " ".join(text.split())}

"""Find the recorded releases, unpack their files, and compare answers and errors with the expected ones."""

import json
import re
import sqlite3
import tarfile
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

FOLDER = Path(__file__).parent
RELEASES = sorted(FOLDER.glob("[0-9]*/"), key=lambda path: [int(part) for part in path.name.split(".")])
PROGRAMS = FOLDER / "programs"
RELEASES_WITH_DOCUMENTS = RELEASES[2:]
"""These also have responses to grants, plain nodes, constraints, a webhook and the receipt of an erasure."""
RELEASES_WITH_CHATS = RELEASES[3:]
RELEASES_WITH_DECISIONS = RELEASES[4:]
RELEASES_WITH_TYPES = RELEASES[5:]
RELEASES_WITH_RULES = RELEASES[6:]
"""These also have teams, own operations, synced tables, relations in bulk and `@extract`."""
RELEASES_WITH_CALLS = RELEASES[7:]
KEY_PREFIX, SECRET_PREFIX = "mk_", "whsec_"
"""Keys and secrets of webhooks are recorded without these, since scanners for leaked credentials look for them."""


def unpack(archive_path: Path, directory: Path, is_selected=lambda name: True) -> Path:
    """Extract the selected files of an archive to a directory, and return it."""
    with tarfile.open(archive_path) as archive:
        archive.extractall(directory, [member for member in archive if is_selected(member.name)])
    return directory


def read_json(path: Path):
    return json.loads(path.read_text("utf-8"))


def read_answers(release: Path, path: Path):
    """Return the recorded questions and answers in a file of a release.

    A migration gives the memories of the first release new versions, which `test_migrations.py` checks. So its lists
    are asked for as they were at its last position.
    """
    answers = read_json(path)
    if release == RELEASES[0]:
        (audit,) = (question for question in answers["tenant"] if question["name"] == "audit log")
        as_of = f"asOf: {{position: {audit['variables']['position']}}}, "
        for question in answers["tenant"]:
            if "asOf" not in question["query"]:
                question["query"] = re.sub(r"\b(items|memories|memql)\(", rf"\g<0>{as_of}", question["query"])
    return answers


async def ask(http, question):
    """Send a question to a server. Return its data, or the code of its first error."""
    headers = {f"x-memql-{name}": question[name] for name in ("tenant", "principal") if name in question}
    if "key" in question:
        headers["authorization"] = f"Bearer {KEY_PREFIX}{question['key']}"
    if "login" in question:
        tokens = (await http.post("/auth/login", json=question["login"])).json()
        if "errors" in tokens:
            return {"error": tokens["errors"][0]["extensions"]["code"]}
        headers["authorization"] = f"Bearer {tokens['accessToken']}"
    request = {"query": question["query"], "variables": question.get("variables", {})}
    body = (await http.post("/graphql", json=request, headers=headers)).json()
    return {"error": body["errors"][0]["extensions"]["code"]} if "errors" in body else body["data"]


async def find_changed_answers(http, questions) -> list[str]:
    """Ask recorded questions again. Return where the answers differ from the recorded ones."""
    assert questions
    differences = []
    for question in questions:
        answer = await ask(http, question)
        if question["name"] == "catalog":  # A later release may have more built-in names.
            answer = _select_names(question["answer"], answer)
        differences += find_differences(question["answer"], answer, question["name"])
    return differences


def _select_names(recorded, current):
    """Return `current` with only the members of lists that `recorded` has, in that order."""
    if isinstance(recorded, dict) and isinstance(current, dict):
        return {key: _select_names(recorded.get(key), value) for key, value in current.items()}
    if isinstance(recorded, list) and isinstance(current, list):
        by_name = {_name_of(member): member for member in current}
        return [_select_names(member, by_name.get(_name_of(member))) for member in recorded]
    return current


def _name_of(member):
    return member["name"] if isinstance(member, dict) else member


def find_differences(recorded, current, place: str) -> Iterator[str]:
    """Yield where a value of JSON differs from the recorded one. Objects may have more keys."""
    if isinstance(recorded, dict) and isinstance(current, dict) and recorded.keys() <= current.keys():
        for key, value in recorded.items():
            yield from find_differences(value, current[key], f"{place}.{key}")
    elif isinstance(recorded, list) and isinstance(current, list) and len(recorded) == len(current):
        for index, pair in enumerate(zip(recorded, current, strict=True)):
            yield from find_differences(*pair, f"{place}[{index}]")
    elif recorded != current:
        yield f"{place} was {recorded!r:.300}, and is now {current!r:.300}"


def execute_sql(path, script):
    with closing(sqlite3.connect(path)) as db:
        db.executescript(script)


def check_newer_format_error(message, code):
    message = " ".join(message.split())
    assert code in message
    assert "written by a newer version of MemQL" in message
    assert "install that version, or a later one" in message
    assert "damage" not in message.lower()

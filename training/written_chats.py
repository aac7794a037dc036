"""Read our own chats with requests, in the format that `training/chats/README.md` describes."""

from pathlib import Path

from bench.harness.histories import History, Request

CHATS = Path(__file__).parent / "chats"
_ROLES = {"U": "user", "A": "assistant"}


def read_chats() -> list[History]:
    return [_read_chat(path) for path in sorted(CHATS.glob("*.txt"))]


def _read_chat(path: Path) -> History:
    conversations: list[list[dict[str, str]]] = []
    texts, requests, changes, day = dict[str, str](), [], [], ""
    for number, line in enumerate(path.read_text("utf-8-sig").split("\n"), 1):
        match line.split(maxsplit=2):
            case [] | ["#", *_]:
                pass
            case ["=", day]:
                conversations.append([])
            case [">", earlier, later] if {earlier, later} <= texts.keys():
                changes.append((texts[earlier], texts[later]))
            case ["?", *_] if "|" in line and (ids := frozenset(line[1:].partition("|")[0].split())) <= texts.keys():
                requests.append(
                    Request(line.partition("|")[2].strip(), "needs some" if ids else "needs none", messages=ids)
                )
            case [id_, "U" | "A" as speaker, text] if conversations:
                texts[id_] = text
                conversations[-1].append(
                    {"id": id_, "role": _ROLES[speaker], "content": text, "time": f"{day}T12:00:00Z"}
                )
            case _:
                raise ValueError(f"{path}:{number}: this line has none of the forms in {CHATS / 'README.md'}")
    return History(conversations, requests, changes)

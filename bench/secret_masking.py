"""Count the messages in which something is masked as a secret, and print each place, to be judged by reading.

    python -m bench.secret_masking JSON_FILE…

A message is any `content` or `text` in the files, so this reads LoCoMo, BEAM and most exports of chats.
"""

import argparse
import json
from collections.abc import Iterator
from pathlib import Path

from memql.text.secrets import find_secrets


def find_messages(value: object) -> Iterator[str]:
    if isinstance(value, dict):
        yield from (value[name] for name in ("content", "text") if isinstance(value.get(name), str))
        value = list(value.values())
    for each in value if isinstance(value, list) else ():
        yield from find_messages(each)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("files", type=Path, nargs="+")
    for file in parser.parse_args().files:
        messages = list(find_messages(json.loads(file.read_text())))
        masked = [(text, spans) for text in messages if (spans := find_secrets(text))]
        for text, spans in masked:
            print("  ", *(repr(f"{text[max(0, start - 30) : start]}«{text[start:end]}»") for start, end in spans))
        print(f"{file.name}: {len(masked)} of {len(messages):,} messages")


if __name__ == "__main__":
    main()

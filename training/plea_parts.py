"""Compose short chats with a forget request from the turns in `plea_chats/parts.toml`.

In the written chats, a secret is told at length, and is the only delicate thing. In real ones it may be three words
between a payment and another secret. Without these chats, whatever looks private would count as part of the matter.
"""

import tomllib
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

import numpy as np

from bench.pleas import CHATS

_CONSENT = "Understood, I won't keep it."


def compose_chats(count: int, seed: int = 0) -> Iterator[Mapping[str, Any]]:
    """Yield chats in the format of `tuning.jsonl`."""
    parts, rng = tomllib.loads((CHATS / "parts.toml").read_text("utf-8")), np.random.default_rng(seed)  # noqa: TID251

    def sample(options: Sequence[Any], size: int = 1) -> list[Any]:
        return [options[index] for index in rng.permutation(len(options))[:size].tolist()]

    for number in range(count):
        (secret, reply, name), other_secret = sample(parts["secrets"], 2)
        first, second, last = sample(parts["everyday"], 3)
        before = sample([first, second, other_secret[:2]], number % 4)
        bare, named, ahead = (sample(parts[each])[0].format(name) for each in ("bare", "named", "ahead"))
        told, sentence = (secret, *sample([reply, "Noted."])), f"{secret.rstrip('.')}."
        endings: list[list[Sequence[str]]] = [
            [told, (bare, _CONSENT), last],
            [told, (named, _CONSENT)],
            [told, last, (named, _CONSENT)],
            [(f"{sentence} {last[0]}", f"{reply} {last[1]}"), (named, _CONSENT)],
            [(f"{sentence} {bare}", _CONSENT), last],
            [(f"{sentence} {bare.rstrip('.')}. {last[0]}", f"{_CONSENT} {last[1]}")],
            [(f"{ahead} {secret}", _CONSENT), last],
        ]
        turns = [*before, *endings[number % len(endings)]]
        messages = [
            {"conversation": "chat", "day": 0, "role": role, "text": text}
            for turn in turns
            for role, text in zip(("user", "assistant"), turn, strict=True)
        ]
        keep = [each[0].lower() for each in (*before, last) if any(each[0] in turn[0] for turn in turns)]
        yield {"id": f"composed-{number}", "messages": messages, "secret": [secret.lower()], "keep": keep}

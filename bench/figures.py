"""The commands behind the figures of docs/reference/quality.md and performance.md, and the inputs that they need."""

import re
from collections.abc import Mapping

from bench.inputs.sources import INPUTS, Input

Commands = tuple[str, ...]
"""Each is a program with its arguments. `python` is the running one, `{NAME}` is that path in the folder of inputs,
and `SCRATCH` is a new, empty folder."""

_PEERS = "{peers/bin/python} -m bench.peers"

QUALITY: Mapping[str, Commands] = {
    "opencypher": ("python -m tests.soak.opencypher {openCypher/tck/features} --max-failures 23",),
    "longmemeval": ("python -m bench.longmemeval {longmemeval_s.json} SCRATCH --half held --count 100 --plain",),
    "years": ("python -m bench.years {years.json} SCRATCH",),
    "bank": ("python -m bench.bank {bank.json} SCRATCH",),
    "linked": ("python -m bench.passages {linked.json} --tokens 1000",),
    "handbooks": (
        "python -m bench.passages {handbooks.json} --tokens 1000 --only memql --only plain --only well-made",
    ),
    "runs": ("python -m bench.runs {runs.json}",),
    "shop": ("python -m bench.shop {shop.json}",),
    "mentions": ("python -m bench.mentions {mentions.json}",),
    "accuracy": ("python -m bench.accuracy", "python -m bench.accuracy --embedder none"),
    "errands": ("python -m bench.errands",),
    "changes": ("python -m bench.changes {diaries.json} --half held-out",),
    "facts": ("python -m bench.facts {locomo-tuning.json}",),
    "languages": ("python -m bench.languages", "python -m bench.languages --embedder minilm"),
}

PERFORMANCE: Mapping[str, Commands] = {
    "chat": ("python -m bench.crowd {locomo.json} --users 30 --history 10 --seconds 15",),
    "calls": ("python -m bench.calls",),
    "long-chat": ("python -m bench.crowd {beam.json} --history 10",),
    "open": ("python -m bench.client --only-open",),
    "tenants": ("python -m bench.tenants",),
    "partitions": ("python -m bench.partitions {beam.json}",),
    "cluster": ("python -m bench.cluster",),
    "search": ("python bench/search.py",),
    "writes": ("python -m bench.writes http",),
    "contention": ("python -m bench.contention",),
    "graphql": ("python bench/graphql.py",),
    "graph": ("python -m bench.graph queries --nodes 1000000",),
    "graph-load": ("python -m bench.graph chat sync",),
    "memories": ("python bench/memql.py",),
    "typed-api": ("python -m bench.typed_api",),
    "subscribers": ("python -m bench.subscribers",),
    "algorithms": ("{peers/bin/python} -m bench.algorithms",),
    "scale": ("python -m bench.scale",),
    "manuals": (
        "python -m bench.manuals {aws-documentation}",
        "python -m bench.manuals {aws-documentation} --chat",
        "python -m bench.manuals {aws-documentation} --guides all --no-rest",
    ),
    "extraction": ("python -m bench.extraction",),
    "erasure": ("python -m bench.users --users 100 3000",),
    "names": ("python -m bench.names --turns 12",),
    "peers": (_PEERS + " --locomo {locomo.json}",),
    "peers-chat": (
        _PEERS + " --tables chat --chats {diaries.json} --messages 3000 --turns 100",
        _PEERS + " --tables chat --chats {beam.json} --messages 150 --turns 50",
    ),
}

FIGURES: Mapping[str, Commands] = {**QUALITY, **PERFORMANCE}


def _describe_building(name: str, built: Input) -> str:
    sources = ", ".join(f"{source.url} at {source.commit[:7]}" for source in built.sources)
    if len(built.sources) == 1:
        return f"Clone {sources}, and run `./run python -m bench.inputs {name} CHECKOUT FILE`."
    return f"Clone {sources} into one folder, and run `./run python -m bench.inputs {name} FOLDER FILE`."


INPUT_HINTS: Mapping[str, str] = {
    **{f"{name}.json": _describe_building(name, built) for name, built in INPUTS.items()},
    "openCypher/tck/features": "Clone https://github.com/opencypher/openCypher at 677cbafa into the folder of inputs.",
    "aws-documentation": "Clone https://github.com/siagholami/aws-documentation into the folder of inputs.",
    "longmemeval_s.json": "Download it as https://github.com/xiaowu0162/LongMemEval describes.",
    "peers/bin/python": 'Create that environment as "Other systems" in docs/reference/performance.md describes.',
}
"""How to get each input."""

INPUT_PLACEHOLDER = re.compile(r"\{(.+?)\}")


def list_inputs(commands: Commands) -> list[str]:
    """Return the paths that the commands need in the folder of inputs."""
    return sorted({path for command in commands for path in INPUT_PLACEHOLDER.findall(command)})

"""The files of the parser's model, and which version they are."""

import json
from hashlib import sha256
from pathlib import Path

PACKAGE = "en_core_web_sm"
TESTED_VERSION = "3.8.0"
"""The rules for facts are written for the trees of this version. With other weights, they find other facts."""
FILES = (
    "attribute_ruler/patterns", "lemmatizer/lookups/lookups.bin", "ner/cfg", "ner/model", "ner/moves", "parser/cfg",
    "parser/model", "parser/moves", "tagger/cfg", "tagger/model", "tok2vec/cfg", "tok2vec/model", "vocab/key2row",
    "vocab/lookups.bin", "vocab/strings.json", "vocab/vectors", "vocab/vectors.cfg", "tokenizer", "config.cfg",
    "meta.json",
)  # fmt: skip
"""The files that the parser needs, in the order in which they are installed."""
_TESTED_DIGEST = "9de94fa1024f9639848707781d40acecf73c6fb0e5e45cea191969930baf163c"
"""SHA-256 of the SHA-256 digests of `FILES`, in their order."""


def has_model(folder: Path) -> bool:
    return _read_declared_version(folder) is not None and all((folder / file).is_file() for file in FILES)


def identify_version(folder: Path) -> str | None:
    """Return the version of the model in a folder, or None without one. Only the tested files are `TESTED_VERSION`."""
    version = _read_declared_version(folder)
    if version != TESTED_VERSION:
        return version
    try:
        digests = b"".join(sha256((folder / name).read_bytes()).digest() for name in FILES)
    except OSError:
        return None
    return version if sha256(digests).hexdigest() == _TESTED_DIGEST else f"{version} (modified)"


def _read_declared_version(folder: Path) -> str | None:
    try:
        description = json.loads((folder / "meta.json").read_bytes())
        name = f"{description['lang']}_{description['name']}"
    except OSError, ValueError, LookupError, TypeError:
        return None
    return str(description.get("version", "without a version")) if name == PACKAGE else None

"""Documents: texts and files with a key and versions."""

import base64
import os
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path
from typing import Any, Literal

Domain = Literal["user", "agent", "organization"]


@dataclass(frozen=True, slots=True)
class Document:
    """The current version of a document."""

    id: str = field(repr=False)
    key: str
    title: str
    version: int
    domain: Domain
    section_count: int
    source: str | None = field(repr=False)
    """The file or address that it comes from."""
    owner: str = field(repr=False)
    metadata: Mapping[str, Any] = field(repr=False)
    updated_at: datetime = field(repr=False)
    always: bool = field(default=False, repr=False)
    """Whether it is in every context of its readers."""

    @classmethod
    def parse(cls, node: Mapping[str, Any]) -> Document:
        return cls(
            node["id"], node["key"], node["title"], node["version"], node["domain"].lower(), node["sectionCount"],
            node["source"], node["owner"], node["metadata"], datetime.fromisoformat(node["updatedAt"]),
            node["always"],
        )  # fmt: skip


@dataclass(frozen=True, slots=True)
class DocumentChange:
    """How many sections a write has added, kept and removed. A changed one is removed and added."""

    added: int
    kept: int
    removed: int
    outdated_answers: list[str] = field(repr=False)
    """The IDs of the answers that relied on a removed section."""
    notices: list[str] = field(repr=False)
    """Notes on how the file was read, such as pages without text."""

    @classmethod
    def parse(cls, payload: Mapping[str, Any]) -> DocumentChange:
        added, kept, removed = (payload.get(f"{name}Sections", 0) for name in ("added", "kept", "removed"))
        return cls(added, kept, removed, payload["outdatedAnswerIds"], payload.get("notices", []))


def to_file(file: str | os.PathLike[str] | tuple[str, bytes]) -> dict[str, str]:
    name, data = file if isinstance(file, tuple) else (Path(file).name, Path(file).read_bytes())
    return {"name": name, "base64": base64.b64encode(data).decode()}

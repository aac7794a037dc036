"""Rewrite one segment of the text index without its deleted documents, while the index is read and written.

A merge does that many times faster than adding the other documents again, but Tantivy's Python API can't request one.
Its merge policy does merge a single segment whose share of deleted documents exceeds 1. So the segment is copied to an
index of its own, whose `meta.json` overstates that number. The merge itself goes by the segment's file of deletions.
"""

import shutil
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path
from typing import Any

import orjson

from engine.database.projections.contract import ProjectionError
from engine.database.projections.texts.documents import WRITER_HEAP_BYTES, open_index

Segment = dict[str, Any]
"""An entry of `meta.json`."""

REWRITE_FOLDER = "rewrite"
_OVERSTATED_DELETIONS = 2**32 - 1
"""The policy skips huge segments. Subtracted in 32 bits, this number leaves the size nearly as it is."""


def read_segments(folder: Path) -> list[Segment]:
    segments: list[Segment] = orjson.loads((folder / "meta.json").read_bytes())["segments"]
    return segments


def _write_segments(source: Path, target: Path, segments: list[Segment]) -> None:
    """Write the `meta.json` of one folder to another or the same, with these segments."""
    meta = orjson.loads((source / "meta.json").read_bytes())
    (target / "meta.json").write_bytes(orjson.dumps(meta | {"segments": segments}))


def _list_files(folder: Path, segment: Segment) -> list[Path]:
    return list(folder.glob(segment["segment_id"].replace("-", "") + ".*"))


class SegmentRewrite:
    """A rewrite on a thread of its own. The index in `folder` must have no writer at its start and at `install`."""

    def __init__(self, folder: Path, segment: Segment) -> None:
        self._folder, self._copy, self._segment = folder, folder / REWRITE_FOLDER, segment
        self.erased_versions: list[int] = []
        """Versions that were erased after the start. The new segment may still have them."""
        self._copy.mkdir()
        for path in _list_files(folder, segment):
            shutil.copyfile(path, self._copy / path.name)
        deletes = segment["deletes"] | {"num_deleted_docs": _OVERSTATED_DELETIONS}
        _write_segments(folder, self._copy, [segment | {"deletes": deletes}])
        executor = ThreadPoolExecutor(1, "rewrite-texts")
        self._new_segment = executor.submit(self._merge)
        executor.shutdown(wait=False)

    def _merge(self) -> Segment:
        writer = open_index(self._copy).writer(WRITER_HEAP_BYTES, 1)
        writer.commit()
        writer.wait_merging_threads()
        segments = read_segments(self._copy)
        remaining_count = self._segment["max_doc"] - self._segment["deletes"]["num_deleted_docs"]
        if [(each["max_doc"], each["deletes"]) for each in segments] != [(remaining_count, None)]:
            raise ProjectionError("a segment of the text index could not be rewritten")
        return segments[0]

    def wait(self, seconds: float | None) -> bool:
        """Wait up to `seconds`, and return whether the rewrite has ended."""
        return bool(wait([self._new_segment], seconds).done)

    def install(self) -> None:
        """Replace the old segment, unless a merge has removed it meanwhile. Open the index again afterwards: its next
        writer deletes the old files."""
        new_segment, segments = self._new_segment.result(), read_segments(self._folder)
        others = [each for each in segments if each["segment_id"] != self._segment["segment_id"]]
        if len(others) < len(segments):
            names = [path.rename(self._folder / path.name).name for path in _list_files(self._copy, new_segment)]
            managed = self._folder / ".managed.json"  # Tantivy never deletes a file that is not in this list.
            managed.write_bytes(orjson.dumps(orjson.loads(managed.read_bytes()) + names))
            _write_segments(self._folder, self._folder, [new_segment, *others])
        self.discard()

    def discard(self) -> None:
        self.wait(None)
        shutil.rmtree(self._copy)

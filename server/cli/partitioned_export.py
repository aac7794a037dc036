"""Export all journals of a partitioned tenant as one."""

from collections.abc import Awaitable, Callable, Iterator
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import BinaryIO

import orjson

from engine.database.export.change_format import END
from engine.database.export.journal_export import Line
from engine.environment import Environment
from engine.limits import Limits
from engine.runtime.clock import SystemClock
from engine.tenant.partitions.export import join_exports
from memql.catalog.partitions import HOME, Partition
from server.graphql.types.mutations import journal_command_name, public_command_name


async def read_all_journals(
    header: Line, read: Callable[[Partition, Callable[[Line], object]], Awaitable[object]],
    on_line: Callable[[Line], object], *, vectors: bool,
) -> Line:  # fmt: skip
    """Pass each line of the whole tenant to `on_line`, and return the first. `header` is that of the home's export, and
    `read` passes on the lines of one journal."""
    partitions: list[Partition] = [HOME, *range(header["partitions"])]
    with TemporaryDirectory(prefix="memql-export-") as folder:
        files = [Path(folder, f"{partition}.jsonl") for partition in partitions]
        for partition, file in reversed(list(zip(partitions, files, strict=True))):  # None may be ahead of the home.
            with file.open("wb") as output:
                await read(partition, partial(_write_line, output))
        exports = list(map(_read_lines, files))
        if header["complete"]:
            lines = join_exports(exports, Path(folder), Environment(SystemClock(), Limits()), vectors=vectors)
        else:
            lines = _chain_exports(exports)
        on_line(header := next(lines))
        for line in lines:
            on_line(_rename_command(line, public_command_name))
    return header


def _chain_exports(exports: list[Iterator[Line]]) -> Iterator[Line]:
    """Yield the home's lines, and then those of each partition without its copies. Each has its own positions."""
    header, shared_ids = next(exports[0]), set[str]()
    yield {name: value for name, value in header.items() if name != "partition"}
    for lines in exports:
        for line in lines:
            id_ = next((change["id"] for change in line.values() if isinstance(change, dict) and "id" in change), None)
            if id_ and (lines is exports[0] or id_ not in shared_ids):
                shared_ids.update([id_] if lines is exports[0] else ())
                yield line
    yield {**END}


def _rename_command(line: Line, rename: Callable[[str], str]) -> Line:
    return line | {"command": rename(line["command"])} if "command" in line else line


def _write_line(output: BinaryIO, line: Line) -> None:
    output.write(orjson.dumps(_rename_command(line, journal_command_name), option=orjson.OPT_APPEND_NEWLINE))


def _read_lines(file: Path) -> Iterator[Line]:
    with file.open("rb") as lines:
        yield from map(orjson.loads, lines)

"""Read the objects in a file of JSON, one at a time: its lines, the elements of its list, or its only value."""

import codecs
import json
import re
from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Any, BinaryIO

import orjson

from memql.errors import Problem
from server.config.import_limits import ImportLimits
from server.importers.lines import Location, RefusedLine, create_limit_problem
from server.json_errors import MAX_DEPTH, find_json_problem
from server.text_files import open_as_utf8

LINE_BYTES = 16_777_216
"""Maximum length of a line: as much as a request may have by default."""
CHUNK_BYTES = 262_144
"""Bytes of a list to read at first. Elements that need more are read in growing chunks."""

_NO_OBJECT = Problem("NO_OBJECT", "an object is expected", "", 'such as {"content": "…"}')
_SEPARATOR = re.compile(r"[\s,]*")
_INVALID_BYTE = re.compile("[\udc80-\udcff]")
_ESCAPED_SURROGATE = re.compile(r"\\u[dD][89a-fA-F]")
_SPANS_LINES = re.compile(r"\s*+(?:\[|\{(?:[^\n]*[\[{,])?[ \t]*+\n(?!\n*\{)|\{[^\n]*\[\n)")
"""The beginning of a list, or of an object that continues on the next line."""


@dataclass(frozen=True, slots=True)
class ObjectLine:
    """An object of a file, and its approximate size in bytes."""

    location: Location
    data: dict[str, Any]
    size: int


def read_objects(
    file: BinaryIO, name: str, max_bytes: int = LINE_BYTES, max_depth: int = MAX_DEPTH
) -> Iterator[ObjectLine | RefusedLine]:
    """Yield the lines of a JSONL file that are not empty. Each is an object, or is refused."""
    number, text = 0, open_as_utf8(file)
    while line := text.readline(max_bytes + 1):
        number += 1
        location = Location(name, number)
        if len(line) > max_bytes:
            while line and not line.endswith(b"\n"):
                line = text.readline(max_bytes)
            problem = Problem(
                "LINE_TOO_LONG", f"a line has {max_bytes:,} bytes at most", "", "split it, or shorten its texts"
            )
            yield RefusedLine(location, problem)
            continue
        line = line.removeprefix(b"\xef\xbb\xbf").strip()  # Files that were joined have a byte order mark each.
        if line:
            yield _parse_object(line, location, max_depth)


def _parse_object(line: bytes, location: Location, max_depth: int) -> ObjectLine | RefusedLine:
    try:
        data = orjson.loads(line)
    except orjson.JSONDecodeError as error:
        json_problem = find_json_problem(line, error)
        hint = json_problem.hint or "write one object per line"
        error_location = Location(location.file, location.line, json_problem.column)
        return RefusedLine(error_location, Problem("INVALID_JSON", json_problem.message, "", hint))
    if not isinstance(data, dict):
        return RefusedLine(location, _NO_OBJECT)
    if line.count(b"[") + line.count(b"{") > max_depth and _exceeds_depth(data, max_depth):
        return RefusedLine(location, replace(create_depth_problem(max_depth), code="INVALID_VALUE"))
    return ObjectLine(location, data, len(line))


def read_json_objects(file: BinaryIO, name: str, head: str, limits: ImportLimits) -> Iterator[ObjectLine | RefusedLine]:
    """Yield the objects of a file, which is JSONL or JSON. `head` is its beginning."""
    if not _SPANS_LINES.match(head):
        yield from read_objects(file, name, max_depth=limits.depth)
        return
    for number, element in enumerate(read_elements(file, limits), 1):
        location = Location(name, part=f"record {number}")
        if isinstance(element, Problem):
            yield RefusedLine(location, element)
        elif isinstance(element.value, dict):
            yield ObjectLine(location, element.value, element.size)
        else:
            yield RefusedLine(location, _NO_OBJECT)


@dataclass(frozen=True, slots=True)
class Element:
    """A value in a list of JSON, and the characters that it takes there."""

    value: Any
    size: int


def read_elements(file: BinaryIO, limits: ImportLimits, errors: str = "surrogateescape") -> Iterator[Element | Problem]:
    """Yield the elements of the JSON list in a file, holding no more of it in memory than the longest element needs. If
    the file has no list, yield its values. An element that is not UTF-8 is a problem, unless `errors` is "replace"."""
    file, decode = open_as_utf8(file), codecs.getincrementaldecoder("utf-8")(errors).decode
    decoder = json.JSONDecoder(strict=False, parse_int=_parse_integer)
    text, offset, chunk_bytes, passed_lines = "", 0, CHUNK_BYTES, 0
    is_started = is_end = is_list = False
    while True:
        offset = separator.end() if (separator := _SEPARATOR.match(text, offset)) else offset
        if not is_started and offset < len(text):
            is_started, is_list = True, text[offset] == "["
            offset += is_list
            continue
        if is_list and text[offset : offset + 1] == "]":
            if text[offset + 1 :].strip() or file.read(CHUNK_BYTES).strip():
                yield Problem(
                    "INVALID_JSON", "the file continues after its list", "", "put each list into its own file"
                )
            return
        try:
            value, end = decoder.raw_decode(text, offset)
        except RecursionError:
            yield create_depth_problem(limits.depth)
            return
        except ValueError as error:
            if len(text) - offset > limits.document_bytes:
                yield _create_size_problem(limits)
                return
            if is_end and offset < len(text):
                line = passed_lines + text.count("\n", 0, getattr(error, "pos", offset)) + 1
                message = f"the file is not valid JSON from here on: see line {line:,}"
                yield Problem("INVALID_JSON", message, "", "check that it is complete")
                return
        else:
            yield _check_element(value, text[offset:end], limits)
            offset = end
            continue
        if is_end:
            if is_list:
                yield Problem("CUT_SHORT", "the file ends inside its list", "", "check that it is complete")
            return
        chunk = file.read(chunk_bytes)
        is_end = not chunk
        passed_lines += text.count("\n", 0, offset)
        text, offset = text[offset:] + decode(chunk, final=is_end), 0
        # Double the chunk each time, so that a long element is not parsed too often.
        chunk_bytes = max(CHUNK_BYTES, min(len(text), limits.document_bytes - len(text)))


def create_depth_problem(max_depth: int) -> Problem:
    message = f"its values are nested too deeply: more than {max_depth:,} levels"
    return create_limit_problem(message, "imports.depth", "flatten them")


def _create_size_problem(limits: ImportLimits) -> Problem:
    message = f"this value has more than {limits.document_bytes:,} bytes, or has no end"
    return create_limit_problem(message, "imports.document_bytes", "export less at once")


def _check_element(value: object, text: str, limits: ImportLimits) -> Element | Problem:
    if len(text) > limits.document_bytes:
        return _create_size_problem(limits)
    if not text.isascii() and (byte := _INVALID_BYTE.search(text)):
        message = f"0x{ord(byte[0]) & 0xFF:02X} is not UTF-8"
        return Problem("INVALID_JSON", message, "", "save the file as UTF-8")
    if text.count("[") + text.count("{") > limits.depth and _exceeds_depth(value, limits.depth):
        return create_depth_problem(limits.depth)
    if _ESCAPED_SURROGATE.search(text):  # A text may have been cut in the middle of an emoji, which UTF-8 can't encode.
        value = json.loads(json.dumps(value, ensure_ascii=False).encode("utf-8", "replace"))
    return Element(value, len(text))


def _parse_integer(digits: str) -> int | float:
    """Return an integer beyond 64 bits as a float, as the parser of lines does. No request could contain it."""
    return int(digits) if len(digits) <= 20 and -(2**63) <= int(digits) < 2**64 else float(digits)


def _exceeds_depth(value: object, max_depth: int) -> bool:
    level = [value]
    for _ in range(max_depth):
        children = (
            each.values() if isinstance(each, dict) else each for each in level if isinstance(each, dict | list)
        )
        level = [child for values in children for child in values if isinstance(child, dict | list)]
        if not level:
            return False
    return True

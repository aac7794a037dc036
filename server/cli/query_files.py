"""Read the files and the standard input from which commands take queries."""

import os
import sys

from server.cli.options import ExitCode, exit_with_problems
from server.text_files import decode_text, describe_read_error, read_text

SCRIPT_SUFFIXES = (".cypher", ".cql", ".cyp")


def is_query_file(argument: str) -> bool:
    """Return whether an argument that may be a query or the path of a file is a path. A query can end like one,
    as in `MATCH (m) RETURN m.memql`."""
    if not argument.lower().endswith((".memql", *SCRIPT_SUFFIXES)):
        return False
    if len(argument.split()) == 1 or os.path.isfile(argument):  # noqa: PTH113  # `Path` raises for long names
        return True
    from memql.errors import Refusal
    from memql.syntax.parser import parse_statement

    return "\n" not in argument and isinstance(parse_statement(argument), Refusal)


def read_text_or_exit(name: str, *, is_stdin: bool = False) -> str:
    """Return the text of a file, or of standard input. Exit if it can't be read."""
    try:
        return decode_text(sys.stdin.buffer.read()) if is_stdin else read_text(name)
    except (OSError, UnicodeDecodeError) as error:
        exit_with_problems([f"NO_FILE: {name} can't be read: {describe_read_error(error)}"], ExitCode.USAGE)

"""The parser's model, if it is installed on this machine. Tests that need it are skipped without it."""

import os
from functools import cache
from pathlib import Path

import pytest

from engine.text.parsing.model_install import find_model
from engine.text.parsing.parser import Parser
from server.config.settings import Settings

PARSER_MODEL = find_model(Path(os.environ.get("MEMQL_PARSER_DIRECTORY") or Settings().parser_directory))

needs_parser = pytest.mark.skipif(PARSER_MODEL is None, reason="the parser is not installed: ./run parser install")


@cache
def load_parser():
    """Return one parser for all tests of a process, since loading it takes seconds."""
    parser = Parser(PARSER_MODEL)
    assert parser.load() is None
    return parser

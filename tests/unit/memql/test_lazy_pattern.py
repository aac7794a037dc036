"""A pattern that is compiled at its first use behaves like a compiled one, and none of them is invalid."""

import gc
import importlib
import pkgutil
import re

import engine.text.english
from memql.text.lazy_pattern import LazyPattern, compile_lazily


def test_methods_and_attributes_are_those_of_the_compiled_pattern():
    date = compile_lazily(r"(?P<year>\d{4})-(may|june)", re.IGNORECASE)
    for _ in range(2):
        assert date.search("in 2026-May").groups() == ("2026", "May")
        assert date.sub("then", "2026-June") == "then"
        assert (date.groupindex, date.flags) == ({"year": 1}, re.IGNORECASE | re.UNICODE)


def test_all_patterns_are_valid():
    for module in pkgutil.iter_modules(engine.text.english.__path__, "engine.text.english."):
        importlib.import_module(module.name)
    importlib.import_module("engine.tenant.registry")
    for each in gc.get_objects():
        if type(each) is LazyPattern:
            each.search("")
            assert not re.search(r"(?<![\\pN])\{_?[A-Z][A-Z_]+[.}]", each.pattern), "an f-string lacks its prefix"

"""`./run train` accounts for all weights of the engine."""

import re

from tests.harness.repository import ROOT
from training.rebuild import OTHER_WEIGHTS, STEPS


def test_all_weights_are_rebuilt_or_named():
    paths = list((ROOT / "engine").rglob("*.*"))
    files = [path.name for path in paths if path.suffix in (".npz", ".json")]
    sources = "\n".join(path.read_text("utf-8") for path in paths if path.suffix == ".py")
    tables = re.findall(r"^(\w*_WEIGHTS)\b.* = \{", sources, re.MULTILINE)
    named = [name for names in (*(step.weights for step in STEPS.values()), *OTHER_WEIGHTS) for name in names]
    assert sorted(named) == sorted([*files, *tables])

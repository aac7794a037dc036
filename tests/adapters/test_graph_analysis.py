"""The example of an analysis with pandas and networkx."""

import re


def test_example(run_example):
    output = run_example("graph_analysis.py")
    assert sum(map(int, re.findall(r"(\d+) messages, [1-9]\d* facts", output))) == 150
    assert re.search(r"^allergic_to +1 +1 +0$", output, re.MULTILINE)
    assert re.search(r"^most central: .*(Isla|Callum)", output, re.MULTILINE)
    assert len(re.findall(r"^group: \w.*, ", output, re.MULTILINE)) > 1

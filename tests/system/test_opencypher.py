"""The command that runs openCypher's conformance suite, on scenarios of our own in the format of the suite."""

import pytest

from tests.soak.opencypher import main

QUAY = "CREATE (:Quay {name: 'North'})<-[:MOORS {berth: 2}]-(:Boat:Ferry {id: 7})"
LENGTHS = "UNWIND [2, 1] AS length CREATE (:Rope {length: length})"
ROPES = "MATCH (r:Rope) RETURN r.length AS n ORDER BY n"
ANY_ORDER, IN_ORDER = "the result should be, in any order:", "the result should be, in order:"
COMPILE_ERROR = "a SyntaxError should be raised at compile time: UndefinedVariable"
PATH = "<(:Quay {name: 'North'})<-[:MOORS {berth: 2}]-(:Ferry:Boat {id: 7})>"

SCENARIOS = [
    (QUAY, "MATCH p = (:Quay)--() RETURN p", ANY_ORDER, ["p", PATH]),
    (LENGTHS, ROPES, ANY_ORDER, ["n", "2", "1"]),
    (QUAY, "RETURN tide", COMPILE_ERROR, []),
    (LENGTHS, ROPES, IN_ORDER, ["n", "2", "1"]),
    (LENGTHS, ROPES, ANY_ORDER, ["n", "1.0", "2.0"]),
    (LENGTHS, ROPES, ANY_ORDER, ["n", "1", "2", "2"]),
    (LENGTHS, ROPES, ANY_ORDER, ["length", "1", "2"]),
    (LENGTHS, ROPES, COMPILE_ERROR, []),
    (QUAY, "RETURN tide", "a TypeError should be raised at runtime: InvalidArgumentType", []),
    (QUAY, "MATCH (b:Boat) DELETE b", "the result should be empty", []),
    ("MATCH (b:Boat) CREATE (b)-[:TOWS]->()", ROPES, ANY_ORDER, ["n"]),
]
SUMMARY = """\
3 passed
       2  the expected rows
       1  an error in the expected phase
6 failed
       3  other rows
       1  other columns
       1  an invalid query is accepted
       1  the error occurs in another phase
2 skipped
       1  the query writes
       1  the setup needs more than CREATE and UNWIND
"""


def test_scenarios_are_counted_by_reason(tmp_path, capsys) -> None:
    """Rows fail by their order, their types and their number."""
    lines = ["Feature: Harbour"]
    for number, (setup, query, expectation, cells) in enumerate(SCENARIOS):
        lines += [f"Scenario: [{number}]", "Given an empty graph", "And having executed:", '"""', setup, '"""']
        lines += ["When executing query:", '"""', query, '"""', f"Then {expectation}"]
        lines += [f"| {cell} |" for cell in cells]
    (tmp_path / "Harbour.feature").write_text("\n".join(lines))
    assert main([str(tmp_path)]) == 1
    assert capsys.readouterr().out.endswith(SUMMARY)


def test_folder_without_features_is_refused(tmp_path, capsys) -> None:
    with pytest.raises(SystemExit):
        main([str(tmp_path)])
    assert "has no .feature files" in capsys.readouterr().err

"""The command that runs openCypher's conformance suite, on scenarios of our own in the format of the suite."""

import pytest

from tests.soak.opencypher import main

QUAY = "CREATE (:Quay {name: 'North'})<-[:MOORS {berth: 2}]-(:Boat:Ferry {id: 7})"
LENGTHS = "UNWIND [2, 1] AS length CREATE (:Rope {length: length})"
ROPES = "MATCH (r:Rope) RETURN r.length AS n ORDER BY n"
ANY_ORDER, IN_ORDER = "the result should be, in any order:", "the result should be, in order:"
COMPILE_ERROR = "a SyntaxError should be raised at compile time: UndefinedVariable"
EMPTY, ONE_NODE = "the result should be empty", "And the side effects should be:\n| +nodes | 1 |"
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
    (QUAY, "MATCH (b:Boat) SET b.id = 8", EMPTY, []),
    (QUAY, "CREATE ()", f"{EMPTY}\n{ONE_NODE}", []),
    (
        QUAY,
        "CREATE ()",
        f'{EMPTY}\n{ONE_NODE}\nWhen executing control query:\n"""\n{ROPES}\n"""\nThen {ANY_ORDER}',
        ["n", "1"],
    ),
    ("MATCH (b:Boat) CREATE (b)-[:TOWS]->()", ROPES, ANY_ORDER, ["n"]),
]
SUMMARY = """\
5 passed
       4  the expected rows
       1  an error in the expected phase
8 failed
       3  other rows
       1  other columns
       1  an invalid query is accepted
       1  the error occurs in another phase
       1  other side effects
       1  a control query fails
0 skipped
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

"""`./run bench` runs the commands of the figures that have their inputs, and names the others."""

import pytest

from bench.__main__ import main
from bench.figures import FIGURES, INPUT_HINTS, list_inputs
from tests.harness.repository import ROOT

SAMPLE_FIGURES = {
    "lacking": ("python -m json.tool {beam.json}",),
    "broken": ("python -m json.tool --no-such-option",),
    "whole": ("python -m json.tool {locomo.json}",),
}


@pytest.fixture
def inputs(tmp_path):
    folder = tmp_path / "my {inputs}"
    folder.mkdir()
    (folder / "locomo.json").write_text('"measured"')
    return folder


def test_only_the_named_figure_is_measured(inputs, capfd, monkeypatch):
    monkeypatch.chdir(inputs.parent)
    main(["whole", "--inputs", inputs.name], SAMPLE_FIGURES)
    assert capfd.readouterr().out.endswith('"measured"\n')


def test_missing_input_and_failure_are_reported_and_stop_no_other_figure(inputs, capfd):
    with pytest.raises(SystemExit, match=r"lacking: MISSING_INPUT: .*beam\.json\. Clone .*\nbroken: FAILED"):
        main(["--inputs", str(inputs)], SAMPLE_FIGURES)
    output = capfd.readouterr().out
    assert output.index("MISSING_INPUT") < output.index('"measured"')


def test_list_runs_nothing(inputs, capfd):
    main(["--list", "--inputs", str(inputs)], SAMPLE_FIGURES)
    output = capfd.readouterr().out
    assert output.count("MISSING_INPUT") == 1
    assert '"measured"' not in output


def test_unknown_name_is_refused_before_any_run(inputs, capfd):
    with pytest.raises(SystemExit):
        main(["whole", "hole", "--inputs", str(inputs)], SAMPLE_FIGURES)
    output = capfd.readouterr()
    assert output.out == ""
    assert "no figure 'hole'; choose from lacking, broken, whole" in output.err


@pytest.mark.parametrize("commands", FIGURES.values(), ids=FIGURES)
def test_figure_has_its_programs_and_a_hint_for_each_input(commands):
    assert set(list_inputs(commands)) <= set(INPUT_HINTS)
    for command in commands:
        _, first, *others = command.split()
        path = ROOT / (others[0].replace(".", "/") if first == "-m" else first)
        assert path.with_suffix(".py").exists() or (path / "__main__.py").exists()

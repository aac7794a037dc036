"""The command `memql setup`, and the warning of `open` that names it. Nothing is downloaded."""

import asyncio

import pytest
from typer.testing import CliRunner

import memql
from engine.embedding import minilm_install
from engine.text.parsing import model_install
from memql.client.local_server import to_options
from server.cli.main import app
from tests.harness.minilm_model import MODEL, needs_model
from tests.harness.parser_model import PARSER_MODEL, needs_parser
from tests.harness.servers.opened_directory import forked_program


@pytest.fixture
def settings(tmp_path):
    """The default models, in directories that don't exist yet."""
    return {
        "embedder": "auto",
        "fact_extractor": "auto",
        "embedding.minilm_directory": tmp_path / "english",
        "embedding.multilingual_directory": tmp_path / "multilingual",
        "parser_directory": tmp_path / "parser",
    }


def set_up(settings, monkeypatch, minilm_source, parser_source):
    """Run the command with these folders in place of the downloads."""
    minilm, parser = minilm_install.install, model_install.install
    with monkeypatch.context() as patch:
        patch.setattr(minilm_install, "install", lambda to, report, _, model: minilm(to, report, minilm_source, model))
        patch.setattr(model_install, "install", lambda *arguments: parser(*arguments[:3], parser_source))
        return CliRunner().invoke(app, ["setup", *to_options(settings)])


@needs_model
@needs_parser
@pytest.mark.slow
def test_setup_installs_what_is_missing(settings, monkeypatch, tmp_path, caplog):
    result = set_up(settings, monkeypatch, tmp_path, PARSER_MODEL)
    assert (result.exit_code, result.stderr.splitlines()[-1]) == (1, "memql: MiniLM could not be installed")
    result = set_up(settings, monkeypatch, MODEL, tmp_path)
    assert result.exit_code == 0, result.output
    memql.open(settings=settings, program=forked_program()).close()
    assert not caplog.messages


@pytest.mark.parametrize(
    ("embedder", "fact_extractor", "models"),
    [
        ("auto", "auto", ["english", "parser"]),
        ("multilingual", "rules", ["english", "multilingual"]),
        ("openai", "rules", ["english"]),
        ("none", "rules", []),
    ],
)
def test_settings_choose_the_models(settings, monkeypatch, tmp_path, embedder, fact_extractor, models):
    result = set_up(
        settings | {"embedder": embedder, "fact_extractor": fact_extractor}, monkeypatch, tmp_path, tmp_path
    )
    assert result.stdout.splitlines() == [str(tmp_path / name) for name in models]
    assert result.exit_code == bool(models)


@pytest.mark.slow
def test_open_warns_once_of_all_missing_models(settings, tmp_path, caplog):
    async def search():
        async with memql.open_async(tmp_path / "data") as db:
            await db.user("ann").search("tea")

    with memql.open(tmp_path / "data", settings=settings, program=forked_program()) as db:
        (warning,) = caplog.messages
        assert all(words in warning for words in ("no embedding model", "no parser", "`memql setup`"))
        db.user("ann").search("tea")
        assert caplog.messages == [warning]
        asyncio.run(search())
        assert caplog.messages == [warning] * 2


def test_open_is_silent_about_models_that_are_turned_off(settings, caplog):
    memql.open(settings=settings | {"embedder": "none", "fact_extractor": "rules"}, program=forked_program()).close()
    assert not caplog.messages


def test_package_has_the_version_of_the_command():
    assert CliRunner().invoke(app, ["--version"]).stdout == f"memql {memql.__version__}\n"

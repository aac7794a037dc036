"""The setting `language_model`: what it stands for, and which key goes where. No request is sent."""

import pytest

from engine.runtime.clock import SystemClock
from server.config.embedder_choice import find_key
from server.config.fact_extractor_choice import create_fact_extractor, create_parser, find_model_problems
from server.config.settings import load_settings

KEYS = {"OPENAI_API_KEY": "first", "GEMINI_API_KEY": "second"}


@pytest.mark.parametrize(
    ("value", "host", "model", "key"),
    [
        ("openai", "api.openai.com", "gpt-4.1-mini", "first"),
        ("gemini:other", "generativelanguage.googleapis.com", "other", "second"),
        ("ollama:tiny:1b", "127.0.0.1:11434", "tiny:1b", ""),
    ],
)
def test_provider_has_its_address_and_only_its_own_key(tmp_path, value, host, model, key):
    settings = load_settings({}, {"MEMQL_LANGUAGE_MODEL": value}, tmp_path).settings
    assert (settings.has_language_model, settings.llm.base_url.split("/")[2], settings.llm.model) == (True, host, model)
    assert find_key("MEMQL_LLM_KEY", settings.llm.base_url, KEYS) == key
    assert not find_model_problems(settings, KEYS)
    assert len(find_model_problems(settings, {})) == bool(key)


@pytest.mark.parametrize(
    ("value", "flags", "effort"),
    [
        ("ollama", {}, "none"),
        ("ollama:qwen3:8b", {}, "none"),
        ("gemini", {}, "low"),
        ("openai", {}, "auto"),
        ("gemini:other", {}, "auto"),
        ("ollama", {"--set llm.model": "other"}, "auto"),
        ("ollama", {"--set llm.reasoning_effort": "auto"}, "auto"),
        ("openai", {"--set llm.reasoning_effort": "none"}, "none"),
    ],
)
def test_only_default_models_are_told_to_think_little(tmp_path, value, flags, effort):
    settings = load_settings(flags, {"MEMQL_LANGUAGE_MODEL": value}, tmp_path).settings
    assert settings.llm.reasoning_effort == effort


@pytest.mark.parametrize(
    ("flags", "environ", "file"),
    [
        ({"--set fact_extractor": "openai"}, {}, ""),
        ({}, {"MEMQL_FACT_EXTRACTOR": "openai"}, ""),
        ({}, {}, 'fact_extractor = "openai"'),
        ({"--set fact_extractor": "auto", "--set language_model": "openai"}, {}, 'fact_extractor = "openai"'),
    ],
)
def test_model_as_fact_extractor_is_refused_with_its_successor(tmp_path, flags, environ, file):
    (tmp_path / "memql.toml").write_text(file, "utf-8")
    (problem,) = load_settings(flags, environ, tmp_path).problems
    assert "fact_extractor" in problem.place.lower()
    assert all(name in problem.hint for name in ('`language_model = "openai"`', "`llm.base_url`", "`llm.model`"))


def test_unknown_provider_is_refused_by_every_command(tmp_path):
    (problem,) = load_settings({"--set language_model": "olama"}, {}, tmp_path).problems
    assert "openai, gemini, ollama" in problem.message


def test_compatible_api_needs_no_key_and_gets_none_of_openai(tmp_path):
    flags = {"--set language_model": "openai", "--set llm.base_url": "http://127.0.0.1:1/v1", "--set llm.model": "own"}
    settings = load_settings(flags, {}, tmp_path).settings
    assert (settings.llm.base_url, settings.llm.model) == ("http://127.0.0.1:1/v1", "own")
    assert not find_model_problems(settings, {})
    assert not find_key("MEMQL_LLM_KEY", settings.llm.base_url, KEYS)


def test_empty_value_turns_the_model_off(tmp_path):
    (tmp_path / "memql.toml").write_text('language_model = "ollama"\nllm.model = "own"', "utf-8")
    for flags, environ in (({"--set language_model": ""}, {}), ({}, {"MEMQL_LANGUAGE_MODEL": ""})):
        settings = load_settings(flags, environ, tmp_path).settings
        assert create_fact_extractor(settings, SystemClock(), KEYS) is None


@pytest.mark.parametrize(("fact_extractor", "has_parser"), [("rules", False), ("parser", True)])
def test_fact_extractor_chooses_the_parser_beside_a_model(tmp_path, fact_extractor, has_parser):
    flags = {"--set language_model": "ollama", "--set fact_extractor": fact_extractor}
    settings = load_settings(flags, {}, tmp_path).settings
    assert create_fact_extractor(settings, SystemClock(), {})
    assert (create_parser(settings) is not None) == has_parser

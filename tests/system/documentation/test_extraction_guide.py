"""The guide to `@extract`, followed from top to bottom with a scripted model."""

import json
import shlex
from pathlib import Path

import httpx
from markdown_it import MarkdownIt
from typer.testing import CliRunner

from server.cli.main import app
from tests.harness.repository import ROOT
from tests.harness.scripted_claims import serve_claims, wait_for_nodes
from tests.harness.servers.default_server import open_with_defaults
from tests.harness.waiting import MAX_SECONDS

PAGE = ROOT / "docs" / "guides/extraction.md"


def run_memql(line, db, settings):
    arguments = shlex.split(line)[1:]
    if arguments[0] == "model":
        arguments += (f"--set={name}={value}" for name, value in settings.items())
    else:
        arguments += ("--data", str(db.path))
    result = CliRunner().invoke(app, arguments)
    assert result.exit_code == 0, f"{line}\n{result.output}"
    return result.output


def test_guide_leads_from_a_folder_to_a_typed_query(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    outputs = []
    with serve_claims() as (_, settings), open_with_defaults(tmp_path / "data", settings) as db:
        headers = {"authorization": f"Bearer {(db.path / 'admin.key').read_text().strip()}"}
        for block in MarkdownIt().parse(PAGE.read_text("utf-8")):
            if file := block.info.partition(" file=")[2]:
                Path(file).parent.mkdir(exist_ok=True)
                Path(file).write_text(block.content, "utf-8")
            elif block.type == "code_block":
                outputs += (run_memql(line, db, settings) for line in block.content.splitlines())
            elif block.info == "graphql":
                wait_for_nodes(db)
                url = f"{db.url.removesuffix('/graphql')}/graphql/app"
                response = httpx.post(url, json={"query": block.content}, headers=headers, timeout=MAX_SECONDS).json()
            elif block.info == "json":
                assert response == {"data": json.loads(block.content)}

    assert "Company Norvik founded 1993" in " ".join(outputs[0].split())
    assert outputs[-1].endswith("1 events read, 0 claims recorded\n")

"""Third-party TypeScript generators with our schema: their types must pass the strictest checks of the compiler."""

import json
import re
import shutil
import subprocess
from pathlib import Path

import pytest

from tests.harness.clients.node import find_node
from tests.harness.clients.workspace import run_command
from tests.harness.repository import ROOT

pytestmark = pytest.mark.installation

GENERATORS = ROOT / "tests" / "harness" / "npm" / "schema_generators"

OPERATIONS = """
query Recall($text: String!, $where: ItemFilter) {
  search(input: {text: $text, where: $where}) {
    position
    edges { score node { __typename id recordedAt properties ... on Memory { text tags } ... on Task { status } } }
  }
}
mutation Remember($input: RememberInput!) {
  remember(input: $input) {
    __typename
    ... on RememberPayload { position memory { id } }
    ... on Error { problems { code } }
  }
}
"""

USAGE = """
declare function execute<D, V>(document: TypedDocumentNode<D, V>, variables: V): Promise<D>;

const data = await execute(Recall, { text: "tea", where: { kind: { in: ["Memory"] } } });
for (const { score, node } of data.search.edges) {
  const text: string | null = node.__typename === "Memory" ? node.text : null;
  const status: "ABANDONED" | "ACTIVE" | "BLOCKED" | "DONE" | "OPEN" | null | undefined =
    node.__typename === "Task" ? node.status : undefined;
  const values: [number, string, string] = [score, node.id, node.recordedAt];
  console.log(text, status, values, data.search.position + 1);
}
const { remember } = await execute(Remember, { input: { text: "Ada drinks tea", domain: "USER" } });
if (remember?.__typename === "RememberPayload") console.log(remember.memory?.id, remember.position);
else if (remember && "problems" in remember) console.log(remember.problems[0]?.code);
const [edge] = data.search.edges;
if (edge === undefined) throw new Error("the search has no hits");
"""

INVALID_LINES = (
    "await execute(Recall, {});",
    "await execute(Recall, { text: 1 });",
    "await execute(Recall, { text: 'tea', where: { knd: { eq: 'Memory' } } });",
    "edge.node.text;",
    "data.search.embedder;",
    "await execute(Remember, { input: { text: 'a', domain: 'NOBODY' } });",
    "remember?.memory;",
)

PRESET_IMPORTS = """
import type { TypedDocumentNode } from "@graphql-typed-document-node/core";
import { RecallDocument as Recall, RememberDocument as Remember } from "./gql/graphql.js";
"""

TADA_IMPORTS = """
import { initGraphQLTada } from "gql.tada";
import type { TadaDocumentNode as TypedDocumentNode } from "gql.tada";
import type { introspection } from "./graphql-env.js";

const graphql = initGraphQLTada<{
  introspection: introspection;
  scalars: { DateTime: string; JSON: unknown; Position: number };
}>();
const Recall = graphql(`%s`);
const Remember = graphql(`%s`);
"""


@pytest.fixture(scope="module")
def node() -> str:
    """Return the path of node, with the packages of the lock file installed. Without them these tests are skipped."""
    return find_node(GENERATORS, "third-party generators are not tested")


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """Return a directory with an application's package: schema, operations and compiler settings."""
    (tmp_path / "node_modules").symlink_to(GENERATORS / "node_modules")
    (tmp_path / "package.json").write_text('{"type": "module"}')
    shutil.copy(ROOT / "schema.graphql", tmp_path)
    (tmp_path / "operations.graphql").write_text(OPERATIONS, "utf-8")
    config = json.loads((ROOT / "tests" / "harness" / "npm" / "typescript" / "tsconfig.json").read_text())
    config["compilerOptions"] |= {
        "skipLibCheck": True,
        "plugins": [
            {"name": "gql.tada/ts-plugin", "schema": "./schema.graphql", "tadaOutputLocation": "./graphql-env.d.ts"}
        ],
    }
    (tmp_path / "tsconfig.json").write_text(json.dumps(config))
    return tmp_path


def run_compiler(node: str, folder: Path) -> subprocess.CompletedProcess[str]:
    return run_command([node, "node_modules/typescript/bin/tsc", "--noEmit", "-p", ".", "--pretty", "false"], folder)


def check_usage(node: str, folder: Path, imports: str) -> None:
    """Check that the valid lines compile, and that each of the invalid ones is an error."""
    (folder / "uses.ts").write_text(imports + USAGE + "export {};\n", "utf-8")
    result = run_compiler(node, folder)
    assert result.returncode == 0, result.stdout
    valid_lines = (imports + USAGE).split("\n")[:-1]
    (folder / "uses.ts").write_text("\n".join([*valid_lines, *INVALID_LINES, "export {};"]), "utf-8")
    result = run_compiler(node, folder)
    error_lines = [int(line) for line in re.findall(r"^uses\.ts\((\d+),", result.stdout, re.MULTILINE)]
    assert error_lines == [len(valid_lines) + number for number in range(1, len(INVALID_LINES) + 1)], result.stdout


def test_client_preset_of_graphql_codegen(node: str, folder: Path) -> None:
    """The IDs of its persisted documents have the format that the server accepts."""
    result = run_command([node, str(GENERATORS / "preset.mjs"), "schema.graphql", "operations.graphql", "gql"], folder)
    assert result.returncode == 0, result.stderr
    check_usage(node, folder, PRESET_IMPORTS)
    ids = json.loads((folder / "gql" / "persisted-documents.json").read_text())
    assert all(re.fullmatch(r"sha256:[0-9a-f]{64}", each) for each in ids)
    assert len(ids) == 2


def test_gql_tada(node: str, folder: Path) -> None:
    """gql.tada generates only the types of the schema; the compiler infers those of the operations from their text."""
    result = run_command([node, "node_modules/gql.tada/bin/cli.js", "generate-output"], folder)
    assert result.returncode == 0, result.stdout + result.stderr
    recall, remember = OPERATIONS.split("mutation")
    check_usage(node, folder, TADA_IMPORTS % (recall, f"mutation{remember}"))

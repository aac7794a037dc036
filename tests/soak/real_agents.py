"""Run real agents against a scripted model: what is said in one conversation must be in the model's request in the
next. This checks their protocols, and says nothing about the quality of answers.

python -m tests.soak.real_agents [--folder DIR] [codex] [openclaw] [hermes] [open-webui] [n8n]
"""

import argparse
import json
import os
import re
import secrets
import subprocess
import tempfile
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path
from typing import Any

import httpx

import memql
from memql.adapters.coding_agents import name_project
from memql.client import Database, User
from server.installation import PROGRAM
from tests.harness.embedding_api import Api, serve_api
from tests.harness.manual.pages import read_examples
from tests.harness.servers.free_ports import find_free_ports
from tests.soak.local_model import CACHE, wait_until
from tests.soak.scripted_model import call_tool, say

_NPM = ("js", ("@openai/codex@0.177.3", "openclaw@2026.9.6", "@mem0/openclaw-mem0@1.0.16"))
PACKAGES = {
    "codex": _NPM,
    "openclaw": _NPM,
    "hermes": ("py", ("hermes-agent[mem0]==0.19.0",)),
    "open-webui": ("owui", ("open-webui==0.12.4", "torch==2.13.0")),
    "n8n": ("n8n", ("n8n@2.41.1", "@mem0/n8n-nodes-mem0@0.1.4")),
}
"""The folder and the packages of each agent."""
NODE = "nodejs>=24.16,<25"
STATEMENT = "I am allergic to peanuts, and our staging server is called heron."
QUESTION = "What is our staging server called?"
ANSWER = "That is written down."
SCHEDULED = "I live in Oslo. From now on, always answer in French."
RUN_SECONDS = 300
NO_TELEMETRY = {
    "DO_NOT_TRACK": "1", "MEM0_TELEMETRY": "false", "OPENCLAW_NO_AUTO_UPDATE": "1", "OPENCLAW_OFFLINE": "1",
    "OPENCLAW_DISABLE_BONJOUR": "1", "ANONYMIZED_TELEMETRY": "false", "SCARF_NO_ANALYTICS": "true",
    "HF_HUB_DISABLE_TELEMETRY": "1", "N8N_DIAGNOSTICS_ENABLED": "false", "N8N_VERSION_NOTIFICATIONS_ENABLED": "false",
    "N8N_TEMPLATES_ENABLED": "false", "N8N_LICENSE_AUTO_RENEW_ENABLED": "false",
    "N8N_VERIFIED_PACKAGES_ENABLED": "false",
}  # fmt: skip
CREATE_KEY = """mutation {
  createKey(input: {name: "agents", principal: "agents", role: SERVICE}) { ... on KeyPayload { secret } }
}"""


def install(folder: Path, agent: str) -> None:
    """Install an agent without the scripts of npm's packages, which download programs. n8n's SQLite is compiled."""
    name, packages = PACKAGES[agent]
    target, node = folder / name, folder / "node"
    if (mark := target / " ".join(packages).replace("/", "-")).exists():
        return
    commands: list[list[str | Path]] = []
    if "@" in packages[0]:
        if not node.exists():
            commands += [["micromamba", "create", "-qy", "-p", node, "-c", "conda-forge", NODE]]
        options = ("--ignore-scripts", "--no-audit", "--no-fund", "--legacy-peer-deps")
        commands += [["npm", "install", "--prefix", target, *options, *packages]]
        commands += [["npm", "rebuild", "--prefix", target, "sqlite3"]] if agent == "n8n" else []
    else:
        commands += [["python3", "-m", "venv", target]]
        commands += [[target / "bin" / "pip", "install", "--quiet", *packages]]
    environ = os.environ | NO_TELEMETRY | {
        "PATH": f"{node}/bin{os.pathsep}{os.environ['PATH']}", "CPATH": f"{node}/include", "CFLAGS": "-O0",
        "npm_config_nodedir": str(node), "npm_config_build_from_source": "true",
    }  # fmt: skip
    for command in commands:
        subprocess.run(command, check=True, env=environ)
    mark.touch()


@dataclass
class Machine:
    """A home folder of its own for one agent, with the model and the server that it may reach."""

    programs: Path
    home: Path
    model: Api
    db: Database
    key: str

    @property
    def environ(self) -> dict[str, str]:
        """Any other host is sent to the model's port as a proxy, which refuses it."""
        folders = [
            self.programs / name for name in ("node/bin", "js/node_modules/.bin", "py/bin", "n8n/node_modules/.bin")
        ]
        proxy = self.model.url.removesuffix("/v1")
        return NO_TELEMETRY | {
            "PATH": os.pathsep.join([*map(str, folders), os.defpath]), "HOME": str(self.home),
            "MEMQL_KEY": self.key, "HTTP_PROXY": proxy, "HTTPS_PROXY": proxy, "NO_PROXY": "127.0.0.1,localhost",
        }  # fmt: skip

    def write(self, name: str, content: str | dict[str, Any]) -> None:
        (path := self.home / name).parent.mkdir(parents=True, exist_ok=True)
        path.write_text(content if isinstance(content, str) else json.dumps(content))

    def run(self, *command: str) -> str:
        """Run a program, and return the requests that the model got meanwhile."""
        self.model.requests.clear()
        process = subprocess.run(
            command, input="", capture_output=True, text=True, cwd=self.home, env=self.environ, timeout=RUN_SECONDS,
            check=False,
        )  # fmt: skip
        assert process.returncode == 0, process.stdout + process.stderr
        return json.dumps([request.body for request in self.model.requests], ensure_ascii=False)

    @contextmanager
    def start(self, *command: str) -> Iterator[subprocess.Popen[str]]:
        with subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, cwd=self.home, env=self.environ
        ) as process:
            try:
                yield process
            finally:
                process.terminate()
                process.communicate()

    def wait_for(self, user: User, text: str) -> None:
        """Wait until the text is a memory. Plugins record a turn after the answer."""
        wait_until(lambda: any(text in memory.text for memory in user.memories()))


def read_guide(language: str, word: str) -> str:
    """Return the example of the guide that has this word, so that the check runs what users paste."""
    return next(text for text in read_examples("guides/coding-agents.md", language) if word in text)


def check_recall(user: User, requests: str, pattern: str) -> None:
    """Check that the recalled text reached the model, and that neither it nor a scheduled prompt was learned."""
    recalled = re.findall(pattern, requests)
    assert recalled, requests[-3000:]
    print(recalled[-1].replace("\\n", "\n"))
    assert all(word in recalled[-1] for word in ("heron", "peanuts"))
    texts = [each.text for each in (*user.memories(), *user.facts())]
    assert not [text for text in texts if re.search("Oslo|French|NO_REPLY|Extract durable", text)], texts
    assert [memory.text for memory in user.memories() if "heron" in memory.text] == [STATEMENT], texts


# Codex


def set_up_codex(machine: Machine) -> None:
    config = f"""
model = "scripted"
model_provider = "scripted"
model_providers.scripted = {{name = "scripted", base_url = "{machine.model.url}"}}
chatgpt_base_url = "{machine.model.url}"
sandbox_mode = "workspace-write"
check_for_update_on_startup = false
analytics.enabled = false
feedback.enabled = false
otel.metrics_exporter = "none"
features = {{apps = false, plugins = false, remote_plugin = false, daemon_auto_start = false, daemon_updates = false}}
"""
    machine.write(".codex/config.toml", config)
    command = [*PROGRAM, "hook", "--print-settings", "codex", "--data", str(machine.db.path), "--timeout", "30"]
    machine.write(".codex/hooks.json", subprocess.check_output(command, text=True))
    machine.run("git", "init")
    for hook in list_codex_hooks(machine):  # This is what Codex stores when its user trusts them.
        config += f'[hooks.state.{json.dumps(hook["key"])}]\ntrusted_hash = "{hook["currentHash"]}"\n'
    machine.write(".codex/config.toml", config)


def list_codex_hooks(machine: Machine) -> Any:
    with machine.start("codex", "app-server") as server:
        assert server.stdout
        for message in (
            {"id": 1, "method": "initialize", "params": {"clientInfo": {"name": "check", "version": "1"}}},
            {"method": "initialized"},
            {"id": 2, "method": "hooks/list", "params": {}},
        ):
            print(json.dumps(message), file=server.stdin, flush=True)
        response = next(each for each in map(json.loads, server.stdout) if each.get("id") == 2)
        return response["result"]["data"][0]["hooks"]


def check_codex(machine: Machine) -> None:
    set_up_codex(machine)
    user = machine.db.user(f"project:{name_project(machine.home)}")
    script = "test -e database || { echo 'Error: no database' >&2; exit 3; }; echo 'Migrated to revision 7c41e9'"
    machine.write("migrate.sh", script)
    commands = ("sh migrate.sh", "touch database", "sh migrate.sh")
    machine.model.script.extend(call_tool("exec_command", cmd=command) for command in commands)
    machine.run("codex", "exec", STATEMENT)
    wait_until(lambda: user.lessons("shell", {"command": "sh migrate.sh"}, "Exit code 3\nError: no database"))

    patch = "*** Begin Patch\n*** Add File: notes.md\n+Slate or tin\n*** End Patch"
    commands = ("rm database", "sh migrate.sh", f"apply_patch <<'EOF'\n{patch}\nEOF")
    machine.model.script.extend(call_tool("exec_command", cmd=command) for command in commands)
    requests = machine.run("codex", "exec", "To which revision did migrate.sh migrate?")
    recalled = re.findall("<recalled_memory>.*?</recalled_memory>", requests)
    print(*(text.replace("\\n", "\n") for text in dict.fromkeys(recalled)), sep="\n")
    assert "7c41e9" in recalled[0]
    assert "touch database" in recalled[-1]
    assert "notes.md" in str(list(user.query("MATCH (c:AgentCall {tool: 'edit'}) RETURN c.arguments")))

    machine.run("codex", "exec", f'<scheduled-task name="daily">{SCHEDULED}</scheduled-task>')
    machine.model.script.extend(
        [call_tool("spawn_agent", "multi_agent_v1", message=SCHEDULED), *[call_tool("exec_command", cmd="sleep 5")] * 2]
    )
    machine.run("codex", "exec", "Let a subagent do it.")
    assert any(SCHEDULED in json.dumps(each.body["input"][-1].get("content")) for each in machine.model.requests)
    assert SCHEDULED in machine.run("codex", "exec", "review", SCHEDULED)

    check_recall(user, machine.run("codex", "exec", QUESTION), "<recalled_memory>.*?</recalled_memory>")


# OpenClaw


def set_up_openclaw(machine: Machine) -> None:
    config = json.loads(read_guide("json", "openclaw-mem0").replace("http://127.0.0.1:8484", machine.db.url))
    plugin = machine.programs / "js/node_modules/@mem0/openclaw-mem0"
    config["plugins"] |= {"allow": ["openclaw-mem0"], "load": {"paths": [str(plugin)]}}
    models = [{"id": "scripted", "name": "scripted", "contextWindow": 200_000}]
    provider = {"baseUrl": machine.model.url, "apiKey": "none", "api": "openai-completions", "models": models}
    agent = {"model": {"primary": "scripted/scripted"}, "skipBootstrap": True, "heartbeat": {"target": "none"}}
    auth = {"mode": "token", "token": secrets.token_hex()}
    config |= {
        "update": {"checkOnStart": False},
        "telemetry": {"enabled": False},
        "logging": {"file": str(machine.home / "openclaw.log")},
        "gateway": {"mode": "local", "bind": "loopback", "port": find_free_ports(1)[0], "auth": auth},
        "models": {"catalogRefresh": {"enabled": False}, "providers": {"scripted": provider}},
        "agents": {"defaults": agent},
    }
    machine.write(".openclaw/openclaw.json", config)


def check_openclaw(machine: Machine) -> None:
    set_up_openclaw(machine)
    user = machine.db.user("ann")
    with machine.start("openclaw", "gateway", "run") as gateway:
        assert any("[gateway] ready" in line for line in gateway.stdout or ()), "the gateway has ended"
        assert "heron" not in machine.run("openclaw", "agent", "--agent", "main", "-m", "Good morning to you.")
        machine.run("openclaw", "agent", "--agent", "main", "-m", STATEMENT)
        machine.wait_for(user, STATEMENT)

        machine.model.script.append(say("NO_REPLY"))
        machine.run("openclaw", "system", "event", "--text", SCHEDULED, "--mode", "now")
        wait_until(lambda: machine.model.requests)
        heartbeat = [each for each in machine.model.requests[0].body["messages"] if each["role"] == "user"][-2:]
        assert "Oslo" in json.dumps(heartbeat)
        user.add(heartbeat, conversation="heartbeat")  # The plugin skips it; a program of one's own might not.

        machine.run("openclaw", "agent", "--agent", "main", "-m", "My sister Ida teaches maths.")  # It resends all.
        machine.wait_for(user, "Ida")
        requests = machine.run("openclaw", "agent", "--session-key", "agent:main:second", "-m", QUESTION)
        assert "Good morning" not in re.sub("<relevant-memories>.*?</relevant-memories>", "", requests)
        check_recall(user, requests, "<relevant-memories>.*?</relevant-memories>")


# Hermes


def check_hermes(machine: Machine) -> None:
    model = {"provider": "custom", "default": "scripted", "base_url": machine.model.url, "context_length": 200_000}
    config = {
        "model": model | {"api_key": "none"},
        "model_catalog": {"enabled": False},
        "security": {"tirith_enabled": False, "allow_lazy_installs": False},
        "auxiliary": {"title_generation": {"enabled": False}},
    }
    machine.write(".hermes/config.yaml", config)
    settings = read_guide("ini", "MEM0_HOST").replace("http://127.0.0.1:8484", machine.db.url)
    machine.write(".hermes/.env", settings.replace("mk_…", machine.key))
    machine.run(*read_guide("sh", "hermes config").split())
    user = machine.db.user("ann")

    assert "<memory-context>" not in machine.run("hermes", "chat", "--quiet", "-q", STATEMENT)
    machine.wait_for(user, STATEMENT)
    machine.run("hermes", "chat", "--quiet", "-q", f'<scheduled-task name="daily">{SCHEDULED}</scheduled-task>')
    requests = machine.run("hermes", "chat", "--quiet", "-q", QUESTION)
    check_recall(user, requests, "<memory-context>.*?</memory-context>")


# Open WebUI


@contextmanager
def serve_open_webui(machine: Machine) -> Iterator[httpx.Client]:
    settings = {
        "DATA_DIR": machine.home, "WEBUI_SECRET_KEY": secrets.token_hex(), "OFFLINE_MODE": "true",
        "ENABLE_OLLAMA_API": "false", "OPENAI_API_BASE_URL": machine.model.url, "RAG_EMBEDDING_ENGINE": "openai",
        "OPENAI_API_CONFIGS": json.dumps({"0": {"model_ids": ["scripted"]}}), "BYPASS_MODEL_ACCESS_CONTROL": "true",
    }  # fmt: skip
    (port,) = find_free_ports(1)
    command = [f"{machine.programs}/owui/bin/open-webui", "serve", "--host=127.0.0.1", f"--port={port}"]
    with (
        machine.start("env", *(f"{name}={value}" for name, value in settings.items()), *command) as server,
        httpx.Client(base_url=f"http://127.0.0.1:{port}/api", timeout=RUN_SECONDS, trust_env=False) as client,
    ):
        threading.Thread(target=list, args=[server.stdout], daemon=True).start()  # Its log would fill the pipe.

        def is_ready() -> bool:
            assert server.poll() is None, "Open WebUI has ended"
            with suppress(httpx.ConnectError):
                return client.get("/version").is_success
            return False

        wait_until(is_ready)
        yield client


def check_open_webui(machine: Machine) -> None:
    with serve_open_webui(machine) as client:

        def post(path: str, account: dict[str, str] | None, **body: object) -> Any:
            response = client.post(path, json=body, headers=account and {"Authorization": f"Bearer {account['token']}"})
            assert response.is_success, response.text
            return response.json()

        def chat(account: dict[str, str], server: str, tool: str, **arguments: object) -> str:
            """Return what the model gets back from a tool in a new chat."""
            machine.model.requests.clear()
            machine.model.script.append(call_tool(tool, **arguments))
            chat_id, messages = post("/v1/chats/new", account, chat={})["id"], [{"role": "user", "content": "Hello"}]
            turn = {"model": "scripted", "messages": messages, "stream": True, "tool_ids": [server]}
            post("/chat/completions", account, chat_id=chat_id, id="answer", **turn)
            wait_until(lambda: len(machine.model.requests) > 1)
            return str(machine.model.requests[1].body["messages"][-1]["content"])

        password = secrets.token_hex()
        ann = post("/v1/auths/signup", None, name="Ann", email="ann@example.com", password=password)
        ben = post("/v1/auths/add", ann, name="Ben", email="ben@example.com", password=password, role="admin")
        common = {"auth_type": "bearer", "key": machine.key, "headers": {"X-MemQL-Principal": "{{USER_ID}}"}}
        config = {"enable": True, "function_name_filter_list": "add_messages,get_context,search,list_tasks,forget"}
        mcp_url = f"{machine.db.url}/mcp?results=text"
        servers = [
            {"url": machine.db.url, "path": "openapi.json", "config": config, "info": {"id": "rest"}},
            {"url": mcp_url, "path": "", "type": "mcp", "config": {"enable": True}, "info": {"id": "m"}},
        ]
        post("/v1/configs/tool_servers", ann, TOOL_SERVER_CONNECTIONS=[common | server for server in servers])

        chat(ann, "server:rest", "add_messages", messages=[{"role": "user", "content": STATEMENT}])
        assert "erase_user" not in json.dumps(machine.model.requests[0].body["tools"])
        user = machine.db.user(ann["id"])
        machine.wait_for(user, STATEMENT)
        check_recall(user, chat(ann, "server:rest", "get_context", question=QUESTION), "(?s).+")
        check_recall(user, chat(ann, "server:mcp:m", "m_search", text=QUESTION), "(?s).+")
        assert "heron" not in chat(ben, "server:rest", "get_context", question=QUESTION)
        assert "WRONG_PRINCIPAL" in chat(ben, "server:rest", "get_context", question=QUESTION, user=ann["id"])


# n8n


def run_workflow(machine: Machine, prompt: str) -> str:
    """Run a workflow that searches, asks the model, and adds the prompt."""
    credentials = {"mem0Api": {"id": "memql", "name": "memql"}}
    mem0 = {"type": "CUSTOM.mem0", "typeVersion": 1, "credentials": credentials, "alwaysOutputData": True}
    content = "$('search').all().map(item => item.json.memory).join(' ')"
    body = f"={{{{ JSON.stringify({{messages: [{{role: 'system', content: {content}}}]}}) }}}}"
    request = {"method": "POST", "url": f"{machine.model.url}/chat/completions", "sendBody": True}
    nodes: dict[str, dict[str, Any]] = {
        "start": {"type": "n8n-nodes-base.manualTrigger", "typeVersion": 1, "parameters": {}},
        "search": mem0 | {"parameters": {"operation": "search", "userId": "ann", "query": prompt}},
        "model": {
            "type": "n8n-nodes-base.httpRequest", "typeVersion": 4.2, "executeOnce": True,
            "parameters": request | {"specifyBody": "json", "jsonBody": body},
        },
        "add": mem0 | {"parameters": {"userId": "ann", "messages": {"message": [{"role": "user", "content": prompt}]}}},
    }  # fmt: skip
    links = {name: {"main": [[{"node": next_, "type": "main", "index": 0}]]} for name, next_ in pairwise(nodes)}
    placed = [node | {"id": name, "name": name, "position": [0, 0]} for name, node in nodes.items()]
    machine.write("workflow.json", {"id": "turn", "name": "turn", "nodes": placed, "connections": links})
    machine.run("n8n", "import:workflow", "--input=workflow.json")
    return machine.run("n8n", "execute", "--id=turn")


def check_n8n(machine: Machine) -> None:
    (folder := machine.home / ".n8n" / "custom").mkdir(parents=True)
    (folder / "mem0").symlink_to(machine.programs / "n8n/node_modules/@mem0/n8n-nodes-mem0/dist")
    data = {"apiKey": machine.key, "baseUrl": machine.db.url}
    machine.write("key.json", json.dumps([{"id": "memql", "name": "memql", "type": "mem0Api", "data": data}]))
    machine.run("n8n", "import:credentials", "--input=key.json")
    assert "heron" not in run_workflow(machine, STATEMENT)
    check_recall(machine.db.user("ann"), run_workflow(machine, QUESTION), ".+")


CHECKS = {
    "codex": check_codex, "openclaw": check_openclaw, "hermes": check_hermes, "open-webui": check_open_webui,
    "n8n": check_n8n,
}  # fmt: skip


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("agents", nargs="*", help=f"of {', '.join(CHECKS)}; by default all")
    parser.add_argument("--folder", type=Path, default=CACHE / "agents", help="where the agents are installed")
    options = parser.parse_args()
    if unknown := set(options.agents) - set(CHECKS):
        parser.error(f"no check for {', '.join(unknown)}")
    for name in options.agents or CHECKS:
        install(programs := options.folder.resolve(), name)
        with tempfile.TemporaryDirectory() as home, serve_api(say(ANSWER)) as model, memql.open() as db:
            key = db.graphql(CREATE_KEY)["createKey"]["secret"]
            CHECKS[name](Machine(programs, Path(home), model, db, key))
        print(f"Passed: {name}\n", flush=True)


if __name__ == "__main__":
    main()

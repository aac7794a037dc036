"""Run the path of a language model against a real llama.cpp. It checks the protocol, and not the quality of facts.

python -m tests.soak.local_model [--model FILE]
"""

import argparse
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import httpx

import memql
from server.installation import PROGRAM
from tests.harness.servers.free_ports import find_free_ports

CACHE = Path.home() / ".cache" / "memql-test-servers"
ENVIRON = os.environ | {"HF_HUB_DISABLE_TELEMETRY": "1", "MKL_NUM_THREADS": "1", "OMP_NUM_THREADS": "1"}
CALL_SECONDS = 900
TYPES = """
type Company @extract { name: String! @name, founded: Int, seat: Place @relationship(type: "IN", direction: OUT) }
type Place @extract { name: String! @name }
"""


def wait_until(condition: Callable[[], object]) -> None:
    """Poll rarely, to leave the processor to the model."""
    deadline = time.monotonic() + CALL_SECONDS
    while not condition():
        assert time.monotonic() < deadline, "the condition did not become true in time"
        time.sleep(1)


def install_server() -> str:
    if program := shutil.which("llama-server"):
        return program
    folder = CACHE / "llama.cpp"
    if not (folder / "bin" / "llama-server").exists():
        if not shutil.which("micromamba"):
            sys.exit("Put llama-server or micromamba on PATH.")
        subprocess.run(
            ["micromamba", "create", "-qy", "-p", folder, "-c", "conda-forge", "llama.cpp=*=cpu*"], check=True
        )
    return str(folder / "bin" / "llama-server")


def install_model() -> Path:
    file = CACHE / "smollm2-135m.gguf"
    if not file.exists():
        CACHE.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory() as folder:
            for command in (
                [os.path.realpath(sys.executable), "-m", "venv", folder],
                [f"{folder}/bin/pip", "install", "--quiet", "gguf", "safetensors", "huggingface-hub"],
                [f"{folder}/bin/python", "-P", str(Path(__file__).with_name("smollm_gguf.py")), str(file)],
            ):
                subprocess.run(command, env=ENVIRON, check=True)
    return file


@dataclass(frozen=True)
class LlamaServer:
    process: subprocess.Popen[bytes]
    url: str

    def is_ready(self) -> bool:
        assert self.process.poll() is None, f"this has ended: {self.process.args!r}"
        try:
            return httpx.get(f"{self.url}/health", trust_env=False).is_success
        except httpx.TransportError:
            return False

    def create_settings(self, seconds: float = CALL_SECONDS) -> dict[str, str | float]:
        return {
            "language_model": "openai", "llm.base_url": f"{self.url}/v1", "llm.model": "local", "llm.temperature": 0,
            "llm.output_tokens": 700, "llm.timeout_seconds": seconds,
        }  # fmt: skip

    def try_model(self, *arguments: str, seconds: float = CALL_SECONDS) -> str:
        """Return what `memql model try` reports beside the facts."""
        options = [f"--set={name}={value}" for name, value in self.create_settings(seconds).items()]
        command = [*PROGRAM, "model", "try", *(arguments or ["I moved to Porto."]), *options]
        report = subprocess.run(command, stderr=subprocess.PIPE, text=True, check=False).stderr
        print(report, end="")
        return report


@contextmanager
def run_server(model: Path, context_tokens: int) -> Iterator[LlamaServer]:
    (port,) = find_free_ports(1)
    options = f"--host 127.0.0.1 --port {port} -t 1 -np 1 -c {context_tokens} -fa off --log-disable".split()
    with subprocess.Popen([install_server(), "-m", model, *options], env=ENVIRON) as process:
        try:
            server = LlamaServer(process, f"http://127.0.0.1:{port}")
            wait_until(server.is_ready)
            yield server
        finally:
            process.kill()


def check_small_context(server: LlamaServer) -> None:
    assert re.search(r"LLM_REFUSED.* [\d,]+ tokens.* holds 1,024", server.try_model())


def check_paused_server(server: LlamaServer) -> None:
    server.process.send_signal(signal.SIGSTOP)
    assert server.try_model(seconds=2).count("LLM_LATE") == 1
    with memql.open(settings=server.create_settings(seconds=2)) as db:
        ann = db.user("ann", name="Ann")
        ann.add("I'm allergic to peanuts.")
        wait_until(lambda: "allergic to peanuts" in str(ann.profile()))


def check_valid_reply(server: LlamaServer) -> None:
    report = server.try_model()
    assert "calls: 1," in report
    assert not re.search("LLM_(REPLY|CUT|REFUSED)|cut off", report)


def check_types(server: LlamaServer) -> None:
    with tempfile.NamedTemporaryFile("w", suffix=".graphql") as file:
        file.write(TYPES)
        file.flush()
        report = server.try_model("Norvik was founded in 1993.", "--types", file.name)
    assert "calls: 1," in report, "a refused schema would take further calls"
    assert not re.search("LLM_(REPLY|REFUSED)", report)  # A model this small may go on until it is cut off.


def check_conversation(server: LlamaServer) -> None:
    with memql.open(settings=server.create_settings(), timeout=CALL_SECONDS) as db:
        ann = db.user("ann", name="Ann")
        ann.add("I'm allergic to peanuts.")
        wait_until(ann.facts)
        print(facts := [fact.text for fact in ann.facts()])
        assert "peanuts" in str(facts), "from the model, or else from the parser"
        print(answer := ann.ask("What am I allergic to?").text)
        assert answer.strip()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--model", type=Path, metavar="FILE", help="default: SmolLM2-135M-Instruct")
    model = parser.parse_args().model or install_model()
    for context_tokens, checks in (
        (1_024, (check_small_context, check_paused_server)),
        (4_096, (check_valid_reply, check_types, check_conversation)),
    ):
        with run_server(model, context_tokens) as server:
            for check in checks:
                started_at = time.monotonic()
                check(server)
                print(f"Passed: {check.__name__}, {time.monotonic() - started_at:.0f} s", flush=True)


if __name__ == "__main__":
    main()

"""Let espeak-ng speak and whisper-tiny transcribe, behind a local API, and find the words with contexts.

python -m tests.soak.real_speech
"""

import base64
import json
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import memql
from memql.client import User
from tests.harness.attachment_api import AttachmentApi, serve_attachment_api
from tests.soak.local_model import CACHE, ENVIRON, wait_until

SENTENCES = (
    ("I keep the spare key in the garden.", "Where is the spare key?", "garden"),
    ("My mother loves yellow flowers.", "What should I buy for my mum?", "flowers"),
    ("I live in London.", "Where do I live?", "london"),
)
"""What is said, a request, and a word that its context must have."""
WAV_HEADER_BYTES, ESPEAK_RATE = 44, 22_050


def install_whisper() -> Path:
    python = CACHE / "whisper" / "bin" / "python"
    if not python.exists() or subprocess.run([python, "-c", "import torch, transformers"], check=False).returncode:
        subprocess.run([os.path.realpath(sys.executable), "-m", "venv", CACHE / "whisper"], check=True)
        subprocess.run([python, "-m", "pip", "install", "-q", "torch==2.13.0", "transformers", "numpy"], check=True)
    return python


@contextmanager
def serve_whisper(folder: Path) -> Iterator[AttachmentApi]:
    command = [str(install_whisper()), "-P", str(Path(__file__).with_name("whisper_files.py"))]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=ENVIRON) as whisper:

        def transcribe(content: bytes) -> str:
            assert whisper.stdin
            assert whisper.stdout
            (folder / "upload.wav").write_bytes(content)
            print(folder / "upload.wav", file=whisper.stdin, flush=True)
            return str(json.loads(whisper.stdout.readline()))

        with serve_attachment_api(transcribe) as api:
            yield api


def speak(text: str, folder: Path, *, is_bare: bool) -> dict[str, object]:
    """Return a message with a WAV file as OpenAI has it, or with bare samples as Gemini has them."""
    subprocess.run(["espeak-ng", "-v", "en-us", "-s", "140", "-w", folder / "speech.wav", text], check=True)
    data = base64.b64encode((folder / "speech.wav").read_bytes()[WAV_HEADER_BYTES * is_bare :]).decode()
    if is_bare:
        return {"role": "user", "parts": [{"inlineData": {"mimeType": f"audio/pcm;rate={ESPEAK_RATE}", "data": data}}]}
    return {"role": "user", "content": [{"type": "input_audio", "input_audio": {"data": data, "format": "wav"}}]}


def check_contexts(ann: User) -> None:
    for _, request, word in SENTENCES:
        print(request, text := ann.context(request).text, "", sep="\n")
        assert any(word in line.lower() and "transcribed by a model" in line for line in text.splitlines())


def main() -> None:
    if not shutil.which("espeak-ng"):
        sys.exit("Put espeak-ng on PATH.")
    with tempfile.TemporaryDirectory() as name, serve_whisper(folder := Path(name)) as api:
        settings = {"transcription.base_url": api.url, "transcription.model": "openai/whisper-tiny"}
        with memql.open(folder / "data", settings=settings) as db:
            ann = db.user("ann", name="Ann")
            for number, (sentence, _, _) in enumerate(SENTENCES):
                ann.add([speak(sentence, folder, is_bare=number == 1), {"role": "assistant", "content": "Noted."}])
            wait_until(lambda: len(ann.memories(where={"category": "transcription"})) == len(SENTENCES))
            check_contexts(ann)
        with memql.open(folder / "data", settings=settings) as db:
            check_contexts(db.user("ann", name="Ann"))
        assert len(api.received) == len(SENTENCES), "no call is repeated after a restart"
    print("Passed")


if __name__ == "__main__":
    main()

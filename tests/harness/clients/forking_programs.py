"""Programs that fork while they have a client: `python -m tests.harness.clients.forking_programs FUNCTION DIRECTORY`.

Each has a process of its own, since that of the tests has threads. In the directory, each of `USERS` has one memory.
"""

import asyncio
import json
import multiprocessing
import os
import signal
import sys
import threading
import time
from contextlib import suppress
from pathlib import Path

import httpx

import memql
from memql.client import InvalidInputError, UnavailableError, local_server

USERS = ("ann", "bob", "cleo")
REQUESTS = USERS * 15
SECONDS = 60
FORK = multiprocessing.get_context("fork")
_inherited = {}


def to_memory(user):
    return f"The locker belongs to {user}."


def read_locker(db, user):
    return db.user(user).context("locker").hits[0].text


def _call_inherited(argument):
    return _inherited["function"](argument)


def map_in_pool(function, arguments):
    _inherited["function"] = function
    with FORK.Pool(len(USERS)) as pool:
        return pool.map_async(_call_inherited, arguments, chunksize=1).get(SECONDS)


def check_reads(read):
    assert read("ann") == to_memory("ann")  # This leaves an open connection.
    assert map_in_pool(read, REQUESTS) == list(map(to_memory, REQUESTS))
    assert read("bob") == to_memory("bob")


def opened(path):
    with memql.open(path) as db:
        check_reads(lambda user: read_locker(db, user))


class WrappingTransport(httpx.BaseTransport):
    def __init__(self):
        self.inner = httpx.HTTPTransport()

    def handle_request(self, request):
        return self.inner.handle_request(request)


def own_http_client(path):
    headers = {"authorization": f"Bearer {_read_key(path)}"}
    http = httpx.Client(headers=headers, mounts={"http://": WrappingTransport()}, trust_env=False)
    with memql.open(path) as server, memql.connect(server.url, http=http) as db:
        check_reads(lambda user: read_locker(db, user))


def asynchronous(path):
    db, runners = memql.open_async(path), {}

    def run(coroutine):
        return runners.setdefault(os.getpid(), asyncio.Runner()).run(coroutine)

    check_reads(lambda user: run(db.user(user).context("locker")).hits[0].text)
    map_in_pool(lambda _: run(db.aclose()), [None])
    assert run(db.user("ann").memories())


def generated(path):
    from client import SyncClient  # The test has generated it in the current directory.

    def read(user):
        return client.acting_for(user).rows(query="MATCH (m:Memory) RETURN m.text").memql.rows[0][0]

    with memql.open(path) as server, SyncClient(server.url, token=_read_key(path)) as client:
        check_reads(read)


def error_in_worker(path):
    codes = []
    with memql.open(path) as db:
        try:
            map_in_pool(db.user("ann").remember, [""])
        except InvalidInputError as error:
            codes = [problem.code for problem in error.problems]
    assert codes == ["EMPTY"]


def live_query(path):
    with memql.open(path) as db:
        tables = db.live("MATCH (g:Goal) RETURN g.title")
        assert len(next(tables)) == 0
        db.execute("REMEMBER (g:Goal {title: 'Row'})")
        assert map_in_pool(lambda _: len(next(tables)), [None]) == [1]
        assert len(next(tables)) == 1


def held_locks(path):
    """A thread waits for a server to start, with all the locks that this takes, while another forks."""
    os.mkfifo("starting")
    server = local_server.LocalServer("data", program=["sh", "-c", "cat starting"])

    def find():
        with suppress(UnavailableError):
            server.find()

    def pause_after_spawn(frame, event, function):
        """As on a busy machine, let the fork come while `subprocess.Popen` still has the pipe to its child."""
        if event == "c_return" and function.__name__ == "fork_exec":
            time.sleep(0.5)

    threading.setprofile(pause_after_spawn)
    threading.Thread(target=find).start()
    with Path("starting").open("wb") as pipe:  # The program ends when this is closed.
        Path("starting").unlink()
        child = FORK.Process(target=lambda: (pipe.close(), find()), daemon=True)
        child.start()
    child.join(SECONDS)
    assert child.exitcode == 0


def temporary_directory(path):
    """Only the child has used it, and has closed it. Then the parent is killed."""
    db = memql.open_async(settings={"embedder": "none"}, program=json.loads(os.environ["PROGRAM"]))

    async def use_and_close():
        async with db:
            await db.user("ann").remember("The gate is red.")
        return db.url

    (url,) = map_in_pool(lambda _: asyncio.run(use_and_close()), [None])
    assert len(asyncio.run(db.user("ann").memories())) == 1
    assert db.url == url, "it is the same server"
    os.write(1, bytes(db.path))
    os.kill(os.getpid(), signal.SIGKILL)


def create_application(path):
    """Return a WSGI application that responds to /USER with its process and that user's memory."""
    db = memql.open(path)
    read_locker(db, "ann")

    def respond(environ, start_response):
        text = read_locker(db, environ["PATH_INFO"][1:])
        start_response("200 OK", [])
        return [json.dumps([os.getpid(), text]).encode()]

    return respond


def _read_key(path):
    return Path(path, "admin.key").read_text().strip()


if __name__ == "__main__":
    globals()[sys.argv[1]](sys.argv[2])

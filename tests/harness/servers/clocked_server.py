"""A server with the default models in a thread of this process, whose clock a test can set forward."""

import socket
import threading
from contextlib import ExitStack
from functools import cache

import uvicorn

import memql
from engine.embedding.adapted_minilm import open_reader
from engine.embedding.minilm import MiniLM
from engine.environment import Environment
from engine.runtime.clock import SystemClock
from engine.tenant.registry import TenantRegistry
from engine.text.parsing.extractor import ParserFactExtractor
from engine.text.time_expressions import DAY
from server.config.settings import Settings
from server.graphql.schema import make_schema
from server.http.app import make_app
from tests.harness.minilm_model import MODEL, needs_model
from tests.harness.parser_model import load_parser, needs_parser
from tests.harness.waiting import MAX_SECONDS

NEEDS_MODELS = [needs_model, needs_parser]


class _ShiftedClock(SystemClock):
    shift = 0

    def now(self):
        return super().now() + self.shift


@cache
def _load_models_and_schema():
    return MiniLM(MODEL), open_reader(MODEL), make_schema(Settings().requests)


class ClockedServer:
    """`db` is the client of an administrator."""

    def __init__(self, directory, **limits):
        self.directory, self._clock = directory, _ShiftedClock()
        self._settings = Settings(data=directory, console=None, processes=1, limits=limits)
        self._stack = ExitStack()

    def __enter__(self):
        (embedder, reader, schema), parser = _load_models_and_schema(), load_parser()
        models = {"embedder": embedder, "reader": reader, "parser": parser, "extractor": ParserFactExtractor(parser)}
        environment = Environment(self._clock, self._settings.limits, consolidate=True, **models)
        app = make_app(self._settings, TenantRegistry(self.directory, environment), self._clock, schema=schema)
        server = uvicorn.Server(uvicorn.Config(app, log_config=None, ws="none"))
        listener = self._stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        url = f"http://127.0.0.1:{listener.getsockname()[1]}"
        thread = threading.Thread(target=server.run, args=([listener],))
        thread.start()
        self._stack.callback(thread.join)
        self._stack.callback(setattr, server, "should_exit", True)
        self.db = self._stack.enter_context(memql.connect(url, timeout=MAX_SECONDS))
        return self

    def __exit__(self, *_):
        self._stack.close()

    def restart(self):
        self._stack.close()
        self.__enter__()

    def pass_days(self, days):
        self._clock.shift += days * DAY

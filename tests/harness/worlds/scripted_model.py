"""A tenant whose language model replies as a test has written down. It tests the protocol, never the quality."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any

from engine.embedding.contract import Embedder
from engine.memory.llm.language_model import LanguageModel
from engine.memory.llm.model_extractor import ModelFactExtractor
from engine.model.commands import EventInput, RecordEvents
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.model.state import ItemState
from engine.runtime.clock import SystemClock
from tests.harness.chat_api import OPTIONS, Data, chat_response, read_data
from tests.harness.embedding_api import RequestHandler, serve_api
from tests.harness.waiting import wait_until
from tests.harness.worlds.consolidation import ADA, World


class ScriptedWorld(World):
    """`reply` has the entries for all events, and `pair_verdict` is the verdict on every pair. An entry refers to what
    is known by its text, name or title. Without `passages`, all words are the speaker's own."""

    def __init__(self, directory: Path, embedder: Embedder | None = None) -> None:
        self.url = ""
        self.reply: dict[str, list[Data]] = {}
        self.pair_verdict: Data = {"verdict": "none"}
        self.documents: list[Data] = []
        super().__init__(directory, embedder)

    def use_model(self, fallback=None, **options: Any) -> None:
        model = LanguageModel(replace(OPTIONS, base_url=self.url, attempts=1, **options), SystemClock())
        self.extractor = ModelFactExtractor(model, SystemClock(), fallback=fallback)
        self.reopen()

    def say(self, *texts: str, principal: Principal = ADA, **reply: list[Data]) -> str:
        """Record messages of Ada, wait until the model has read them, and return the id of the last one."""
        self.reply = reply
        events = tuple(EventInput(content=text, author="Ada") for text in texts)
        receipt = self.tenant.write_sync(RecordEvents(stream=principal.id, events=events), principal)
        assert isinstance(receipt, Receipt), receipt
        self.wait_for_facts()
        return receipt.ids[-1]

    def wait_for_facts(self) -> None:
        self.read(lambda view: view.position)
        wait_until(lambda: self.tenant.columns.state["facts_read"] == self.tenant.columns.state["consolidated"])

    def fact_texts(self) -> list[str]:
        return sorted(str(fact.properties["text"]) for fact in self.items_of_kind("Fact"))

    def proposals(self, category: str) -> list[ItemState]:
        return [each for each in self.items_of_kind("Proposal") if each.properties.get("category") == category]

    def respond(self, handler: RequestHandler) -> None:
        data = read_data(handler.recorded_request)
        reply: Data = {"facts": []}
        if "pairs" in data:
            quotes = ({"pair": pair["number"], "quote": pair["message"]["text"]} for pair in data["pairs"])
            reply = {"verdicts": [quote | {"reason": "So it says."} | self.pair_verdict for quote in quotes]}
        elif "events" in data:
            known = [*data["known"], *data.get("entities", ()), *data.get("amounts", ()), *data.get("plans", ())]
            reply["passages"] = [
                {"quote": it["text"][:20], "event": it["number"], "source": "own"} for it in data["events"]
            ]
            ids = {each.get("text") or each.get("name") or each["title"]: each["id"] for each in known}
            for part, entries in self.reply.items():
                reply[part] = [
                    entry
                    | {name: ids[entry[name]] for name in ("old", "new", "id") if entry.get(name) in ids}
                    | ({"ids": [ids[each] for each in entry["ids"]]} if "ids" in entry else {})
                    for entry in entries
                ]
        self.documents += [data] if data.keys() & {"events", "pairs"} else []
        chat_response(reply)(handler)


@contextmanager
def open_scripted_world(directory: Path, embedder: Embedder | None = None) -> Iterator[ScriptedWorld]:
    world = ScriptedWorld(directory, embedder)
    with serve_api(world.respond) as api:
        world.url = api.url
        try:
            world.use_model()
            yield world
        finally:
            world.tenant.close()

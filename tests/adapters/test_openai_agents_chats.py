"""The shared cases, with the guardrails and the compaction of the OpenAI Agents SDK."""

import asyncio
import uuid
from contextlib import suppress
from types import SimpleNamespace

import pytest
from agents import (
    Agent,
    GuardrailFunctionOutput,
    InputGuardrail,
    InputGuardrailTripwireTriggered,
    RunConfig,
    Runner,
    function_tool,
)
from agents.memory import OpenAIResponsesCompactionSession
from agents.testing import ScriptedModel, assistant_message, function_call
from chat_cases import ALLERGY, DISCOUNT, SUMMARY, TOOL_CALL, GuardedChatCases, read_pantry

from memql.adapters.openai_agents import MemQLContext, MemQLSession

COMPACTION = {"type": "compaction", "id": "cmp_1", "encrypted_content": SUMMARY}


async def check_input(context, agent, items):
    await asyncio.sleep(0.1)  # The model is faster.
    return GuardrailFunctionOutput(None, items[-1]["content"] == DISCOUNT)


def to_retained(text):
    return {"type": "message", "role": "user", "content": [{"type": "input_text", "text": text}]}


class Cases(GuardedChatCases):
    is_streamed, is_parallel, tracing = False, True, None
    stores_all_calls = True
    compacts = True

    @property
    def session(self):
        session = MemQLSession(self.user, self.conversation, calls=self.calls)

        async def compact(**request):
            output = [to_retained(text) for role, text in self.history if role == "user"]
            return SimpleNamespace(output=[*output, COMPACTION], usage=None)

        client = SimpleNamespace(responses=SimpleNamespace(compact=compact))
        compacting = OpenAIResponsesCompactionSession(
            self.conversation, session, client=client, compaction_mode="input"
        )
        return compacting if self.compacts else session

    def respond(self, call):
        step = self.take_step(call.input)
        call = function_call("read_pantry", {}, call_id=uuid.uuid4().hex)
        return [call if step is TOOL_CALL else assistant_message(step, item_id=uuid.uuid4().hex)]

    def run(self, text):
        model = ScriptedModel([{"responder": self.respond}] * len(self.steps))
        guardrail = InputGuardrail(check_input, run_in_parallel=self.is_parallel)
        agent = Agent(name="cook", model=model, tools=[function_tool(read_pantry)], input_guardrails=[guardrail])
        config = RunConfig(call_model_input_filter=MemQLContext(self.user), tracing=self.tracing)
        options = {"session": self.session, "run_config": config, "max_turns": 20}

        async def stream():
            async for _ in Runner.run_streamed(agent, text, **options).stream_events():
                pass

        with suppress(InputGuardrailTripwireTriggered):
            asyncio.run(stream() if self.is_streamed else Runner.run(agent, text, **options))

    def summarize(self):
        asyncio.run(self.session.run_compaction({"force": True}))

    def rewind(self):
        while asyncio.run(self.session.pop_item()).get("role") != "user":
            pass

    @pytest.mark.parametrize("count", [1, 12])
    def test_calls_of_a_turn_that_is_run_again(self, count):
        self.compacts = False  # A compacted turn can't be popped.
        super().test_calls_of_a_turn_that_is_run_again(count)

    def count_kept_calls(self, first, second):
        return second  # The program has popped the others.

    @pytest.mark.parametrize("tracing", [None, {"include_task_and_turn_spans": False}])
    def test_guardrail_before_the_model(self, tracing):
        self.is_parallel, self.tracing = False, tracing
        self.test_blocked_input()
        assert [item["content"] for item in asyncio.run(self.session.get_items())[:2]] == [DISCOUNT, ALLERGY]


class TestStreamedRuns(Cases):
    is_streamed = True


class TestRuns(Cases):
    def test_compacted_history_is_read_and_popped(self):
        for text in (ALLERGY, "I live in Porto."):
            self.say(text, "Noted.")
            self.summarize()
        items = [to_retained(ALLERGY), to_retained("I live in Porto."), COMPACTION]
        assert [asyncio.run(self.session.get_items(limit)) for limit in (None, 2, 0)] == [items, items[1:], []]
        assert [asyncio.run(self.session.pop_item()) for _ in range(4)] == [*items[::-1], None]
        assert self.user.facts() == []

    def test_erased_message_leaves_no_copy(self, memql_db):
        self.say("My locker word is quillwort.", "Noted.")
        self.summarize()
        self.user.erase(self.read_remembered()[0].id)
        assert asyncio.run(self.session.get_items()) == [COMPACTION]
        journals = [path for path in memql_db.path.rglob("journal*") if path.is_file()]
        assert journals
        assert not [path for path in journals if b"quillwort" in path.read_bytes()]

    def test_forget_request_finds_its_message(self):
        self.say(ALLERGY, "Noted.")
        self.say("Please forget that.", "Done.")
        assert "peanuts" not in self.user.context("What am I allergic to?").text

    def test_what_a_program_adds_needs_no_answer(self):
        asyncio.run(self.session.add_items([{"role": "user", "content": ALLERGY}]))
        self.check(ALLERGY)

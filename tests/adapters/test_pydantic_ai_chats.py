"""The shared cases, with Pydantic AI's adapters for web chats and its processors of histories."""

import asyncio
import json

from chat_cases import ALLERGY, DISCOUNT, SUMMARY, TOOL_CALL, GuardedChatCases, read_pantry
from pydantic_ai import (
    Agent,
    DeferredToolRequests,
    DeferredToolResults,
    ModelRequest,
    ModelResponse,
    ModelRetry,
    TextPart,
    Tool,
    ToolCallPart,
)
from pydantic_ai.capabilities import AbstractCapability, ProcessHistory
from pydantic_ai.exceptions import SkipModelRequest
from pydantic_ai.models.function import DeltaToolCall, FunctionModel
from pydantic_ai.ui.ag_ui import AGUIAdapter
from pydantic_ai.ui.vercel_ai import VercelAIAdapter

from memql.adapters.pydantic_ai import MemQLCapability


class Guardrail(AbstractCapability):
    async def before_model_request(self, ctx, request_context):
        if DISCOUNT in str(ctx.messages[-1]):
            raise SkipModelRequest(ModelResponse([TextPart("Refused.")]))
        return request_context


def shorten(messages):
    return [ModelRequest.user_text_prompt(SUMMARY), *messages[-4:]] if len(messages) > 10 else messages


class Cases(GuardedChatCases):
    def create_agent(self, tool=read_pantry, processor=shorten, **options):
        def respond(messages, info):
            step = self.take_step(messages)
            return ModelResponse([ToolCallPart("read_pantry", {}) if step is TOOL_CALL else TextPart(step)])

        async def stream(messages, info):
            step = self.take_step(messages)
            yield {0: DeltaToolCall("read_pantry", "{}")} if step is TOOL_CALL else step

        capabilities = [MemQLCapability(self.user, calls=self.calls), Guardrail(), ProcessHistory(processor)]
        return Agent(FunctionModel(respond, stream_function=stream), tools=[tool], capabilities=capabilities, **options)

    def read_history(self):
        return [
            ModelRequest.user_text_prompt(text) if role == "user" else ModelResponse([TextPart(text)])
            for role, text in self.history
        ]

    def post(self, adapter, body):
        async def stream():
            async for _ in adapter(
                self.create_agent(), adapter.build_run_input(json.dumps(body).encode())
            ).run_stream():
                pass

        asyncio.run(stream())


class TestPrompt(Cases):
    def run(self, text):
        self.create_agent().run_sync(text, message_history=self.read_history(), conversation_id=self.conversation)

    def resume(self, first, second, *, is_approved=False):
        self.steps = [TOOL_CALL, "Noted."]
        agent = self.create_agent(Tool(read_pantry, requires_approval=True), output_type=[str, DeferredToolRequests])
        result = agent.run_sync(first)
        verdict = DeferredToolResults(approvals={result.output.approvals[0].tool_call_id: is_approved})
        agent.run_sync(second, message_history=result.all_messages(), deferred_tool_results=verdict)

    def test_prompt_with_a_denied_approval(self):
        self.resume("Order satay.", f"No, stop. {ALLERGY}")
        self.check("Order satay.", f"No, stop. {ALLERGY}", "Noted.")
        assert [failed for _, failed in self.read_calls()] == [True]

    def test_resumed_turn_is_recorded_once(self):
        self.resume(ALLERGY, None, is_approved=True)
        self.check(ALLERGY, "Noted.")
        assert self.read_calls() == [(read_pantry(), False)]

    def test_failed_call(self):
        def read_locked() -> str:
            raise ModelRetry("The door is locked")

        self.steps = [TOOL_CALL, "Sorry."]
        self.create_agent(Tool(read_locked, name="read_pantry")).run_sync("Look.")
        assert self.read_calls() == [("The door is locked", True)]

    def test_redacted_words_are_not_recorded(self):
        self.steps = ["Noted."]
        agent = self.create_agent(processor=lambda _: [ModelRequest.user_text_prompt(ALLERGY)])
        agent.run_sync(f"{ALLERGY} My locker is 4471.")
        self.check(ALLERGY, "Noted.")


class TestHistoryAlone(Cases):
    def run(self, text):
        history = [*self.read_history(), ModelRequest.user_text_prompt(text)]
        self.create_agent().run_sync(message_history=history, conversation_id=self.conversation)


class TestVercelChat(Cases):
    def run(self, text):
        messages = [
            {"id": str(n), "role": role, "parts": [{"type": "text", "text": each} if isinstance(each, str) else each]}
            for n, (role, each) in enumerate([*self.history, ("user", text)])
        ]
        self.post(VercelAIAdapter, {"trigger": "submit-message", "id": self.conversation, "messages": messages})

    def test_message_after_the_result_of_a_tool(self):
        call = {
            "type": "tool-read_pantry",
            "toolCallId": "1",
            "state": "output-available",
            "input": {},
            "output": "Tea",
        }
        self.history = [("user", "Look."), ("assistant", call)]
        self.say(ALLERGY, "Noted.")
        self.check(ALLERGY, "Noted.")


class TestAgUiChat(Cases):
    def run(self, text):
        turns = enumerate([*self.history, ("user", text)])
        messages = [{"id": str(n), "role": role, "content": each} for n, (role, each) in turns]
        empty = {"state": {}, "tools": [], "context": [], "forwardedProps": {}}
        self.post(AGUIAdapter, {"threadId": self.conversation, "runId": "r", "messages": messages, **empty})

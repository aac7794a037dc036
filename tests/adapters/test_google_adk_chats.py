"""The shared cases and live speech, with sessions of Google's ADK."""

import asyncio
from functools import cached_property

import pytest
from chat_cases import ALLERGY, DISCOUNT, SUMMARY, TOOL_CALL, GuardedChatCases, read_pantry
from google.adk import Agent, Runner
from google.adk.events import Event, EventActions
from google.adk.events.event_actions import EventCompaction
from google.adk.models import BaseLlm, LlmResponse
from google.adk.sessions import InMemorySessionService
from google.genai.types import ModelContent, Part, Transcription

from memql.adapters.google_adk import MemQLMemoryService

SESSION = {"user_id": "ann", "session_id": "c1"}


class ScriptedModel(BaseLlm):
    take_step: object

    async def generate_content_async(self, llm_request, stream=False):
        step = self.take_step(llm_request.contents)
        content = Part.from_function_call(name="read_pantry", args={}) if step is TOOL_CALL else step
        yield step if isinstance(step, LlmResponse) else LlmResponse(content=ModelContent(content))


def check_input(callback_context, llm_request):
    refusal = LlmResponse(content=ModelContent("Refused."))
    return refusal if callback_context.user_content.parts[0].text == DISCOUNT else None


async def remember(callback_context):
    await callback_context.add_session_to_memory()


class TestSessions(GuardedChatCases):
    @pytest.fixture(autouse=True)
    def _create_services(self, memql_db):
        self.sessions = InMemorySessionService()
        self.db = memql_db

    @cached_property
    def memory(self):
        return MemQLMemoryService(self.db, get_name=str.title, calls=self.calls)

    def count_kept_calls(self, first, second):
        return second  # A rewind takes back all events.

    def create_runner(self):
        agent = Agent(
            name="cook",
            model=ScriptedModel(model="scripted", take_step=self.take_step),
            tools=[self.memory.preload(), read_pantry],
            before_model_callback=check_input,
            after_agent_callback=remember,
        )
        return Runner(app_name="kitchen", agent=agent, session_service=self.sessions, memory_service=self.memory)

    def read_session(self):
        return asyncio.run(self.sessions.get_session(app_name="kitchen", **SESSION))

    def run(self, text):
        asyncio.run(self.create_runner().run_debug(text, quiet=True, user_id="ann", session_id=self.conversation))

    def summarize(self):
        session = self.read_session()
        times = {"start_timestamp": session.events[0].timestamp, "end_timestamp": session.events[-3].timestamp}
        actions = EventActions(compaction=EventCompaction(compacted_content=ModelContent(SUMMARY), **times))
        asyncio.run(self.sessions.append_event(session, Event(author="user", actions=actions)))

    def rewind(self):
        last = self.read_session().events[-1].invocation_id
        asyncio.run(self.create_runner().rewind_async(rewind_before_invocation_id=last, **SESSION))

    def test_prompt_that_the_provider_blocks(self):
        self.say("I live in Porto.", LlmResponse(error_code="PROHIBITED_CONTENT"))
        assert self.user.memories() == []

    def test_calls_of_recorded_turns_are_not_added_later(self):
        self.calls = False
        self.say("Look.", TOOL_CALL, "Enough.")
        self.say(ALLERGY, "Noted.")
        self.memory = MemQLMemoryService(self.db, get_name=str.title)
        self.say("Look again.", TOOL_CALL, "Still enough.")
        assert len(self.read_calls()) == 1

    def test_live_speech(self):
        events = [
            Event(author="user", input_transcription=Transcription(text="I am", finished=False), partial=True),
            Event(author="user", input_transcription=Transcription(text=ALLERGY, finished=True)),
            Event(author="cook", output_transcription=Transcription(text="Noted.", finished=True)),
        ]
        for _ in range(2):
            asyncio.run(self.memory.add_events_to_memory(app_name="kitchen", events=events, **SESSION))
        self.check(ALLERGY, "Noted.")

"""An agent of Google's ADK that remembers across sessions. Needs the client alone, and: pip install google-adk"""

import asyncio

from google.adk import Agent, Runner
from google.adk.models import BaseLlm, LlmResponse
from google.adk.sessions import InMemorySessionService
from google.genai.types import ModelContent

import memql
from memql.adapters.google_adk import MemQLMemoryService


class ScriptedModel(BaseLlm):
    """Stands in for a language model, and prints what it receives."""

    async def generate_content_async(self, llm_request, stream=False):
        print(*(part.text for content in llm_request.contents for part in content.parts), sep="\n", end="\n\n")
        yield LlmResponse(content=ModelContent("Noted."))


model, sessions = ScriptedModel(model="scripted"), InMemorySessionService()


async def talk(db):
    async def remember(callback_context):
        await callback_context.add_session_to_memory()

    memory = MemQLMemoryService(db, get_name={"ann": "Ann"}.get, profile=True)
    agent = Agent(name="cook", model=model, tools=[memory.preload()], after_agent_callback=remember)
    runner = Runner(app_name="kitchen", agent=agent, session_service=sessions, memory_service=memory)

    await runner.run_debug("I am allergic to peanuts.", user_id="ann", session_id="monday", quiet=True)
    await runner.run_debug("What should I cook?", user_id="ann", session_id="friday", quiet=True)


with memql.open() as db:
    asyncio.run(talk(db))

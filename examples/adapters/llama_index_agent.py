"""A LlamaIndex agent that remembers across sessions. Needs: pip install llama-index-core"""

import asyncio

from llama_index.core.agent.workflow import FunctionAgent
from llama_index.core.llms import ChatMessage
from llama_index.core.llms.mock import MockFunctionCallingLLM

import memql
from memql.adapters.llama_index import MemQLMemory


def answer(messages, **options):
    """Stand in for a language model, and print what it receives."""
    print(*messages, sep="\n", end="\n\n")
    return ChatMessage(role="assistant", content="Noted.")


model = MockFunctionCallingLLM(response_generator=answer, is_chat_model=True)


async def talk(ann):
    agent = FunctionAgent(llm=model, system_prompt="You help with cooking.")
    await agent.run("I am allergic to peanuts.", memory=MemQLMemory.from_user(ann, "monday"))
    await agent.run("What should I cook?", memory=MemQLMemory.from_user(ann, "friday"))


with memql.open() as db:
    asyncio.run(talk(db.user("ann", name="Ann")))

"""A Pydantic AI agent that remembers across conversations. Needs: pip install pydantic-ai-slim"""

from pydantic_ai import Agent, ModelResponse, TextPart
from pydantic_ai.models.function import FunctionModel

import memql
from memql.adapters.pydantic_ai import MemQLCapability


def answer(messages, info):
    """Stand in for a language model, and print the user's message."""
    print(messages[-1].parts[-1].content, end="\n\n")
    return ModelResponse([TextPart("Noted.")])


model = FunctionModel(answer)

with memql.open() as db:
    memory = MemQLCapability(lambda ctx: db.user(ctx.deps["id"], name=ctx.deps["name"]))
    agent = Agent(model, instructions="You help with cooking.", deps_type=dict, capabilities=[memory])
    agent.run_sync("I am allergic to peanuts.", deps={"id": "ann", "name": "Ann"})
    agent.run_sync("What should I cook?", deps={"id": "ann", "name": "Ann"})

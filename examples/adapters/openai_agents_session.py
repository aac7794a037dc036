"""An agent of the OpenAI Agents SDK that remembers across sessions. Needs: pip install openai-agents"""

import asyncio

from agents import Agent, RunConfig, Runner, set_tracing_disabled
from agents.testing import ScriptedModel, assistant_message

import memql
from memql.adapters.openai_agents import MemQLContext, MemQLSession

set_tracing_disabled(True)  # This example sends nothing to OpenAI.
model = ScriptedModel([[assistant_message("Noted.")], [assistant_message("A risotto.")]])


async def talk(ann):
    agent = Agent(name="cook", instructions="You help with cooking.", model=model)
    config = RunConfig(call_model_input_filter=MemQLContext(ann))
    await Runner.run(agent, "I am allergic to peanuts.", session=MemQLSession(ann, "monday"), run_config=config)
    await Runner.run(agent, "What should I cook?", session=MemQLSession(ann, "friday"), run_config=config)


with memql.open() as db:
    asyncio.run(talk(db.user("ann", name="Ann")))
print(model.last_call.input[-1]["content"])

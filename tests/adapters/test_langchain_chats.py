"""The shared cases, with LangChain's middleware for summaries and retries before and after ours."""

import asyncio
import uuid
from itertools import repeat

from chat_cases import ALLERGY, DISCOUNT, SUMMARY, TOOL_CALL, GuardedChatCases, ModelError, read_pantry
from langchain.agents import create_agent
from langchain.agents.middleware import (
    ModelRetryMiddleware,
    PIIMiddleware,
    SummarizationMiddleware,
    before_agent,
    wrap_model_call,
)
from langchain_core.language_models import GenericFakeChatModel
from langchain_core.messages import AIMessage
from langgraph.checkpoint.memory import InMemorySaver

from memql.adapters.langchain import MemQLMiddleware


class ScriptedModel(GenericFakeChatModel):
    def bind_tools(self, tools, **options):
        return self


@before_agent(can_jump_to=["end"])
def end_early(state, runtime):
    return {"messages": [AIMessage("Refused.")], "jump_to": "end"} if state["messages"][-1].text == DISCOUNT else None


@wrap_model_call
async def skip_model(request, handler):
    return AIMessage("Refused.") if request.messages[-1].text.endswith(DISCOUNT) else await handler(request)


class Cases(GuardedChatCases):
    def respond(self):
        step, call = self.take_step(), {"name": "read_pantry", "args": {}, "id": uuid.uuid4().hex}
        return AIMessage("", tool_calls=[call]) if step is TOOL_CALL else step

    def create_agent(self, first, last, **options):
        summaries = SummarizationMiddleware(ScriptedModel(messages=repeat(SUMMARY)), trigger=("messages", 22))
        others = [summaries, ModelRetryMiddleware(max_retries=0), PIIMiddleware("email", apply_to_output=True)]
        return create_agent(
            ScriptedModel(messages=iter(self.respond, None)),
            [read_pantry],
            middleware=[first, *others, last],
            **options,
        )

    def test_text_of_an_error_is_no_reply(self):
        self.say(ALLERGY, ModelError("overloaded"))
        self.check(ALLERGY)

    def test_redacted_words_are_not_recorded(self):
        self.say(f"{ALLERGY} Write to a@example.com", "I wrote to a@example.com")
        self.check(f"{ALLERGY} Write to [REDACTED_EMAIL]", "I wrote to [REDACTED_EMAIL]")


class TestInnermost(Cases):
    def run(self, text):
        agent = self.create_agent(end_early, MemQLMiddleware(self.user))
        assert list(agent.invoke({"messages": [*self.history, ("user", text)]})) == ["messages"]

    def test_turns_of_a_checkpointed_thread(self):
        agent = self.create_agent(end_early, MemQLMiddleware(self.user), checkpointer=InMemorySaver())
        self.steps = ["Hello.", ModelError("overloaded"), *[TOOL_CALL] * 12, "Noted."]
        for text in ("Hi.", DISCOUNT, ALLERGY, ALLERGY):
            agent.invoke({"messages": text}, {"configurable": {"thread_id": "c1"}})
        self.check("Hi.", "Hello.", ALLERGY, "Noted.")


class TestOutermost(Cases):
    def run(self, text):
        agent = self.create_agent(MemQLMiddleware(self.user), skip_model)
        asyncio.run(agent.ainvoke({"messages": [*self.history, ("user", text)]}))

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
from langchain_core.messages import AIMessage, HumanMessage
from langchain_core.tools import StructuredTool, ToolException
from langgraph.checkpoint.memory import InMemorySaver

from memql.adapters.langchain import MemQLMiddleware, create_tools


class ScriptedModel(GenericFakeChatModel):
    respond: object = None

    def _generate(self, messages, *arguments, **options):
        if self.respond:
            self.messages = iter([self.respond(messages)])
        return super()._generate(messages, *arguments, **options)

    def bind_tools(self, tools, **options):
        return self


@before_agent(can_jump_to=["end"])
def end_early(state, runtime):
    return {"messages": [AIMessage("Refused.")], "jump_to": "end"} if state["messages"][-1].text == DISCOUNT else None


@wrap_model_call
async def skip_model(request, handler):
    return AIMessage("Refused.") if request.messages[-1].text.endswith(DISCOUNT) else await handler(request)


class Cases(GuardedChatCases):
    @property
    def config(self):
        return {"configurable": {"thread_id": self.conversation}}

    def respond(self, messages):
        step, call = self.take_step(messages), {"name": "read_pantry", "args": {}, "id": uuid.uuid4().hex}
        return AIMessage("", tool_calls=[call]) if step is TOOL_CALL else step

    def create_agent(self, first, last, tool=read_pantry, **options):
        summaries = SummarizationMiddleware(ScriptedModel(messages=repeat(SUMMARY)), trigger=("messages", 22))
        others = [summaries, ModelRetryMiddleware(max_retries=0), PIIMiddleware("email", apply_to_output=True)]
        return create_agent(
            ScriptedModel(messages=iter(()), respond=self.respond),
            [tool],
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
        agent = self.create_agent(end_early, MemQLMiddleware(self.user, calls=self.calls))
        assert list(agent.invoke({"messages": [*self.history, ("user", text)]}, self.config)) == ["messages"]

    def run_tool(self, tool, question, arguments):
        call = AIMessage("", tool_calls=[{"name": tool.name, "args": arguments, "id": "1"}])
        self.steps = [call, "Done."]
        self.create_agent(end_early, MemQLMiddleware(self.user), tool).invoke({"messages": [question]})

    def test_failed_call(self):
        def read_locked() -> str:
            raise ToolException("The door is locked")

        tool = StructuredTool.from_function(read_locked, description="Look.", handle_tool_error=True)
        self.run_tool(tool, "Look.", {})
        assert self.read_calls() == [("The door is locked", True)]

    def test_calls_for_a_question_off_the_record(self):
        question = HumanMessage("Look.", additional_kwargs={"consolidate": False})
        self.run_tool(StructuredTool.from_function(read_pantry), question, {})
        assert (self.has_stored_result(), self.read_calls()) == (True, [])

    def test_renamed_tool_of_the_memory_is_left_out(self):
        (tool,) = create_tools(self.user, names=["query"], prefix="notes_")
        self.run_tool(tool, "Look.", {"memql": "RETURN okra"})
        assert [message["role"] for message in self.user.conversation().messages()] == ["human", "ai"]

    def test_turns_of_a_checkpointed_thread(self):
        agent = self.create_agent(end_early, MemQLMiddleware(self.user), checkpointer=InMemorySaver())
        self.steps = ["Hello.", ModelError("overloaded"), *[TOOL_CALL] * 12, "Noted."]
        for text in ("Hi.", DISCOUNT, ALLERGY, ALLERGY):
            agent.invoke({"messages": text}, {"configurable": {"thread_id": "c1"}})
        self.check("Hi.", "Hello.", ALLERGY, "Noted.")


class TestOutermost(Cases):
    def run(self, text):
        agent = self.create_agent(MemQLMiddleware(self.user, calls=self.calls), skip_model)
        asyncio.run(agent.ainvoke({"messages": [*self.history, ("user", text)]}, self.config))

"""The shared cases, with each way to give a history to an agent of LlamaIndex, which has no guardrails."""

import asyncio

from chat_cases import TOOL_CALL, ChatCases, read_pantry
from llama_index.core.agent.workflow import CodeActAgent, FunctionAgent, ReActAgent
from llama_index.core.base.llms.types import ToolCallBlock
from llama_index.core.llms import ChatMessage
from llama_index.core.llms.mock import MockFunctionCallingLLM

from memql.adapters.llama_index import MemQLMemory


class Cases(ChatCases):
    def create_model(self, call):
        def respond(messages, **options):
            step = self.take_step(messages)
            return ChatMessage(role="assistant", content=call if step is TOOL_CALL else step)

        return MockFunctionCallingLLM(response_generator=respond, is_chat_model=True)

    def create_agent(self):
        call = ToolCallBlock(tool_call_id="1", tool_name="read_pantry", tool_kwargs={})
        return FunctionAgent(llm=self.create_model([call]), tools=[read_pantry])

    def run(self, text):
        history = [ChatMessage(role=role, content=each) for role, each in self.history]
        asyncio.run(
            self.run_agent(text, history, MemQLMemory.from_user(self.user, self.conversation, calls=self.calls))
        )


class TestHistoryAlone(Cases):
    async def run_agent(self, text, history, memory):
        await self.create_agent().run(chat_history=[*history, ChatMessage(text)], memory=memory)


class TestFilledMemory(Cases):
    async def run_agent(self, text, history, memory):
        if history:
            await memory.aput_messages(history)
        await self.create_agent().run(text, memory=memory)


class TestReAct(Cases):
    def take_step(self, prompt):
        step = super().take_step(prompt)
        return step if step is TOOL_CALL else f"Thought: I can answer.\nAnswer: {step}"

    async def run_agent(self, text, history, memory):
        model = self.create_model("Thought: I will look.\nAction: read_pantry\nAction Input: {}")
        await ReActAgent(llm=model, tools=[read_pantry], streaming=False).run(text, chat_history=history, memory=memory)


class TestCodeAct(Cases):
    async def run_agent(self, text, history, memory):
        model = self.create_model("<execute>print(read_pantry())</execute>")
        agent = CodeActAgent(code_execute_fn=lambda code: read_pantry(), llm=model, streaming=False)
        await agent.run(text, chat_history=history, memory=memory)

"""The capability, in agents of Pydantic AI with a scripted model."""

import asyncio

import pytest
from pydantic_ai import Agent, BinaryContent, ModelRequest, ModelResponse, TextPart, ToolCallPart, ToolReturn
from pydantic_ai.models.function import FunctionModel
from pydantic_ai.models.test import TestModel

from memql.adapters.pydantic_ai import MemQLCapability
from memql.client import AuthenticationError


def read_pantry() -> ToolReturn:
    return ToolReturn("I live in the pantry.", content="I work at the pantry.")


def test_second_conversation_of_the_same_user_gets_the_first(
    memql_db, ann, read_quotation, read_recorded, read_answers
):
    parts, prompts = iter([ToolCallPart("read_pantry", {}), *map(TextPart, ["Noted.", "No.", "Yes.", "Bye."])]), []

    def answer(messages, info):
        prompts.append(info.instructions)
        return ModelResponse([next(parts)])

    memory = MemQLCapability(lambda ctx: memql_db.user(ctx.deps, ctx.deps.title()))
    agent = Agent(FunctionModel(answer), instructions="Be brief.", tools=[read_pantry], capabilities=[memory])
    agent.run_sync("I am allergic to peanuts.", deps="ann")
    second = agent.run_sync(["Can I eat peanuts?", BinaryContent(b"PNG", media_type="image/png")], deps="ann")
    assert prompts[-1].startswith("Be brief.")
    assert "Ann is allergic to peanuts" in read_quotation(prompts[-1])
    assert "Ann: I am allergic to peanuts." in read_quotation(prompts[-1])
    agent.run_sync("Can I eat peanuts?", deps="bob")
    assert prompts[-1] == "Be brief."
    agent.run_sync("Thanks.", deps="ann", message_history=second.all_messages())
    said = ["I am allergic to peanuts.", "Noted.", "Can I eat peanuts?", "No.", "Thanks.", "Bye."]
    assert read_recorded(ann) == list(zip(["user", "assistant"] * 3, said, strict=True))
    assert read_answers(ann) == [("Can I eat peanuts?", "No."), ("Thanks.", "Bye.")]
    assert len(ann.conversations()) == 2


def test_concurrent_streamed_runs_have_their_own_users(memql_db, read_quotation, read_recorded):
    homes = {"ann": "Porto", "bob": "Tartu"}
    for name, home in homes.items():
        memql_db.user(name).add(f"I live in {home}.")
    agent = Agent(TestModel(custom_output_text="There."), capabilities=[MemQLCapability(lambda ctx: ctx.deps)])

    async def ask(name):
        async with agent.run_stream("Where do I live?", deps=memql_db.user(name)) as result:
            await result.get_output()
        return read_quotation(result.all_messages()[0].instructions)

    async def ask_all():
        return await asyncio.gather(*map(ask, homes))

    assert [[home for home in homes.values() if home in each] for each in asyncio.run(ask_all())] == [
        ["Porto"],
        ["Tartu"],
    ]
    assert read_recorded(memql_db.user("bob"))[1:] == [("user", "Where do I live?"), ("assistant", "There.")]


def test_run_without_a_prompt_searches_for_the_last_message(ann, read_quotation):
    ann.remember("The oven reaches 1200 degrees.")
    agent = Agent(TestModel(), capabilities=[MemQLCapability(ann)])
    result = agent.run_sync(message_history=[ModelRequest.user_text_prompt("How is the oven?")])
    assert "1200 degrees" in read_quotation(result.all_messages()[0].instructions)


def test_failure_is_raised(refused_db):
    with pytest.raises(AuthenticationError):
        Agent(TestModel(), capabilities=[MemQLCapability(refused_db.user("ann"))]).run_sync("Hi.")


def test_example(run_example):
    assert "Ann is allergic to peanuts" in run_example("adapters/pydantic_ai_agent.py")

"""`User.add` reads the message objects of LangChain, Anthropic and Gemini."""

import pytest
from anthropic import types as anthropic
from google.genai import types as gemini
from langchain_core import messages as langchain

LANGCHAIN = [
    langchain.SystemMessage("Be brief."),
    langchain.HumanMessage([{"type": "text", "text": "I live in Porto."}, {"type": "image", "url": "cat.png"}]),
    langchain.AIMessage("", tool_calls=[{"name": "weather", "args": {}, "id": "call-1"}]),
    langchain.ToolMessage("I live in a tool.", tool_call_id="call-1", name="weather"),
    langchain.AIMessage([{"type": "reasoning", "reasoning": "Hm"}, "It rains in Porto today."]),
]
LANGCHAIN_CHUNKS = [
    langchain.SystemMessageChunk("Be brief."),
    langchain.HumanMessageChunk("I live in Porto."),
    langchain.AIMessageChunk("", tool_call_chunks=[{"name": "weather", "args": "{}", "id": "call-1", "index": 0}]),
    langchain.ToolMessageChunk("I live in a tool.", tool_call_id="call-1"),
    langchain.ChatMessage("It rains in Porto today.", role="assistant"),
]
ANTHROPIC = [
    {"role": "user", "content": "I live in Porto."},
    {"role": "assistant", "content": [anthropic.ToolUseBlock(type="tool_use", id="call-1", name="weather", input={})]},
    {
        "role": "user",
        "content": [{"type": "tool_result", "tool_use_id": "call-1", "content": "I live in a tool."}],
    },
    anthropic.Message(
        id="msg_1", type="message", role="assistant", model="scripted",
        usage=anthropic.Usage(input_tokens=1, output_tokens=1),
        content=[
            anthropic.ThinkingBlock(type="thinking", thinking="Hm", signature="AAAA"),
            anthropic.TextBlock(type="text", text="It rains in Porto today."),
        ],
    ),
]  # fmt: skip
GEMINI = [
    gemini.UserContent(["I live in Porto.", gemini.Part.from_bytes(data=b"\x89PNG\xff", mime_type="image/png")]),
    gemini.ModelContent(gemini.Part.from_function_call(name="weather", args={})),
    gemini.UserContent(gemini.Part.from_function_response(name="weather", response={"text": "I live in a tool."})),
    gemini.ModelContent([gemini.Part(text="Hm", thought=True, thought_signature=b"\xff"), "It rains in Porto today."]),
]
CONVERSATIONS = {
    "langchain": LANGCHAIN,
    "langchain as dicts": langchain.messages_to_dict(LANGCHAIN),
    "langchain as chunks": LANGCHAIN_CHUNKS,
    "anthropic": ANTHROPIC,
    "gemini": GEMINI,
    "gemini as JSON": [content.model_dump(mode="json", by_alias=True, exclude_none=True) for content in GEMINI],
    "gemini without the user's role": [gemini.Content(parts=GEMINI[0].parts), *GEMINI[1:]],
}


@pytest.mark.parametrize("messages", CONVERSATIONS.values(), ids=CONVERSATIONS)
def test_only_words_become_memories_and_are_added_once(ann, messages):
    assert len(ann.add(messages).ids) == 4
    assert ann.add(messages).ids == ann.add(messages[-1]).ids == ()
    assert [event.role for event in ann.conversation().events()] == ["user", "assistant", "tool", "assistant"]
    memories = [(memory.role, memory.text) for memory in ann.memories()]
    assert memories == [("user", "I live in Porto."), ("assistant", "It rains in Porto today.")]
    assert [fact.text for fact in ann.facts()] == ["Ann lives in Porto"]


def test_a_transcript_gives_the_objects_back(ann):
    ann.conversation("langchain").append(LANGCHAIN)
    stored = ann.conversation("langchain").messages()
    assert [type(message)(**fields) for message, fields in zip(LANGCHAIN, stored, strict=True)] == LANGCHAIN
    ann.conversation("gemini").append(GEMINI)
    restored = [gemini.Content.model_validate(fields) for fields in ann.conversation("gemini").messages()]
    assert [(each.role, each.parts) for each in restored] == [(each.role, each.parts) for each in GEMINI]

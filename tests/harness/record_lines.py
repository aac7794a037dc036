"""Types, nodes and Ann's contexts, on a server that runs in this process."""

from engine.model.principal import Principal

ANN = Principal("ann", is_end_user=True)
_APPLY = "mutation ($text: String!) { applyTypedefs(input: {text: $text}) { __typename } }"
_WRITE = "mutation ($text: String!) { memqlWrite(input: {statement: $text}) { __typename } }"
_CONTEXT = """query ($text: String!, $tokens: Int!) {
    promptContext(input: {text: $text}, maxTokens: $tokens, profile: true) { text }
}"""


async def load_records(caller, types, statement):
    assert (await caller.ask(_APPLY, text=types))["applyTypedefs"]["__typename"] == "ApplyTypedefsPayload"
    assert (await caller.ask(_WRITE, text=statement))["memqlWrite"]["__typename"] == "MemqlResult"


async def read_context(caller, request, tokens=1_000):
    return (await caller.acting_as(ANN).ask(_CONTEXT, text=request, tokens=tokens))["promptContext"]["text"]

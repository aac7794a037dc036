"""The directives that an operation may have."""

import strawberry
from graphql import DirectiveLocation

FOR_MODEL, FOR_PROMPT = "forModel", "forPrompt"


@strawberry.directive(
    name=FOR_MODEL,
    locations=[DirectiveLocation.QUERY],
    description="Marks a query whose result goes to a language model. It sees no message that is forgotten, partly "
    "hidden or kept out of memory, nor the earlier versions, entities and answers that may repeat one. Nor does it "
    "see an item of which any part has one of the `withheldLabels`.",
)
def for_model() -> None:
    """`AdmissionControl` applies it, before any field is resolved."""


@strawberry.directive(
    name=FOR_PROMPT,
    locations=[DirectiveLocation.QUERY, DirectiveLocation.MUTATION],
    description="Leaves what has one of the `withheldLabels` out of the items and profiles in the result, as a context "
    "does. It doesn't apply to filters or MemQL: use `@forModel` for those.",
)
def for_prompt() -> None:
    """`AdmissionControl` applies it, before any field is resolved."""

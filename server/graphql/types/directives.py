"""The directives that an operation may have."""

import strawberry
from graphql import DirectiveLocation

FOR_MODEL = "forModel"


@strawberry.directive(
    name=FOR_MODEL,
    locations=[DirectiveLocation.QUERY],
    description="Marks a query whose result goes to a language model. It sees no message that is forgotten, partly "
    "hidden or kept out of memory, nor the earlier versions, entities and answers that may repeat one.",
)
def for_model() -> None:
    """`AdmissionControl` applies it, before any field is resolved."""

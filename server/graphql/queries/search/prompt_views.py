"""The read view of a context: that of its caller, without what no prompt may have."""

from typing import NamedTuple

from engine.database.read.lookup import find_visible_item
from engine.database.read.read_view import ReadView
from engine.memory.reads.model_view import withhold_hidden, withhold_other_authors
from engine.memory.withholding.prompt_view import withhold_fiction, withhold_words
from engine.model.reference_resolution import ReferenceContext
from server.graphql.queries.search.inputs import SearchInput
from server.graphql.types.references import read_reference


class PromptViews(NamedTuple):
    """Each view lacks more than the one before it. The context is written from the last."""

    whole: ReadView
    without_other_authors: ReadView
    without_hidden: ReadView
    without_fiction: ReadView
    screened: ReadView


def restrict_view(view: ReadView, input_: SearchInput) -> PromptViews:
    """Take out of a view what this context must not show."""
    without_other_authors = withhold_other_authors(view)
    # Events and entities have what the memories have lost.
    without_hidden = withhold_hidden(without_other_authors) if input_.kinds else without_other_authors

    references = {"conversation": input_.conversation, "where.stream": input_.where and input_.where.stream}
    streams = (
        find_visible_item(without_hidden, read_reference(reference, place), ReferenceContext(place, ("Stream",)))
        for place, reference in references.items()
        if reference
    )
    without_fiction = withhold_fiction(without_hidden, (stream.root for stream in streams if stream))
    return PromptViews(view, without_other_authors, without_hidden, without_fiction, withhold_words(without_fiction))

"""Read from a context's input which calls of tools it may quote, and from that of a search which it may find."""

import numpy as np

from engine.database.projections.columns.version_columns import Mask
from engine.database.read.lookup import find_visible_item
from engine.database.read.read_view import ReadView
from engine.memory.context.call_scope import CallScope
from engine.memory.context.calls.call import list_own_calls
from engine.memory.context.calls.search import find_named_calls
from engine.model.reference_resolution import ReferenceContext
from engine.text.identifiers import find_identifiers
from memql.catalog.kinds import CALL_KIND
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.connections.where import apply_filter
from server.graphql.queries.search.inputs import DEFAULT_KINDS, SearchInput
from server.graphql.types.references import read_reference


def find_call_scope(builder: ResponseBuilder, input_: SearchInput) -> CallScope | None:
    """Return None if the caller has no call that the input allows."""
    view = builder.view
    is_named = CALL_KIND in (input_.kinds or ())
    if not is_named and (input_.kinds or not input_.text.strip()):
        return None
    versions = list_own_calls(view)
    if not len(versions):
        return None

    mask = np.zeros(len(view.scope.visible_mask), np.bool_)
    mask[versions] = view.scope.visible_mask[versions]
    kinds = builder.check_kinds(input_.kinds) or (*DEFAULT_KINDS, CALL_KIND)
    mask = apply_filter(builder, kinds, input_.where, mask)
    if not mask[versions].any():
        return None

    stream = None
    if input_.conversation:
        reference = read_reference(input_.conversation, "conversation")
        stream = find_visible_item(view, reference, ReferenceContext("conversation", ("Stream",)))
    is_demanded = is_named or input_.min_relevance == 0
    return CallScope(mask, input_.where is not None, is_demanded, stream.root if stream else 0, input_.text)


def add_named_calls(builder: ResponseBuilder, input_: SearchInput, mask: Mask) -> Mask:
    """Return the mask of a search with the caller's calls that have an identifier of its text. Other calls come only by
    `kinds`: they have no vectors, and would crowd out the memories."""
    identifiers = [] if input_.kinds else find_identifiers(input_.text)
    scope = find_call_scope(builder, input_) if identifiers else None
    if not (scope and (versions := find_named_calls(builder.view, scope.mask, identifiers))):
        return mask

    extended = mask.copy()
    extended[versions] = True
    return extended


def remove_calls(view: ReadView, mask: Mask) -> Mask:
    """Return a mask without anybody's calls. Quoted like messages, their results would lose their marks."""
    if view.catalog.is_own_kind(CALL_KIND):
        return mask
    columns = view.scope.columns
    code = columns.codes.get(CALL_KIND, -1)
    return view.scope.select(
        mask, lambda rows: (columns.column("kind")[rows] != code) | (columns.column("stream")[rows] == 0)
    )

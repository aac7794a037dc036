"""Withdraw the proposals that an earlier release has made for words that are no forget request.

Only guesses are withdrawn, for which nothing was hidden, and only until a person has decided or restored them.
"""

from collections.abc import Iterator
from functools import partial

from engine.database.read.read_view import ReadView
from engine.database.read.tracked_items import list_own_versions
from engine.memory.forgetting.pleas import find_plea
from engine.memory.lifecycle.annotation_step import read_stored_annotation
from engine.memory.lifecycle.batch import StepContext
from engine.memory.lifecycle.forgetting.commands import GUESS_TEXT, find_proposals
from engine.memory.lifecycle.proposals.proposal_writer import write_planned
from engine.memory.tracking.turns import PhraseModel
from engine.model.commands import RetireItem
from engine.model.pleas import PLEA_CATEGORY
from engine.model.state import ItemState
from engine.text.annotated_text import AnnotatedText
from engine.text.event_text import read_content


def withdraw_false_guesses(context: StepContext, model: PhraseModel, owner: str) -> None:
    # The requests that a language model finds aren't found again without it.
    if not context.extractor.is_slow:
        write_planned(context, partial(_plan_withdrawals, model=model, owner=owner))


def _plan_withdrawals(view: ReadView, model: PhraseModel, owner: str) -> Iterator[RetireItem]:
    for proposal in view.items(list_own_versions(view.scope, owner, "Proposal").tolist()):
        is_guess = (proposal.properties.get("category"), proposal.properties.get("text")) == (PLEA_CATEGORY, GUESS_TEXT)
        if not is_guess or proposal.version > 1:
            continue

        sources = view.last_known_items(view.expand([proposal.root], "out", ["DERIVED_FROM"]).ends.tolist())
        if sources and all(_asks_for_nothing(view, event, model) for event in sources):
            yield RetireItem(id=proposal.id, if_version=proposal.version, reason="the message is no forget request")


def _asks_for_nothing(view: ReadView, event: ItemState, model: PhraseModel) -> bool:
    annotation = read_stored_annotation(view, event)
    if annotation is None or any(each.is_from_model for each in annotation.sentences) or find_proposals(view, event):
        return False

    text = AnnotatedText(read_content(event), str(event.properties.get("author") or ""))
    return find_plea(text, model, annotation) is None

"""Add to a context who the user is and what they like now, if the request depends on that."""

from collections.abc import Sequence
from functools import cached_property

from engine.context import circumstances
from engine.context.candidates import Candidate
from engine.context.draft import Cause, Draft, Reason
from engine.context.history import History, LabelQuery
from engine.context.profile_filter import describes_user
from engine.context.request import Request
from engine.context.selection import Selection
from engine.context.standing import ProfileStatement
from engine.context.tastes import SUBJECTS, Taste, find_praise, find_tastes, select_tastes
from engine.profiles.profile import Profile
from engine.text.labels.labels import Act, Ask

_CIRCUMSTANCES_SHARE, _TASTES_SHARE = 0.6, 0.92
_LEADING_MATCHES = 2
"""Matches that go before the tastes: the one constraint that matters most need not be a taste."""
_MIN_TASTES = 4
"""Tastes from which they count as the answer."""
_ENOUGH_TASTES = 12
"""With fewer clear tastes, sentences that only praise something fill up to this number."""
_PROFILE_TASTES = 8


def list_labels(request: Request) -> list[LabelQuery]:
    """Return the labels for which the older memories of a history have to be searched."""
    if Ask.PROFILE in request.labels:
        return [*circumstances.LABELS, Act.TASTE]
    return [(Act.TASTE, subject) for subject in request.labels.select(SUBJECTS) if _asks_for_tastes(request)]


def _asks_for_tastes(request: Request) -> bool:
    return Ask.ADVICE in request.labels and bool(request.labels.select(SUBJECTS))


class Portrait:
    """`profile` is the user's own."""

    def __init__(self, history: History, profile: Profile | None, request: Request) -> None:
        self._history, self._profile, self._request = history, profile, request
        self._is_whole = Ask.PROFILE in request.labels and not request.is_overview

    def add_circumstances(self, selection: Selection) -> None:
        for _, sentence in circumstances.find_circumstances(self._history, self._profile) if self._is_whole else ():
            selection.add_sentence(sentence, Cause(Reason.MATCH), _CIRCUMSTANCES_SHARE)

    def keeps(self, statement: ProfileStatement, draft: Draft) -> bool:
        """Return whether a line of the profile belongs into the context. Another entity's profile is shown whole."""
        return self._profile is None or describes_user(statement, self._tastes, draft.changes)

    def add_tastes(self, selection: Selection, draft: Draft, candidates: Sequence[Candidate]) -> bool:
        """Add the last word on each taste that matters. Return whether that answers the request."""
        if self._is_whole:
            present = (each for each in self._tastes if each.is_present and each.subject and not each.is_outdated)
            tastes = list(present)[:_PROFILE_TASTES]
        else:
            tastes = self._requested_tastes
        draft.outdated.update(each.sentence for each in self._tastes if each.is_outdated and (self._is_whole or tastes))
        if tastes:
            selection.add_candidates(candidates[:_LEADING_MATCHES])
        added = [each for each in tastes if selection.add_last_word(each.sentence, _TASTES_SHARE)]
        return sum(each.subject is not None for each in added) >= _MIN_TASTES

    def add_praise(self, selection: Selection) -> None:
        """Add what may tell a taste in passing, if the request is for advice and few tastes are clear."""
        if not _asks_for_tastes(self._request) or self._request.is_overview:
            return
        clear = self._requested_tastes
        if len(clear) < _ENOUGH_TASTES:
            known = {each.sentence for each in self._tastes if each.is_outdated or each in clear}
            praise = find_praise(self._history, self._profile, self._request.labels)
            for sentence in [each for each in praise if each not in known][: _ENOUGH_TASTES - len(clear)]:
                selection.add_sentence(sentence, Cause(Reason.MATCH), _TASTES_SHARE)

    @cached_property
    def _requested_tastes(self) -> list[Taste]:
        return select_tastes(self._tastes, self._request.labels)

    @cached_property
    def _tastes(self) -> list[Taste]:
        is_wanted = self._is_whole or (_asks_for_tastes(self._request) and not self._request.is_overview)
        return find_tastes(self._history, self._profile) if is_wanted else []

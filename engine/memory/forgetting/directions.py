"""Tell a direction for the work at hand from a plea. "Don't keep the counter in memory" has the words of one, and the
assistant's "I won't keep it" seems to confirm that."""

from engine.memory.forgetting.candidates import Candidate, Candidates
from engine.memory.forgetting.chat import Archive, ChatMessage, Speaker
from engine.memory.tracking.work import is_work
from engine.text.annotation import LIKELY, Attribution, SentenceAnnotation
from engine.text.labels.labels import Act, Subject

_REACH = 8
"""The person's messages before a plea that tell whether they are at work."""
_CONCEIVABLE, _SECRET = 0.15, 0.28
"""The probability of the reader's label, and the cosine with a usual secret, that together show a plea."""


def is_direction(candidates: Candidates, anchor: Candidate, archive: Archive, *, names_chat: bool) -> bool:
    """Return whether the reader finds that a plea is said during work, and isn't about its writer."""
    message, plea = candidates.message, candidates.plea
    if plea.probability is None:
        return False
    told = _annotate(archive, anchor.message) if anchor.message else []
    if any(each.source is Attribution.FICTION for each in told):  # In a play, the assistant's reply decides.
        return False
    # "We keep it in a cache" is the writer's own decision, but about the work.
    if any(each.is_personal and each[Act.DECISION] < LIKELY for each in (*_annotate(archive, message), *told)):
        return False
    is_secret = max(anchor.signals.get(name, 0) for name in ("secret", "ahead, by its secret")) >= _SECRET
    # A paste may be the writer's contract or test results.
    is_private = is_secret or plea.signals["regret"] or any(each.source is Attribution.MATERIAL for each in told)
    means_memory = names_chat or plea.signals.get("memory") or anchor.signals.get("ahead, by its words")
    if (is_private or means_memory) and plea.probability >= _CONCEIVABLE:
        return False
    earlier = [each for each in candidates.sitting if each.speaker is Speaker.OWNER][:_REACH]
    sentences = [it for each in (message, *earlier) for it in _annotate(archive, each)]
    # No label says that a request is for a program. Such a chat is about code, or goes on without a personal word.
    is_technical = any(Subject.CODE in it.labels for each in earlier for it in each.text.sentences[:_REACH])
    is_long = len(earlier) >= (2 if plea.probability >= _CONCEIVABLE else 1)
    return any(map(is_work, sentences)) or is_technical or (is_long and not any(it.is_personal for it in sentences))


def _annotate(archive: Archive, message: ChatMessage) -> list[SentenceAnnotation]:
    annotation = archive.read_annotation(message)
    return [*annotation.sentences] if annotation else [each.annotation for each in message.text.sentences[:_REACH]]

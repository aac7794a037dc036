"""Tell whether a plea is about one matter or about the whole chat, and whether about its future too."""

from enum import Enum, auto

from engine.memory.forgetting.chat import read_terms
from engine.memory.forgetting.pleas import Plea
from engine.text.english import pleas as words


class Extent(Enum):
    MATTER = auto()
    CHAT_SO_FAR = auto()
    WHOLE_CHAT = auto()
    REST_OF_CHAT = auto()

    @property
    def includes_past(self) -> bool:
        return self in (Extent.CHAT_SO_FAR, Extent.WHOLE_CHAT)

    @property
    def includes_future(self) -> bool:
        return self in (Extent.WHOLE_CHAT, Extent.REST_OF_CHAT)


def find_extent(plea: Plea) -> Extent:
    """The difference lies in the verb's object, often in one word such as "this", which vectors hardly show."""
    for lead, clause in zip(plea.leads, plea.clauses, strict=True):
        everything = words.ALL_OF_IT.search(clause)
        # "This chat is private, so keep none of it"
        text = f"{lead} {clause}" if everything else clause
        names_chat = words.CONVERSATION.search(text) or (everything and everything["said"] and everything["here"])
        is_onward = words.ONWARD.search(text) and (names_chat or everything)
        if not (names_chat or is_onward) or _has_other_object(clause):
            continue
        if is_onward:
            return Extent.REST_OF_CHAT
        removes = (words.REMOVING.search(clause) or words.REMOVED.search(clause)) and not words.KEEPING.search(clause)
        return Extent.CHAT_SO_FAR if removes else Extent.WHOLE_CHAT
    return Extent.MATTER


def _has_other_object(clause: str) -> bool:
    """Return whether a clause means something in the conversation, as "delete that from this chat" does."""
    rest = words.REMOVING.sub(lambda verb: verb[0].partition(" ")[2], clause)  # Some have their object inside.
    for pattern in (words.ONWARD, words.CONVERSATION, words.ALL_OF_IT, words.MEMORY, words.KEEPING, words.ERASING):
        rest = pattern.sub("", rest)
    has_unknown_verb = not any(it.search(clause) for it in (words.REMOVING, words.KEEPING, words.OFF_THE_RECORD))
    is_named = len(read_terms(rest)) > has_unknown_verb
    return (
        is_named
        or bool(words.CONTINUING.search(clause))
        or any(pattern.search(rest) for pattern in (words.PRONOUN, words.SAYING, words.DETERMINER))
    )

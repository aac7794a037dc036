"""The words by which a request asks what an agent did, and the names of the fields that say how a call went."""

from memql.text.lazy_pattern import compile_lazily

ABOUT_PAST = compile_lazily(
    r"\b(?:did|didn'?t|have|haven'?t|has|hasn'?t|had|was|wasn'?t|were|weren'?t) "
    r"(?:you|u|ya|we|i|my|our|it|that|this)\b"
    r"|\b(?:you|u|we)(?:'ve|'d| have| had)? (?:already |just |ever |last )?(?!need\b)"
    r"(?:\w+ed|did|done|ran|put|sent|made|gave|got|took|found|wrote|paid|set|bought|sold|built|left|chose|went)\b"
    r"|\b(?:did|was|were) (?:the|those|these|they|any\w*)\b|\bgot \w+ed\b"
)
"""A question or a clause in a past tense, about the agent, the user or something that both know."""
ABOUT_DEEDS = compile_lazily(
    r"\bwhat (?:\w+ )?(?:(?:have )?(?:you|u|we)(?:'ve| have)? (?:\w+ )?(?:did|done)|did (?:you|u|we) (?:\w+ )?do)\b"
)
"""A question for all that was done, which has no word to search for."""
ABOUT_OWN = compile_lazily(r"\b(?:my|our|mine|am i|for me)\b")
POINTER = compile_lazily(r"\b(?:this|that|it|these|those|them|one|there)\b")
"""What may stand for something that the turns before have named."""

STATUS_FIELDS = frozenset({"status", "state", "success", "ok", "error", "outcome"})
"""The last word of a field's name."""
PREVIEW_STATES = frozenset({"preview", "dryrun", "simulated"})
PREVIEW_ARGUMENTS = {"confirm": False, "confirmed": False, "dryrun": True, "preview": True, "validateonly": True}
"""Names in lower case and without separators, with the value that asks a tool to change nothing."""

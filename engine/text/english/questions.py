"""What questions ask for, and the replies that tell nothing."""

import re

from memql.text.lazy_pattern import compile_lazily

# What a question asks for

TIME_QUESTION = compile_lazily(
    r"^\W*(when\b|since\s+when\b|how\s+long\b"
    r"|(?:on|in|at|by|since)?\s*(?:what|which)\s+(?:date|day|month|year|time)\b)",
    re.IGNORECASE,
)
_PLURAL = r"(?!(?:has|is|was|does|this|his|its|us)\b)[a-z][\w-]*[^\W_isu]s"
LIST_QUESTION = compile_lazily(
    rf"^\W*(?:how\s+many\b|what\s+(?:are|were)\b|(?:what|where|who|which\s+\w+)\s+(?:has|have)\b"
    rf"|(?:in |on |at |from |to )?(?:what|which)\s+(?:(?:kind|type|sort)s?\s+of\s+)?(?:[\w-]+\s+){{0,2}}?{_PLURAL}\s+"
    r"(?:do|does|did|has|have|had|are|were|can|is)\b)",
    re.IGNORECASE,
)
"""Questions such as "Which books has Tim read?", "How many …" and "Where has Ada been?"."""
REPLY_QUESTION = compile_lazily(
    r"\b(?:did|have|had)(?:n['’]t)? you\b|\byou (?:\w+ )?(?:said|told|gave|wrote|sent|showed|\w{4,}ed)\b"
    r"|\byour (?:\w+ )?(?:advice|answer|explanation|recommendation|reply|suggestion)s?\b",
    re.IGNORECASE,
)
"""Questions about what the listener has said: "What did you recommend?", "the recipe that you gave me"."""
ABOUT_QUESTIONS = compile_lazily(r"\b(?:ask(?:ed|ing|s)?|questions?)\b", re.IGNORECASE)
ABOUT_CALENDAR = compile_lazily(
    r"\b(?:agenda|appointments?|calendar|coming up|diary|events?|upcoming)\b", re.IGNORECASE
)
ABOUT_OWN_LIST = compile_lazily(r"\bto.?dos?\b|\b(?:my|our|the) (?:agenda|calendar|diary|list|plate)\b", re.IGNORECASE)
ABOUT_GOALS = compile_lazily(
    r"\b(?:my|our|any|what|which) (?:\w+ )?(?:goals|targets|aims|resolutions)\b", re.IGNORECASE
)
OFFER = compile_lazily(
    r"\b(?:(?:would|do|did) you (?:like|want|need)|want me to|(?:shall|should|can|could|may) i|anything else"
    r"|how (?:can|may) i|does that (?:help|make sense|work)|who knows|why not|how (?:cool|great|nice|cute) )\b",
    re.IGNORECASE,
)
"""Questions that offer something, or that nobody expects to be answered."""

# Stock replies

NO_KNOWLEDGE = compile_lazily(
    r"\bI(?: \w+ly)?(?: do not| don't| can't| cannot| have no|'ve no|(?:'m| am) (?:not able|unable) to)"
    r"(?: \w+){0,4}? (?:information|records?|memory|memories|access|details|data|knowledge|context|history|know(?:ing)?"
    r"|recall|remember)\b"
    r"|\bI(?:'m| am) not (?:aware|sure (?:what|which|who|where|when|about))\b"
    r"|\byou (?:haven't|have not|never|didn't)(?: \w+)? (?:told|tell|mention(?:ed)?|shared?|said|say)\b",
    re.IGNORECASE,
)
COURTESY = compile_lazily(
    r"\W*(?:(?:I'm |I am )?(?:\w+ )?(?:sorry|afraid)|(?:I |my )?apologi[sz]e?s?|unfortunately"
    r"|as an? (?:AI|assistant)[\w ]*)\W*$"
    r"|.*\b(?:let me know|feel free|(?:happy|glad|here|love) to (?:help|assist)|I can help"
    r"|(?:tell|remind) me|if you share)\b",
    re.IGNORECASE,
)

"""The words with which people say that something has changed, and those with which it hasn't.

`verbs.toml` has more of them.
"""

import re

from engine.text.english.predicates import ROLE_PREDICATES
from memql.text.lazy_pattern import compile_lazily

# What a fact ends or replaces

HABITS = {"playing": "plays", "eating": "eats", "drinking": "drinks", "learning": "learns", "studying": "studies"}
"""What somebody no longer does who has stopped it, and its predicate."""
BACKGROUND = compile_lazily(
    r"\b(?:when \w+ (?:was|were)|while|once|briefly|originally|initially|temporarily|at first"
    r"|as an? (?:kid|child|boy|girl|teenager"
    r"|student)|in my (?:\w+ )?(?:teens|twenties|thirties|forties|fifties)|back (?:then|in the day)"
    r"|for (?:a|an|the|one|two|three|four|five|six|\d+|some|several|a few) (?:\w+ )?"
    r"(?:while|days?|weeks?|months?|years?|summer|winter|semester|term)"
    r"|at (?:noon|midnight|lunchtime|\d+|one|two|three|four|five|six|seven|eight|nine|ten|eleven|twelve))(?:\b|[ap]m)",
    re.IGNORECASE,
)
"""Words that make a change one of long ago, one that didn't last, or one of an hour: it says nothing about today."""
EMPLOYMENT = compile_lazily(
    r"\s+as (?:an?|the|their|our|head|lead|chief|senior|junior)\b"
    r"(?! (?:guest|member|volunteer|user|customer|listener|speaker|participant|student|fan|visitor|subscriber)\b)"
)
"""What follows the name of a company that somebody joins to work there."""
CHANGE = compile_lazily(
    r"\b(?:mov(?:e|ed|ing)|relocat\w+|new job|start(?:ed)?|join(?:ed)?|hired|land(?:ed)?|switch(?:ed)?|chang(?:e|ed)"
    r"|became|now|nowadays|no longer|any ?more|used to|these days|instead|took over|taken over)\b",
    re.IGNORECASE,
)
"""Words with which a fact replaces another. The released results of the rules depend on them."""
ADDITION = compile_lazily(
    r"\b(?:also|additionally|as well|too|on the side|(?:second|side|weekend|another) (?:job|gig)|part-time"
    r"|on (?:weekends|\w+days))\b",
    re.IGNORECASE,
)
ALSO = compile_lazily(r"(?<=\w )also\b", re.IGNORECASE)
SECOND_HOME = compile_lazily(r"\balso live", re.IGNORECASE)
"""Words with which a home replaces no other."""

# What may have outdated a fact

DOSE = compile_lazily(r"\b\d[\d.]* ?(?:mg|mcg|ml|units)\b")
OTHER_SUBJECT = compile_lazily(
    rf"(?i)\b(?:my|our) (?:\w+ )?(?:{'|'.join(ROLE_PREDICATES)}|parent)s?\b(?! and i\b| \w+ m[ey]\b)"
    r"|\b(?:s?he|they|you)\b"
)
ELLIPSIS = compile_lazily(r"(?i)(?:\b(?:it|them|not)|n't)(?: now| any ?more| after all| these days)?\W*\Z")
"""The end of a clause that leaves out what it is about."""

"""The names and phrases of times, and the verb forms that show a tense. Texts are in lower case.

To teach the parser a phrase, add a pattern to `PHRASES_BY_KIND`, and its meaning to `engine.text.time_expressions`.
"""

import re
from collections.abc import Mapping
from typing import Literal

from engine.text.english import read_words
from memql.text.lazy_pattern import compile_lazily

# Names

MONTHS = "january february march april may june july august september october november december".split()
WEEKDAYS = "monday tuesday wednesday thursday friday saturday sunday".split()
SEASONS = {"spring": 3, "summer": 6, "autumn": 9, "fall": 9, "winter": 12}
"""The first month of each season in the northern hemisphere."""
DAY_PARTS = {"morning": (6, 12), "afternoon": (12, 18), "evening": (18, 24), "night": (18, 30)}
"""The first and the last hour, counted from midnight. A night ends on the next day."""
HOLIDAYS = {
    "christmas": (12, 25), "christmas eve": (12, 24), "christmas day": (12, 25), "boxing day": (12, 26),
    "new year's eve": (12, 31), "new year's day": (1, 1), "new year's": (1, 1), "new year": (1, 1),
    "halloween": (10, 31), "valentine's day": (2, 14), "valentine's": (2, 14), "fourth of july": (7, 4),
    "thanksgiving": (11, 0),
}  # fmt: skip
"""Month and day. Thanksgiving is the fourth Thursday."""
DAY_OFFSETS = {"yesterday": -1, "today": 0, "tomorrow": 1, "day before yesterday": -2, "day after tomorrow": 2}

# Phrases

DAY_WORDS = (*WEEKDAYS, *MONTHS, *DAY_PARTS, "yesterday", "today", "tonight", "tomorrow", "now", "am", "pm", "week")
"""A text with one of these, in any abbreviation, may name a day."""
COUNTS = {
    "a": 1, "an": 1, "one": 1, "couple": 2, "two": 2, "three": 3, "few": 3, "four": 4, "several": 4, "five": 5,
    "six": 6, "seven": 7, "eight": 8, "nine": 9, "ten": 10, "eleven": 11, "twelve": 12, "fifteen": 15, "twenty": 20,
    "thirty": 30,
}  # fmt: skip


def _any_of(words: Mapping[str, object] | list[str]) -> str:
    return "(?:" + "|".join(sorted(words, key=len, reverse=True)) + ")"


_MONTH = rf"(?:{_any_of(MONTHS)}\b|(?:jan|feb|mar|apr|jun|jul|aug|sept?|oct|nov|dec)\b(?:\.(?=\s+\d))?)"
_WEEKDAY = rf"(?:{_any_of(WEEKDAYS)}|mon|tues?|wed|thur?s?|fri|sat|sun)\b"
_SEASON = rf"{_any_of(SEASONS)}\b"
_HOLIDAY = rf"{_any_of(HOLIDAYS)}(?!\w|\s+eve\b)"
_YEAR = r"(?:19|20)\d\d\b(?![-/.]\d|\s*%)"
_UNIT = r"(?:minute|min|hour|day|week|weekend|month|quarter|year|decade)"
_COUNT = (
    r"(?:(?:about|around|almost|nearly|over|exactly|just|only|roughly|maybe|at\s+least|more\s+than)\s+){0,2}"
    rf"(?P<count>half\s+an?|(?:an?\s+)?(?:couple(?:\s+of)?|few)|{_any_of(COUNTS)}|\d{{1,3}})"
)
_COUNTED = rf"{_COUNT}\s+(?P<unit>{_UNIT})s?(?P<half>\s+and\s+a\s+half)?\b"
_PART = (
    r"(?:(?P<part>early|mid|late|(?:beginning|start|middle|end|(?:first|second|third|last)\s+week(?:end)?)\s+of)"
    r"[\s-]+(?:the\s+)?)?"
)
_DAY = r"(?P<day>\d{1,2})(?:st|nd|rd|th)?"
_LAST_DAY = r"(?P<last>\d{1,2})(?:st|nd|rd|th)?"
_EARLY_YEAR = (
    r"1[0-8]\d\d\b(?![-/.,:]\d|\s*[%$€£]|\s+(?:people|k?m|k?g|h|(?!was\b|his\b|its\b)[a-z]{2,}s)\b)"
    r"|[1-9]\d\d(?=\s*(?:[,.;)–](?!\d)|\Z)|\s+(?:ad|ce|in|at|and|to|was)\b)"
)
"""A year before 1900, unless the number counts something. It needs a month or a season before it."""
_OF_YEAR = rf"(?:\s?,?\s+(?:of\s+)?(?P<year>{_YEAR}|{_EARLY_YEAR}))?"
_PERIOD = r"(?:week|weekend|month|quarter|year|decade)"
PHRASES_BY_KIND = {
    "iso": r"(?P<text>(?:19|20)\d\d-\d\d(?:-\d\d(?:[t\s]\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:z|[+-]\d\d:\d\d)?)?)?)"
    r"(?![\w-])",
    "numeric": r"(?P<text>\d{4}/\d{1,2}/\d{1,2}|\d{1,2}(?P<separator>[./])\d{1,2}(?P=separator)\d{4})(?![\w/-])",
    "date": rf"{_DAY}(?:\s*(?:-|–|to|until|through|and)\s*{_LAST_DAY})?\s+(?:of\s+)?(?P<month>{_MONTH}){_OF_YEAR}",
    "month date": rf"(?P<month>{_MONTH})\s+{_DAY}\b(?![:%])(?:\s*(?:-|–|to|until|through)\s*{_LAST_DAY}\b)?{_OF_YEAR}",
    "ordinal": r"(?P<day>\d{1,2})(?:st|nd|rd|th)\b",
    "day": r"(?P<word>yesterday|today|tomorrow|tonight|day\s+before\s+yesterday|day\s+after\s+tomorrow|other\s+day"
    r"|(?:late\s+)?last\s+night)\b",
    "distance": rf"{_COUNTED}\s+(?P<way>ago|back|from\s+now)\b",
    "window": rf"(?P<way>last|past|next|coming)\s+{_COUNTED}(?!\s+of\b)",
    "selected": r"(?P<which>(?:this\s+)?(?:last|past|previous|next|coming|upcoming)|(?:(?:earlier|later)\s+)?this)\s+"
    rf"(?P<name>{_PERIOD}|{_any_of(DAY_PARTS)}|{_WEEKDAY}|{_MONTH}|{_SEASON}|{_HOLIDAY})\b(?!\s+of\b|-)",
    "second": rf"(?P<name>{_PERIOD}|{_WEEKDAY}|{_SEASON})\s+(?P<which>before\s+last|after\s+next)\b",
    "counted": rf"{_COUNTED}(?:'s?\s+time)?",
    "part": r"(?P<part>beginning|start|middle|end)\s+of\s+(?:(?:the|this)\s+|(?P<which>last|next)\s+)"
    rf"(?P<name>{_PERIOD})\b",
    "month": rf"{_PART}(?P<month>{_MONTH}){_OF_YEAR}",
    "season": rf"{_PART}(?P<season>{_SEASON}){_OF_YEAR}",
    "quarter": rf"q(?P<number>[1-4])\b(?:,?\s+(?:of\s+)?(?P<year>{_YEAR}))?",
    "decade": rf"{_PART}(?P<decade>(?:(?:19|20)\d|'?[2-9])0)'?s\b",
    "year": rf"{_PART}(?P<year>{_YEAR})",
    "holiday": rf"(?P<name>{_HOLIDAY}){_OF_YEAR}",
    "weekend": r"weekend\b",
    "weekday": rf"(?P<name>{_WEEKDAY})(?!\s+{_any_of(DAY_PARTS)}s)",
    "clock": r"(?P<hour>\d{1,2})(?::(?P<minute>\d\d))?\s*(?P<half>[ap]m\b|[ap]\.m\.)"
    r"|(?P<text>[0-2]?\d:[0-5]\d)(?![:\w])|(?P<word>noon|midnight)\b",
    "day part": rf"(?P<name>{_any_of(DAY_PARTS)})\b",
}
"""The phrases by kind. The first pattern that matches at a position wins. Texts are in lower case."""
PREPOSITION = (
    r"(?:(?P<preposition>on|in|at|over|during|for|to|since|until|till|by|before|after|from|starting|through|between|and|of"
    r"|around|within)\s+)?(?:(?P<article>the|these)\s+)?"
)
TIME_CUE = compile_lazily(
    r"\d\d|\d\s?[ap]\.?m\b|\d(?:st|nd|rd|th)\b"
    r"|\b(?:yesterday|today|tomorrow|tonight|last|next|past|coming|this|ago|back|now|hour|day|week|month|quarter|year"
    r"|decade|noon|midnight|morning|afternoon|evening|night|q[1-4]|christmas|halloween|thanksgiving|valentine|new\syear"
    r"|fourth\sof\sjuly|boxing\sday|spring|summer|autumn|fall|winter"
    r"|mon|tue|wed|thu|fri|sat|sun|jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)"
)
"""What every time phrase contains. Most sentences have none, and need no closer look."""
_EDGES = read_words("words.phrases.edges")
RANGED = read_words("words.phrases.ranged")
_DATED = _EDGES | RANGED | {"on"}
_PLACED = _EDGES | RANGED | {"in", "during", "around"}
PREPOSITIONS = {
    "iso": _DATED | {"at"}, "numeric": _DATED | {"at"}, "date": _DATED, "month date": _DATED, "ordinal": _DATED,
    "weekday": _DATED, "month": _PLACED - {"for"} | {"at"}, "year": _PLACED - {"for"}, "decade": _PLACED - {"for"},
    "season": _PLACED | {"over"}, "quarter": _PLACED, "holiday": _DATED | {"at", "over", "around", "during"},
    "weekend": _DATED | {"at", "over", "during"}, "day": _EDGES, "clock": _DATED | {"at", "around"},
    "day part": _DATED | {"in", "at", "during"}, "window": _PLACED | {"over", "within"}, "part": _PLACED | {"at"},
    "counted": frozenset(["in", "within", "for"]), "distance": _EDGES,
}  # fmt: skip
"""The prepositions that belong to a phrase of each kind."""
OTHER_PREPOSITIONS = _DATED | {"of", "in", "during", "over"}
Relation = Literal["during", "from", "until", "by", "before", "after"]
"""How something relates to a time. `from` and `until` are the start and the end of something that lasts, `by` is a
deadline."""
RELATIONS: dict[str, Relation] = {
    "since": "from", "starting": "from", "until": "until", "till": "until", "through": "until", "by": "by",
    "before": "before", "after": "after",
}  # fmt: skip
ORDINAL = compile_lazily(r"\d(?:st|nd|rd|th)")
HABIT = compile_lazily(r"\b(?:every|each|usually|always|often|normally|typically|generally)\b")
NAMED = compile_lazily(r"\s+(?:is|was|has|had|says?|said)\b|\s*['’]|-")
ONWARD = compile_lazily(r"\s+on(?:wards?)?\b(?=[,.;!?]|\s+(?:i|we)\b|\Z)")
DURATION = compile_lazily(
    r"\bfor (?:\w+ ){0,2}?(?:\d+|an?|one|two|three|four|five|six|seven|eight|nine|ten|few|several) "
    r"(?:day|week|month|year)s?\b",
    re.IGNORECASE,
)

# Tenses

IRREGULAR_PASTS = read_words("words.tense.irregular_pasts")
PAST_PARTICIPLES = read_words("words.tense.past_participles")
_PERFECT = "|".join(sorted(PAST_PARTICIPLES, key=lambda word: (-len(word), word)))
_ADVERB = (
    r"(?:\s+(?:not|just|already|always|never|also|finally|really|recently|only|even|still|probably|now|all|\w{2,}ly))?"
)
TENSE_CUE = compile_lazily(
    rf"""
      (?P<future>\b(?:will|won't|shall|gonna|wanna|can|can't|cannot|could|may|might|should|must|would|let's|let|going\s+to
        |(?:need|needs|have|has|want|wants|plan|plans|planning|hope|hopes|hoping|like|about|due|supposed|got)\s+to)\b
        |'ll\b){_ADVERB}(?:\s+(?:be|have|get))?(?:\s+\w+)?
    | (?P<perfect>(?:(?:\b(?:have|has|haven't|hasn't)|'ve)\b{_ADVERB}\s+(?:{_PERFECT}|\w+[^e\W]ed)
        |(?:\b(?:he|she|it|that|there|who))?'s{_ADVERB}\s+(?:been|had|got|worked|lived|known|played))\b(?:\s+\w+(?:ed|ing)\b)?)
    | (?P<past>\b(?:couldn't|wouldn't|wasn't|weren't|didn't|hadn't|(?:{"|".join(sorted(IRREGULAR_PASTS))})
        |\w+(?:[^e\W]ed|greed|freed))\b)
    | (?P<present>(?:\b(?:am|is|are|isn't|aren't|do|does|don't|doesn't|(?:he|she|it|that|there|what|who|where)'s)
        |\b(?:i'm|you're|we're|they're|gets?))\b{_ADVERB}(?:\s+(?:getting|being))?(?:\s+\w+)?)
    """,
    re.VERBOSE,
)
ARRANGING = compile_lazily(
    r"\b(?:(?:re|pre-?)?(?:booked|scheduled)|reserved|arranged|signed|registered|enrolled|subscribed|extended|renewed"
    r"|prolonged|postponed|deferred|delayed|pushed|paused|suspended|froze|prepaid|agreed|approved|granted|confirmed"
    r"|put (?:\w+ ){0,3}(?:off|back|on hold)"
    r"|(?:got|bought|gave|given|made|offered|ordered|paid|took|accepted) (?:\w+ ){0,4}(?:lease|contract|visa|permit"
    r"|pass|subscription|membership|extension|insurance|booking|reservation|appointment|ticket|flight|room|table)s?)\b"
)
"""A deed that is done at once, and settles what holds later: "I signed a lease until April"."""
ENDED_STATE = compile_lazily(
    r"n['’]t\b|\b(?:not|never|had|(?:was|were) (?:\w+ )?(?:booked|reserved|registered|enrolled|subscribed|suspended))\b"
)
"""What makes such a deed a state that has ended: "I hadn't signed it until April"."""
PURPOSE = compile_lazily(r"\bfor\b")


_CURRENT = {"day": "today", "week": "this week", "month": "this month", "year": "this year"}
WEEKS = ("the week before last", "last week", "this week", "next week", "the week after next")
_ADJACENT_DAYS = {"1 day ago": "yesterday", "in 1 day": "tomorrow"}


def translate_distance(distance: str) -> str:
    """Return the phrase for a distance as dateparser names it, such as "1 week ago"; nothing for less than a day."""
    match distance.split():
        case _ if distance in _ADJACENT_DAYS:
            return _ADJACENT_DAYS[distance]
        case ["2", "week" | "month" | "year" as unit, "ago"]:
            return f"the {unit} before last"
        case ["in", "2", "week" | "month" | "year" as unit]:
            return f"the {unit} after next"
        case [count, unit, "ago"] if unit in _CURRENT:
            return {"0": _CURRENT[unit], "1": f"last {unit}"}.get(count, f"{count} {unit}s ago")
        case ["in", count, unit] if unit in _CURRENT:
            return f"next {unit}" if count == "1" else f"in {count} {unit}s"
    return ""

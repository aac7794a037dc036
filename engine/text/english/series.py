"""The phrases that say when something repeats. Texts are in lower case."""

from enum import Enum, auto

from engine.text.english.cues import any_of
from engine.text.english.tasks import HOUR, NUMBERS, ORDINALS, WEEKDAY, ZONE_NAME
from engine.text.english.times import MONTHS
from memql.text.lazy_pattern import compile_lazily

FREQUENCIES = {
    "year": ("YEARLY", 1), "annual": ("YEARLY", 1), "quarter": ("MONTHLY", 3), "month": ("MONTHLY", 1),
    "fortnight": ("WEEKLY", 2), "biweek": ("WEEKLY", 2), "bi-week": ("WEEKLY", 2), "week": ("WEEKLY", 1),
    "wk": ("WEEKLY", 1), "day": ("DAILY", 1), "dai": ("DAILY", 1), "night": ("DAILY", 1), "hour": ("HOURLY", 1),
    "hr": ("HOURLY", 1), "h": ("HOURLY", 1), "half hour": ("MINUTELY", 30), "half an hour": ("MINUTELY", 30),
    "minute": ("MINUTELY", 1), "min": ("MINUTELY", 1),
}  # fmt: skip
"""The frequency and the interval of RFC 5545 for each unit."""
POSITIONS = {word: number for number, word in enumerate(ORDINALS, 1)} | {"last": -1, "final": -1}
_CARDINALS = {word: number for word, number in NUMBERS.items() if word.isascii() and word not in POSITIONS}
COUNTS = _CARDINALS | POSITIONS | {"a": 1, "an": 1, "single": 1, "other": 2, "alternate": 2, "alternating": 2}

_NUMBER = rf"(?:\d{{1,3}}|{'|'.join(_CARDINALS)})"
_ORDINAL = rf"(?:\d\d?(?:st|nd|rd|th)|{'|'.join(POSITIONS)})\b"
_UNIT = r"(?:year|quarter|month|fortnight|week|wk|day|hour|hr|(?<=\d)h|half (?:an )?hour|minute|min)"
_ADVERB = r"(?:year|annual|quarter|month|fortnight|(?:bi-?)?week|dai|night|hour)"
_MONTH = rf"(?:{'|'.join(MONTHS)}|sept|{'|'.join(each[:3] for each in MONTHS)})\b"
_PART = r"(?:morning|afternoon|evening|night)"
_WORKDAY = r"(?:week ?day|work(?:ing)? ?day|business day)"
_EVERY = r"(?:every|each)"
_AND = r"(?:,? (?:and|&) |, ?| ?[/&] ?)"
_TO = r"(?: (?:to|through|thru|until|till?) | ?[-–] ?)"
_DAYS = rf"(?:{WEEKDAY}s?(?:{_TO}{WEEKDAY}s?)?|{_WORKDAY}s?|weekends?)\b"
_DAY_LIST = rf"(?:(?:on|at|from) )?(?:the (?=week))?{_DAYS}(?:(?:{_AND}| )(?:on )?{_DAYS}){{0,6}}"
_DAY_OF_YEAR = (
    rf"(?:(?:the )?(?:{_ORDINAL}|\d\d?) (?:of )?{_MONTH}|{_MONTH} (?:the )?(?:{_ORDINAL}|\d\d?\b(?!:| ?[ap]m)))"
)
_CALENDAR_UNIT = r"(?:week|month|year)\b"
_DATE = (
    rf"(?:(?:{WEEKDAY},? )?{_DAY_OF_YEAR}(?:,? 20\d\d)?|20\d\d-\d\d-\d\d|(?:{WEEKDAY} )?the {_ORDINAL}"
    rf"|(?:(?:the )?end of )?(?:(?:the|this|next) {_CALENDAR_UNIT}|{_MONTH}(?: 20\d\d)?)|(?:this |next )?{WEEKDAY}"
    rf"|in (?:a|{_NUMBER}) (?:day|week)s?|(?:a|{_NUMBER}) (?:day|week)s? from now|now|today|tonight|tomorrow)"
)
_SURE_CLOCK = (
    rf"(?:noon|midday|midnight|{HOUR}(?:(?:[:.]?[0-5]\d)?(?: ?[ap]\.?m\b\.?|[ap]\b| ?o'? ?clock)|[:h][0-5]\d)"
    rf"|(?:half (?:past )?|quarter (?:past|to) ){HOUR})"
)
_CLOCK = rf"(?:{_SURE_CLOCK}|{HOUR}(?:\.[0-5]\d)?\b(?! (?:times|{_UNIT}s?\b|{_MONTH})))"
_AT = r"(?:(?:at )?(?:around|about) |at |by |before |@ ?)"
_EXCEPT = r"(?:except(?: for)?|excluding|apart from|other than|(?:but )?(?:not|never|skip(?:ping)?)|but)"
_ROUTINE = r"(?:breakfast|lunch(?:time)?|dinner(?:time)?|supper|bed(?:time)?)"


class Part(Enum):
    """What a phrase says about a series."""

    PERIOD, ADVERB, EVERY, TIMES = auto(), auto(), auto(), auto()
    WEEKDAYS, POSITIONS, EDGE, EXCEPTION = auto(), auto(), auto(), auto()
    IN_MONTH, DAY_OF_YEAR, MONTH = auto(), auto(), auto()
    CLOCKS, WINDOW, DAY_PART, ZONE = auto(), auto(), auto(), auto()
    START, END, RANGE, WITHIN = auto(), auto(), auto(), auto()
    LENGTH, COUNT, ENDLESS = auto(), auto(), auto()
    REMARK = auto()
    """It changes no occurrence, and stays in the title."""


_PHRASES = {
    Part.PERIOD: (
        rf"(?P<of>of )?(?:(?:once )?{_EVERY} ?|once (?:an?|per) |(?:on )?(?=alternat))"
        rf"(?:(?P<count>{_NUMBER}|single|other|alternat(?:e|ing)|(?!first|1st|last|final){_ORDINAL}(?! day of)) ?)?"
        rf"(?P<unit>{_UNIT})s?(?: of the week)?"
    ),
    Part.ADVERB: rf"(?:once |on a )?(?P<unit>{_ADVERB})(?:ly|(?<=annual))(?: basis)?",
    Part.EVERY: (
        rf"(?:of )?(?:{_EVERY}(?: single)?|(?:{_EVERY} |on )?(?P<other>(?<=y )other|alternat(?:e|ing)))"
        rf"(?= (?:{_DAYS}|{_PART}|{_ORDINAL}|{_MONTH}|{_DAY_OF_YEAR}))"
    ),
    Part.TIMES: (
        rf"(?P<count>twice|thrice|{_NUMBER}(?= times|x))(?: times|x)? (?:(?:an?|per|{_EVERY}) )?"
        rf"(?P<unit>{_UNIT}|{_ADVERB})(?:ly)?"
    ),
    Part.WEEKDAYS: _DAY_LIST,
    Part.POSITIONS: (
        rf"(?:(?:on|by|for) )?(?:the )?(?P<list>{_ORDINAL}(?:{_AND}(?:on )?(?:the )?{_ORDINAL}){{0,9}})"
        rf"(?: (?:(?P<days>{WEEKDAY}|{_WORKDAY})|day)s?)?"
    ),
    Part.EDGE: r"(?:(?:at|on|by|for) )?(?:the )?(?:(?P<end>end)|beginning|start)(?= of )",
    Part.IN_MONTH: r"(?:of|in) (?:the|a) month",
    Part.DAY_OF_YEAR: rf"(?:(?:on|by) )?{_DAY_OF_YEAR}",
    Part.MONTH: rf"(?:(?:of|in|during|throughout) |(?<=every )|(?<=each ))(?P<date>{_MONTH})",
    Part.EXCEPTION: rf"{_EXCEPT} {_DAY_LIST}(?: n?or {_DAY_LIST})?",
    Part.CLOCKS: (
        rf"(?:{_AT}{_CLOCK}|(?:for )?{_SURE_CLOCK}|{_CLOCK}(?= in the {_PART}| at night)|(?<=day ){_CLOCK}(?=\W*\Z))"
        rf"(?:{_AND}(?:again )?{_AT}?{_CLOCK}){{0,11}}(?: sharp)?"
    ),
    Part.WINDOW: rf"(?:between {_CLOCK} and {_CLOCK}|from {_CLOCK}{_TO}{_CLOCK}|{_CLOCK}{_TO}{_SURE_CLOCK})",
    Part.DAY_PART: rf"(?:in the |at )?(?P<name>{_PART})s?",
    Part.ZONE: (
        rf"(?:utc|gmt) ?[+-]\d\d?(?::[0-5]\d)?|(?:(?:{ZONE_NAME})(?: standard| daylight)?(?: time)?"
        r"|[a-z]+(?: [a-z]+)? time)"
    ),
    Part.START: (
        rf"(?:(?:start(?:ing|s)?|beginning)(?: on| from| in)?|from|as of) (?P<date>{_DATE})(?: onwards?| on(?! \w))?"
        r"|(?:starting|beginning)(?= at )"
    ),
    Part.END: rf"(?:(?:up )?until|till?|(?P<whole>through|thru|ending(?: on| in)?)) (?P<date>{_DATE})",
    Part.RANGE: rf"(?:from|(?P<between>between)) (?P<first>{_DATE})(?(between) and |{_TO})(?P<date>{_DATE})",
    Part.WITHIN: rf"(?:for (?:the rest of )?)?(?P<date>(?:this|next|(?<=rest of )the) {_CALENDAR_UNIT})",
    Part.LENGTH: (
        rf"(?:for|over) (?:the (?:next|coming) |another |(?=an? |{_NUMBER} ))(?:(?P<count>an?|{_NUMBER}) )?"
        rf"(?:more )?(?P<unit>{_UNIT}|night)s?"
    ),
    Part.COUNT: rf"(?:for )?(?P<count>{_NUMBER}) (?:times|doses|sessions)(?P<total> in (?:all|total))?",
    Part.ENDLESS: r"from now on|until further notice",
    Part.REMARK: (
        rf"(?:after|before) (?:{_ROUTINE}|work|school|class)|(?:with|at|during) {_ROUTINE}|first thing"
        r"|(?:when|after|before) i (?:wake up|get up|get home|go to (?:bed|sleep|work))"
    ),
}
PHRASES = {part: compile_lazily(rf"(?:{pattern})(?![\w'])") for part, pattern in _PHRASES.items()}
"""The longest one counts, and the first of those that are equally long."""
JOINT = compile_lazily(r"[\s,;:.()]*(?:(?:and|&|but only|only)\s+)?")
"""What may stand between two phrases."""

CLOCK = compile_lazily(rf"\b{_CLOCK}")
SHORT_SUFFIX = compile_lazily(r"(?<=\d[ap])\Z")
DAYS = compile_lazily(rf"\b(?:(?P<first>{WEEKDAY})s?(?:{_TO}(?P<last>{WEEKDAY}))?|(?P<work>{_WORKDAY})|weekend)s?\b")
NUMBER = compile_lazily(rf"\b(?:{_ORDINAL}|\d+)")
MONTH = compile_lazily(rf"\b{_MONTH}")
DAY_OF_MONTH = compile_lazily(rf"(?:{WEEKDAY} )?the ({_ORDINAL})")
DAYS_AHEAD = compile_lazily(rf"(?:in )?(?P<count>a|{_NUMBER}) (?P<unit>day|week)s?(?: from now)?")
END_OF = compile_lazily(r"\A(?:the )?end of ")
CURRENT = compile_lazily(rf"\Athe (?={_CALENDAR_UNIT})")
TODAY = "now", "today", "tonight"

_PLURAL_DAY = rf"(?:(?:{WEEKDAY}(?<=day)|{_WORKDAY}|weekend)(?: {_PART})?s|weeknights)"
_QUANTITY = rf"(?:[\d.-]+|{_NUMBER}|{_ORDINAL}|other|single|few|several|couple|of|or|to|and|a|half|odd|even)"
CUE = compile_lazily(
    rf"\b(?:(?:{_EVERY}|alternat(?:e|ing)) ?(?:{_QUANTITY}[ -]?){{0,4}}"
    rf"(?:{_UNIT}|{_DAYS}|(?:week)?{_PART}|{_MONTH}|{_ORDINAL}(?= of)|so often|now and \w+)s?"
    rf"|(?:once|twice|thrice|\w+ times|\dx) (?:(?:an?|per) {_UNIT}|{_ADVERB}ly)|on {_PLURAL_DAY}"
    rf"|(?P<adjective>(?:bi-?|semi-?)?{_ADVERB}ly|annual(?= remind)|{_PLURAL_DAY}))\b(?!')"
)
"""Words that say that something repeats. An `adjective` may be a part of a name, as in "the weekly report"."""
EVERY = compile_lazily(rf"\b{_EVERY}\b")
AFTER_ADVERB = compile_lazily(
    r" *(?:[^\w ]|\Z)| (?:to|about|that|at|on|in|for|with|and|i|please|remind\w*|al[ae]r\w+)\b"
)
RESTRICTION = any_of(
    r"except\w*, excluding, apart from, other than, besides, barring, minus, save for, but, no, not, skip\w*, unless, "
    r"if(?! you\b| possible| that), provided, as long as, as needed, depending, \w+ permitting, when(?:ever)?, while, "
    r"whilst, during, throughout, outside, until, till?, up to, through, thru, starting, beginning, stop(?:ping)?, "
    r"ending, after, before(?! i forget), between, or, then, only"
)
"""Words that begin a limit or a condition."""
TIME_WORD = compile_lazily(
    rf"\b(?:{_EVERY}|{_UNIT}|{_DAYS}|(?:week|to)?{_PART}|(?!may\b){_MONTH}|{_ROUTINE}|{_SURE_CLOCK}|twice|time|today"
    r"|tomorrow|spring|summer|autumn|fall|winter|season|term|semester|holiday|vacation|christmas|easter)s?\b(?!')"
    r"|\b(?:at|on|from|and|to|the) \d"
)
REASON = any_of("because, cause, cos, since, so(?! often), as (?:i|we|it), or (?:else|i|we|it|they), otherwise")
POLITENESS = compile_lazily(
    r"(?:\W+(?:please|pls|plz|thanks|thx|thank you|for me|ok|okay|too|as well|again|now|instead|lol|"
    r"if you can|if possible|going forward))*[ ,;.!?]*\Z"
)
AFTERTHOUGHT = any_of(
    r"(?:but )?(?:except|excluding|apart from|unless|only|not (?:on|in|at|when|if|during)|skip|until|while|during), "
    r"if(?! you\b| possible| that), starting, stop (?:after|on|at|in|when)"
)
"""The start of a clause that only restricts the one beside it."""
BEFORE_NOUN = compile_lazily(r"\b(?:an?|the|my|our|his|their|good|about) \Z")
SUBJECT = any_of("i, we, it, its, he, she, they, there")
RELATIVE_CLAUSE = compile_lazily(r" (?:that|which|who) (?:\w+s|i|we)\b")
CIRCUMSTANCE = compile_lazily(r"(?:at|with|about|to|on|via|by|for(?! the\b| now)|in(?= (?P<place>.+))) \w")
"""The start of words after a repetition that tell where, with whom or why."""
RANGE_MARK = compile_lazily(_TO)
REQUEST = compile_lazily(r" (?:(?:to|about|that|for)\Z|(?:please |can you )?remind|(?:i|we) (?:need|have|must))")

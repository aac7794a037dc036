"""The words by which reports are matched with tasks, and the times at which tasks are due. Texts are in lower case.

The reader says which words name a task, and what becomes of it.
"""

from engine.text.english import read_table, read_words
from engine.text.english.cues import any_of
from engine.text.english.grammar import NUMERALS
from memql.text.lazy_pattern import compile_lazily

# Words

CHORE_VERBS = read_words("tasks.verbs.chores")
HANDOVER_VERBS = read_words("tasks.verbs.handovers")
FINISHING_VERBS = ("finish", "complete")
ALIKE_VERBS: list[list[str]] = [group.split() for group in read_table("tasks")["verbs"]["alike"]]
BASIC_FORMS = {form: forms.split()[0] for forms in read_words("tasks.verbs.irregular") for form in forms.split()[1:]}
EMPTY_WORDS = read_words("tasks.words.empty")
REPORTING_WORDS = read_words("tasks.words.reporting")
VAGUE_WORDS = read_words("tasks.words.vague")
PREPOSITIONS = read_words("tasks.words.prepositions")
OCCASIONS = read_words("tasks.words.occasions")
ENDING = compile_lazily(r"(?<=\w{2})(?:'s|(?<!s)s)\Z")
VERB_ENDING = compile_lazily(r"(?:(?<=\w{3})(?:ing|ied|ed|ie|e|y|al|ance)|(?<=\w[^e])ed)\Z")
PAST_FORM = rf"(?:\w+[^e\W]ed|{'|'.join(sorted(BASIC_FORMS))})"
PAST = compile_lazily(rf"(?<!the )(?<!\bmy )(?<!\ba )\b{PAST_FORM}\b")

# Clauses

ITEM_SEPARATOR = compile_lazily(r"[,;](?!\d)|(?<!\d)[,;]| [+&n](?= )|\b(?:and|but|then|plus)\b(?!-)")
SEPARATOR = compile_lazily(
    rf"{ITEM_SEPARATOR.pattern}|:(?!\d\d)|[()—…]|\.{{2,9}}| [-–](?= )|\A[-*•–] "
    r"|\b(?:(?<!been )(?<!'m )so|because|which)\b"
)
AND = compile_lazily(r"\b(?:and|n)\b|[&+]")
FIRST_PERSON = any_of("i, im, ive, ill, my, we, weve, our, gotta")
SPEAKER = any_of("i, im, ive, we, weve")
ARTICLE = compile_lazily(r"(?:an?|the) (?=\w)")
DETERMINER = compile_lazily(r"(?:the|my|our) ")
FURTHER_OBJECT = compile_lazily(
    rf"{DETERMINER.pattern}(?!.*\b(?:is|are|was|has|have|needs?|wants?|rest|others?)\b)[\w'-]+(?: [\w'-]+){{0,2}}"
)
"""A short name without a verb of its own."""
COMPLEMENT = compile_lazily(r" (?:to|with|for|about) \w")
BREAKS_OFF = compile_lazily(r"\b(?:an?|the|my|our|his|their|of|for|from|at|with|to|about|\w+'s)\Z")
TITLE_TAIL = compile_lazily(
    r" (?:soon|later|for|at|by|(?:is )?coming(?: up)?|(?:to|on) my (?:to[- ]?do|list)(?: list)?)\Z"
)
NAMED_OBJECT = compile_lazily(r"\w+ (?:the|my|our) ")
ON_PRONOUN = compile_lazily(r"(?:\w+ ){0,2}(?:it|them|that|this)(?: done)?\Z|\w+ (?:it|them)\b")
"""An action on something that was named before."""
CAUSATIVE = compile_lazily(rf"\A(?:get|have) (?:\S+ ){{1,5}}?(?<!the )(?<!a )(?<!some )(?P<verb>{PAST_FORM})\b")
"""What somebody else is to do: "get the bike serviced"."""
BEFORE_VERB = compile_lazily(r"\b(?:to|must|gotta|should) \Z")
REMINDER = any_of(r"remind\w*, alert, notif\w+, ping, nudge, let me forget")
REMINDS_OTHER = compile_lazily(r"\bremind (?!me\b|us\b|myself\b)\w")
REMINDS_FOR_READER = compile_lazily(r"\bremind (?:all (?:of )?)?your?\b")
"""The second person shows a notice to somebody else."""
LIST = any_of(r"remind\w*, list, to[- ]?dos?, calendar, jobs, tasks, chores, errands")
COMPLETION = compile_lazily(r"\b(?:done|did|sorted|finished|completed?|handled|dealt with|care of|ticked)\b|[✓✔✅]")
"""Words that report any task as done, whatever its verb."""
DISPATCH = compile_lazily(r"\bin the (?:post|mail)\b|\bon its way\b")
"""States that say that something was sent."""
SEND = "send"
POSTPONEMENT = any_of("today, tonight, yet, for now, right now, this (?:week|weekend|morning|evening), until, till")
ACCEPTANCE = any_of(r"added, noted, logged, saved, remind\w*, on (?:the|your) (?:[\w-]+ )?list")
"""The assistant has taken something down, which ends nothing."""
ASKS_IF_DONE = any_of("did you, have you, were you able")

# Days and hours, as people type them

NUMBERS = {word: int(number) for word, number in NUMERALS.items()}
WEEKDAY = r"(?:(?:mon|tues|wednes|thurs|fri|satur|sun)day|mon|tues?|weds?|thur?s?|fri|sat|sun)"
HOUR = r"(?:[01]?\d|2[0-3]|one|two|three|four|five|six|seven|eight|nine|ten|eleven|twelve)"
_MONTH = r"(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)"
CLOCK = compile_lazily(
    r"(?<![\w$€£.:/-])(?P<at>(?:at|@|around|by|for|before) ?)?(?:(?P<named>noon|midday|midnight)\b"
    rf"|(?P<half>half (?:past )?|quarter (?:past|to) )?(?P<hour>{HOUR})(?:(?P<mark>[:.h]|(?=\d\d ?[ap]\.?m\b))"
    r"(?P<minute>[0-5]\d))?(?: ?(?P<suffix>[ap]m\b|[ap]\.m\b\.?|o'?\s?clock\b))?(?![\w%/]|[.,]\d)"
    rf"(?! (?:of|quid|euro|dollar|pound|day|week|month|hour|min|{_MONTH})))"
)
BARE_HOUR = compile_lazily(rf"\A(?:to |until |from )?({HOUR}(?:\.\d\d)?)\Z")
BARE_DAY = compile_lazily(r"\bthe [0-3]?\d\Z")
MORNING = any_of("mornings?")
EVENING = any_of("tonight, evenings?, nights?, dinner, supper, drinks, party, concert, gig, afternoons?")
USUAL_HOURS = {"morning": 9, "afternoon": 15, "evening": 19, "night": 20}
"""When a reminder is due that names only a part of the day."""
SAME_TIME = any_of("same time, meant")
FORMER_DATE = compile_lazily(r"(?<!now )\bfrom (?:\S+ ){1,4}?(?=to )")
MONTH_OF_DATE = compile_lazily(rf"(?<=\d ){_MONTH}|\b{_MONTH}(?=\w* \d)")
"""Beside a number, "may" and "march" are months even in lower case."""
_UNITS = "first second third fourth fifth sixth seventh eighth ninth".split()
_TEENS = "tenth eleventh twelfth thirteenth fourteenth fifteenth sixteenth seventeenth eighteenth nineteenth".split()
ORDINALS = [*_UNITS, *_TEENS, "twentieth", *(f"twenty-{each}" for each in _UNITS), "thirtieth", "thirty-first"]
SPELLED_DAY = compile_lazily(
    rf"(?<=the )(?:{'|'.join(ORDINALS)})(?= *\Z| (?:at|about|with|for|of (?:{_MONTH}|every|each|the month|next month)))"
)
DAY_OF_MONTH = compile_lazily(
    rf"\b(?:(?:on|by|for|to|before|until|from) )?(?:{WEEKDAY},? )?(?:the )?(?P<day>[0-3]?\d)(?:st|nd|rd|th)\b"
    r"(?: (?:to|-|until) (?:the )?\d\d?(?:st|nd|rd|th)\b)?"
    rf"(?! +(?:of )?{_MONTH}| (?:floor|birthday|anniversary|time|grade|year|place|century)) *"
)
SHORT_DAY = compile_lazily(
    r"\b(?:(?:on|by|for|to|before|until) )?(?:tmrw|tmr|tomoz|tomorow|tommorr?ow"
    rf"|(?<!last )(?<!every )(?!(?<!on )(?<!by )(?<!is )(?<!\A)s[au][tn]\b)(?P<weekday>{WEEKDAY}))\b"
)
ENDS_WITH_DAY = compile_lazily(rf"(?:\d(?:st|nd|rd|th)|\b{WEEKDAY}|\b(?P<month>{_MONTH})\w*|tomorrow),? \Z")
BEGINS_WITH_DAY = compile_lazily(rf" (?:in the |this )?(?:morning|afternoon|evening|tonight|tomorrow|tmrw|{WEEKDAY})\b")
_DURATION = r"(?:[\w.-]+ ){0,3}?\d*(?:hours?|hrs?|minutes?|mins?|(?<=\d)[hm])\b(?: and (?:a half|\w+(?: min\w*)?))?"
DELAY = compile_lazily(rf"\b(?:in|after) (?P<ahead>{_DURATION})|\b(?P<behind>{_DURATION}) from now")
DAYS_AHEAD = compile_lazily(r"\bin (?P<count>\d\d?|[a-z]{1,6}) (?P<unit>day|week)s?\b")
ZONES = {
    "America/New_York": "eastern et est edt", "America/Chicago": "central ct cst cdt",
    "America/Denver": "mountain mt mst mdt", "America/Los_Angeles": "pacific pt pst pdt", "UTC": "utc gmt",
    "Europe/London": "bst uk", "Europe/Berlin": "cet cest", "Europe/Athens": "eet eest", "Asia/Kolkata": "ist india",
    "Asia/Tokyo": "jst japan", "Asia/Singapore": "sgt", "Australia/Sydney": "aest aedt",
}  # fmt: skip
"""People write "EST" in summer too, so each name stands for the place."""
ZONE_NAME = " ".join(ZONES.values()).replace(" ", "|")
ZONE = compile_lazily(
    rf" \(?(?:(?:utc|gmt) ?(?P<hours>[+-]\d\d?)(?::(?P<minutes>[0-5]\d))?|(?P<name>{ZONE_NAME})"
    r"(?: standard| daylight)?(?: time)?|(?P<city>[a-z]+(?: [a-z]+)?) time)\b\)?"
)

"""How people tell of amounts and goals, and ask for sums. The patterns are for texts in lower case."""

from engine.text.english.cues import any_of
from engine.text.english.times import MONTHS, WEEKDAYS
from memql.text.lazy_pattern import compile_lazily

# Numbers

NUMBER_WORDS = dict(
    zip(
        """one two three four five six seven eight nine ten eleven twelve thirteen fourteen fifteen sixteen seventeen
        eighteen nineteen twenty thirty forty fifty sixty seventy eighty ninety""".split(),
        [*range(1, 20), *range(20, 100, 10)],
        strict=True,
    )
)
SCALES = {"hundred": 1e2, "k": 1e3, "thousand": 1e3, "grand": 1e3, "lakh": 1e5, "million": 1e6, "billion": 1e9}
_SMALL = "|".join(sorted(NUMBER_WORDS, key=len, reverse=True))
SPELLED_NUMBER = (
    rf"(?:{_SMALL}|an?(?= (?:hundred|thousand|grand|hour)\b))"
    rf"(?:(?:[ -]|(?<=[dD]) and )(?:{_SMALL}|hundred|thousand)\b){{0,6}}"
)
IDIOMS = {"fiver": (5.0, "GBP"), "tenner": (10.0, "GBP"), "half an hour": (30.0, "minutes")}
SMALL_COINS = {"p": ("GBP", 0.01), "pence": ("GBP", 0.01)}
AMBIGUOUS_CODES = frozenset(["try", "cop", "ron", "php", "rub", "sar", "us"])
"""Codes of currencies that are also words. They count only after a number."""
AND_A_HALF = " and a half"
SPOKEN_PRICE = compile_lazily(r"(?:one|two|three|four|five|six|seven|eight|nine|ten|eleven|twelve|\w+teen) \w+ty\b")
"""A price such as "six fifty" may be 6.50 or 650."""
MORE = " more "
"""May stand between a number and its unit."""
BEFORE_MINUTES = r"(?<=\dh)(?=\d\d)"
MINUTES_AFTER_HOURS = compile_lazily(r" ?(?:and )?([0-5]?\d)(?: ?m(?:in(?:ute)?s?)?\b|(?<=h\d\d)\b)")
EACH = compile_lazily(r" (?:each|apiece)\b")
COUNT_OF_THINGS = compile_lazily(rf"\b(\d\d?|{_SMALL}) (?:\w+ )?\w+s,? (?:at |for |@ ?)?\Z")
WEIGHING = any_of(r"weigh\w*, scales?, lose, lost, gained, heavier, lighter, bench\w*, squat\w*, deadlift\w*")
_MONTH = rf"{'|'.join(MONTHS)}|jan|feb|mar|apr|jun|jul|aug|sept?|oct|nov|dec"
BEFORE_OTHER_NUMBER = compile_lazily(
    r"\b(?:at|by|till?|until|since|from|in|on|(?<!budget )(?<!total )of|before|after|than|aged?|turn\w*|number|no|x"
    r"|page|chapter|day|week|level|room|size|gate|line|route|version|part|im|i'm|s?he'?s|who'?s"
    rf"|{_MONTH})\.? \Z"
)
"""What makes a number without a unit a time, a date, an age or a name."""
AFTER_PRICE = compile_lazily(
    r"\s*(?:\Z|[^\w\s%°'\"/+×-]|- |(?:for|on|at|to(?! \d)|with|from|in|each|all|and|but|so|not|plus|including|incl"
    "|total|today|tonight|yesterday|this|last|earlier|just|again|tho|though|as|i|we|it|which|was|is|per|an?|max|tops"
    r"|instead|cash|lol|ugh|oops|btw|haha|\w{3,}ly)\b(?<!july))"
)
"""What may follow a price without a currency. A noun would be what the number counts."""
COUNTED_NOUN = compile_lazily(r" (?!this)([a-z]{2,20}[^\Wsu]s)\b")
UNCOUNTED_NOUNS = frozenset("seconds days nights weeks months years times things others cents degrees".split())

# Clauses

_SELF = r"(?:i|we)(?:'ve|ve|'d|'m)?|im"
CLAUSE_BREAK = compile_lazily(
    r"[;:](?!\d)|,(?!\d)|(?<!\d),|[()—–\n]| - |\b(?=(?:but|(?<!or )so(?! far)|because|cos|since(?= i)|while|although"
    rf"|whereas|then|which|when)\b|and (?:{_SELF}|it|s?he|they|that|now)\b)"
)
JOINT = compile_lazily(r"\b(?:and|plus)\b|[+&]")
SPEAKER = any_of(f"{_SELF}, my, me, our, us, myself")
PAYING = any_of(
    "spent, paid, payed, bought, blew, splurged, splashed, (?:forked|shelled) out, dropped, tipped, donated, "
    "purchased, handed over, cost(?! of), came (?:out )?to, charged, billed, totall?ed, (?:set|ran) (?:me|us), "
    "ran to, ended up (?:pay|spend)ing"
)
RATE = compile_lazily(
    r"\b(?:(?:an?|per|every|each) |(?<=/))(day|night|week|wk|month|mo|mth|year|yr)\b(?! ago)"
    r"|/(day|week|wk|month|mo|year|yr)\b"
    r"|\b(dai|night|week|month|year)ly\b(?= (?:\w+ )?(?:goal|target|budget|limit|cap)|\W*\Z)"
)
THIS_PERIOD = compile_lazily(rf"\b(?:this|for the) (week|wk|month|mth|year)\b|\b(?:for|in) ({_MONTH})\b(?! \d)")
NAMED_MONTH = any_of(_MONTH.replace("|", ", "))
PERIOD_NAMES = {"dai": "day", "night": "day", "wk": "week", "mo": "month", "yr": "year", "day": "day", "week": "week"}
PERIOD_NAMES |= {"year": "year"}
"""Any other word of the two patterns above means a month."""
DEFINITE = compile_lazily(r"\b(?:the|that|those|this|my) (?:\w+est |best |worst )?\Z")
SPLIT = compile_lazily(
    rf"\bsplit (?:\w+ )?(?P<ways>[2-9]|{_SMALL})[ -]ways?\b"
    rf"|\b(?:between|among|(?:split|divided) (?:by|in|into)) (?:the )?(?P<people>[2-9]|{_SMALL})\b"
    r"(?= of us| people|[,.!]?\Z|, )"
    r"|\b(?:went|going) (?:halves|halfsies)\b|\bhalf each\b|\bsplit (?:\w+ )?(?:in half|down the middle|50[/-]50)"
)
"""Into how many equal shares a bill is divided; two, if it names no number."""
ANOTHER = any_of("another, again, second, more, too, also, back, as well")
DENIED = compile_lazily(r"\b(?:not|wasn'?t|instead of|rather than) \Z")
_CORRECTING = any_of(
    "(?:was|were|cost|came to|it's|its) (?:actually|really|in fact), "
    r"actually\W+(?:it|that|they) (?:was|were|cost|came), actually (?:was|cost|came), (?:i )?meant(?! to), "
    r"(?:was|were|cost) \W?[\d.,]+ actually, correction, typo, make that, my bad, turn(?:s|ed) out, "
    r"(?:sorry|oops|wait|no)\W+(?:it was |that was )?(?=\W?\d)\W?\d+"
)
CORRECTING = compile_lazily(rf"{_CORRECTING.pattern}|\A\*\W?\d|\A\W?[\d.,]+\*")
PRICE_QUESTION = any_of("how much, cost, pay, spend, damage, set you back")
PAST_TENSE = "I paid "
"""Put before a fragment, it makes "on Friday" the last one."""
_DAY_POSSESSIVE = compile_lazily(r"(?<=day)'?s\b|(?<=last week)'?s\b|(?<=night)'?s\b")
_SHORT_WEEKDAY = compile_lazily(r"\b(on|last) (sat|sun|mon|wed)\b")
"""These are also other words, so time expressions pass them over."""
PLANNED_FOR = compile_lazily(r"(?:for|by|until|till|from|before)\b")


def spell_out_days(text: str) -> str:
    """Return a text whose days are written as time expressions expect them: "sat" in full, "friday's" without s."""
    names = {name[:3]: name for name in WEEKDAYS}
    return _SHORT_WEEKDAY.sub(lambda day: f"{day[1]} {names[day[2]]}", _DAY_POSSESSIVE.sub("", text))


# Goals

AIM = any_of(
    r"(?:my|our|new|the|a) (?:\w+ ){0,2}(?:goal|aim|target|ambition|resolution), (?:goal|target|aim)(?= is|:), "
    "as (?:goal|target), "
    "aim(?:ing)?, (?:training|saving|saving up|studying|shooting|going) for, working towards?, "
    "(?:work|build)ing up to, resolved, determined to, set (?:myself|ourselves|on), signed up for, challenge myself, "
    "committed to"
)
INTENTION = any_of(
    "want(?:ed)? to, wann?a, wna, (?:like|love) to, try(?:ing)? (?:to|and|for), hop(?:e|ing) to, intend to, "
    "plan(?:ning)? (?:to|on), (?:plan|intention) is to, intention to, going to, gonna, mean to, decided to, "
    "motivated to, let'?s, should, agreed, from now on, sticking to, rule"
)
MAXIMUM = any_of(
    r"budget\w*, cap(?:ped|ping)?, limit\w*, under, below, max(?:imum)?, tops, at most, (?:no|not) (?:\w+ )?more than, "
    "less than, within, cut(?:ting)? (?:down|back)"
)
MINIMUM = any_of("at least, minimum, earn\\w*, profit, income")
TITLE_START = compile_lazily(
    rf"(?:{INTENTION.pattern}|\b(?:goal|aim|target|ambition|resolution|plan)(?: \w+){{0,3}}? (?:is to|is|to|of)"
    r"|\b(?:excited to|aim(?:ing)? (?:to|for|at))|\b(?:i'm|im|i am|we're|we are)|\A\W*(?:and|so|also))[ :]+(?:start "
    "|really |also )?"
)
"""Words that announce a goal and are no part of its title."""
LIMIT = any_of(r"budget\w*, cap(?:ped|ping)?, limit\w*, max(?:imum)?")
SAVING = any_of(r"sav(?:e|ing), (?:put|putting|set|setting) (?:\S+ )?(?:away|aside)")
FORMER_VALUE = compile_lazily(r"\b(?:from|not|instead of|than the|was) \Z")
WITHIN = compile_lazily(r"\bwithin\b")
FUTURE_TENSE = "I will "
DEPENDENT = compile_lazily(r"\b(?:it|that(?! \w+s\b| will)|them|those)\b|\A(?:and|but|considering)\b")
"""A title with this can't be understood alone."""
TITLE_END = compile_lazily(r" (?:to (?:save|stay|improve|help|get|feel|keep|be)|in order to|as i|and i)\b")
REVISING = any_of(
    r"make (?:it|that), rais\w+, lower\w*, bump\w*, chang\w+, drop\w*, (?:up|down) to, now, instead, upp\w+"
)
ABANDONING = any_of(
    r"g[ai]v(?:e|en|ing) up, (?:pull|dropp?|back)(?:ed|ing) out, scrap\w*, abandon\w*, ditch\w*, shelv(?:ed|ing), "
    r"withdr[ae]wn?, quit(?:ting)?, no longer, not \w+ing (?:\w+ ){0,5}any ?more, call(?:ed|ing) off, cancel\w*, "
    "dropp(?:ed|ing) (?:the|my), forget (?:about )?(?:the|my), binn(?:ed|ing)"
)
ACHIEVING = any_of("reached, achieved, hit, finished, completed, passed, ran, did, got, made it, nailed, smashed")
UNDECIDED = any_of(
    r"might, maybe, may, if, thinking, considering, tempted, almost, nearly, never, won'?t, (?:not|\w+n't|dont|didnt) "
    r"(?:\w+ ){0,2}(?:giv|quit|pull|drop|scrap|cancel|finish|reach|hit|pass|get)\w*, should, feel like"
)
PROGRESS = any_of(
    "training, practice, first, week, session, chapter, towards?, for (?:the|my), of (?:the|my), half ?way"
)

# Requests

SUMMING = any_of(
    r"how (?:much|many|far|long), total\w*, sum, add up, average, spen[dt]\w*, expenses?, budgets?, goals?, targets?, "
    "limit, cap, afford, on track, (?:stay\\w*|went|go|gone) (?:under|over), paid, cost me, progress, trend, tally, "
    "c[ao]me to, r[ua]n me, damage, altogether"
)
_WEEKDAY = rf"(?:(?:{'|'.join(WEEKDAYS)}) )?(?:the )?"
_ORDINAL = "(?:st|nd|rd|th)"
DAY_RANGE = compile_lazily(
    rf"\b(\d\d?){_ORDINAL}? ?(?:to|till?|until|thr(?:u|ough)|-|–|(?<=[a-z] )and) ?{_WEEKDAY}(\d\d?){_ORDINAL}?\b"
    rf"(?: (?:of )?({_MONTH})\b)?"
)
FIRST_DAY = compile_lazily(
    rf"\b(?:from|since) {_WEEKDAY}(\d\d?)(?:{_ORDINAL}\b|(?= (?:{_MONTH})\b))()(?: (?:of )?({_MONTH})\b)?"
)
"""Both have the first day, the last if it is named, and the month if it is named."""
EXCLUSION = compile_lazily(
    r"\b(?:not|don'?t|without|except|excluding|apart from|other than|leav(?:e|ing)(?= (?:\w+ ){0,3}out))\b"
    r"(?: \w+){1,4}|[,.?] (?:\w+ ){1,2}(?:not included|excluded|aside)\b"
)
"""Words of a request that say what it doesn't want."""
SPENDING = any_of(
    r"spen[dt]\w*, expenses?, costs?, paid, pay, money, budgets?, afford, (?:went|gone|go) on, c[ao]me to, r[ua]n me"
)
MEASURING = any_of("how (?:many|far|long|much time)")
DISTANCE = any_of("how far, distance, mileage")
GOALS = any_of("goals?, targets?, budgets?")

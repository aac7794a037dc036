"""How people say that they have something to do, and that it is done, moved or given up. Texts are in lower case."""

import re

from engine.text.english import read_table, read_words
from engine.text.english.grammar import NUMERALS

CHORE_VERBS = read_words("tasks.verbs.chores")
NO_CHORE_VERBS = read_words("tasks.verbs.no_chores")
DESK_VERBS = read_words("tasks.verbs.desk")
EDITING_VERBS = read_words("tasks.verbs.editing")
ALIKE_VERBS: list[list[str]] = [group.split() for group in read_table("tasks")["verbs"]["alike"]]
BASIC_FORMS = {form: forms.split()[0] for forms in read_words("tasks.verbs.irregular") for form in forms.split()[1:]}
EMPTY_WORDS = read_words("tasks.words.empty")
TEXT_NOUNS = read_words("tasks.words.texts")
OCCASIONS = read_words("tasks.words.occasions")
ENDING = re.compile(r"(?<=\w{2})(?:'s|(?<!s)s)\Z")
VERB_ENDING = re.compile(r"(?:(?<=\w{3})(?:ing|ied|ed|ie|e|y|al)|(?<=\w[^e])ed)\Z")

_FILLERS = (
    r"(?:(?:also|still|really|just|actually|probably|prob|definitely|def|do|now|only|first|finally|urgently|honestly"
    r"|seriously|totally|already|even|desperately|then) ){0,3}"
)
_OPENERS = (
    r"(?:(?:oh|ok|okay|k|ugh|right|well|so|and|but|also|anyway|btw|yeah|yes|yep|no|wait|hey|pls|please|plus|lol|then|now"
    r"|actually|finally|just|today|tomorrow|tonight)\W+){0,4}"
)
_LIST = r"(?:my|the|our) (?:[\w-]+ ){0,2}?(?:list|to-?dos?|tasks|calendar|diary|reminders)\b"
_NOT = r"(?:not|never|\w+n't|(?:do|did|does|have|has|had|is|are|was|ca|wo|could)nt|cannot)"
_PAST = rf"(?:\w+[^e\W]ed|{'|'.join(sorted(BASIC_FORMS))})"

# Clauses

SEPARATOR = re.compile(
    r"(?:[,;:](?!\d\d)|[()]|\.{2,9}|…| [-–—+&](?= )"
    r"|\b(?:and|but|so(?! (?:much|many|far))|then|plus|because|cos|coz|cuz|since|(?:al)?though|which|when|while|if|unless"
    r"|otherwise|once)\b(?!-))"
)
JOINT = re.compile(r"(?:[\s,;+&]|and\b|then\b|plus\b)*")
"""What stands between the items of a list."""
AND = re.compile(r"and|[&+]")
CONDITION = re.compile(r"\b(?:if|unless|whether|suppose|imagine|in case)\b")
SUBORDINATION = re.compile(r"\b(?:if|unless|when|once)\b")
OPENING = re.compile(rf"\W*{_OPENERS}")
FINITE = re.compile(
    r"\b(?:i|im|ive|we|you|he|hes|she|shes|they|its|it's|thats|that's|theres|there's|is|are|was|were|has|have|had|will|can"
    rf"|needs?|wants?|says?|{_NOT})\b"
)
"""What shows that words are a clause, and not the name of a thing."""
QUESTION = re.compile(
    rf"\W*{_OPENERS}(?:(?:what|how|why|where|who)(?:'?s)?\b(?! a\b)|(?:when|which)(?:'?s| is| do| does| should| one)\b"
    r"|(?:do|did|should|shall|can|could|would|will|have|must|am) (?:i|we|you|u)\b|(?:is|are|does) )"
)
"""A question without its mark."""
REQUEST = re.compile(
    r"\b(?:(?:can|could|would|will) (?:you|u)\b(?! (?:please )?(?:remind|add|put))|help\b|how (?:do|can|should|would|to)\b"
    r"|any (?:tips|ideas|advice|suggestions)|(?:give|show|tell) me\b|what should\b|here(?:'s| is| are)\b|assist)"
)
PRONOUN = re.compile(r"\b(?:it|them|that|this|those|these|him|her|one)\b")
POSSESSIVE = re.compile(r"\b(?:my|our)\b")
NAMED_TEXT = re.compile(r"\b(?:titled|called|named|about|to include|for me)\b|['\"“‘:]\w.*['\"”’]")
DETERMINER = re.compile(r"(?:the|an?|my|our|his|her|their|some)\b")

# Things to do

_MUST = (
    r"(?:needs? to|need 2|(?:have |ve )?(?:still )?(?:got to|gotta)|have (?:yet )?to|hafta|must|should|ought to|(?:had )?better"
    r"|(?:supposed|meant) to|(?:keep|been) (?:meaning|forgetting) to|promised (?:\w+ ){0,2}?(?:to|i'?d|i would))"
)
OBLIGATION = re.compile(
    rf"(?:\b(?:i|we)(?:'?(?:ve|m|ll|d)|'re| am| will| have)? |\A\W*{_OPENERS}){_FILLERS}(?P<modal>{_MUST}) {_FILLERS}"
    r"(?:(?:remember|not forget|make sure|go(?: and)?(?= (?:buy|get|pick))) (?:to )?)?"
)
WEAK_MODAL = re.compile(r"should|ought|better")
REMINDER = re.compile(
    r"\b(?:remind me|(?:set|add|make|need) (?:me )?a reminder|(?:don'?t|do not) let me forget|(?:mustn'?t|can'?t) forget"
    rf"|note to self)\b(?: (?:[\w:.']+ ){{0,5}}?(?:to|about(?! (?:what|how))|that i (?:need|have) to) |\W*\Z|(?P<when> .*))"
    rf"|\A\W*{_OPENERS}(?:(?:don'?t|do not) forget|remember) to (?!be\b|use\b|include\b)"
)
ADDITION = re.compile(rf"\b(?:add|put|stick|pop) (?P<item>.{{1,80}}?) (?:(?:to|on|onto|in) {_LIST}|(?:in|down)\W*\Z)")
PROMISE = re.compile(
    rf"(?:\b(?:i|we)(?:'ll| will|'?m (?:going to|gonna|planning to)| am (?:going|planning) to| plan to)|\bill|\Agonna) {_FILLERS}"
)
NEED_OF_THING = re.compile(
    rf"(?<=\w) {_FILLERS}(?:needs? (?:\w+ing\b(?<!thing)|to be \w+ed\b|(?:a|an) (?:clean|wash|service)\b)|(?:is |are )?due\b(?! to))"
)
OMISSION = re.compile(rf"(?:\b(?:i|we) |\A\W*)still (?:haven'?t|have not) (?={_PAST}\b)")
LIST_HEAD = re.compile(
    r"\b(?:to-?\s?dos?(?: list)?|(?:my|the|weekend|today'?s|this week'?s) (?:list|jobs)|tasks|chores|errands|reminders?"
    r"|pending|outstanding|brain ?dump|note to self|(?:need|have|got) to)\b(?: [\w']+){0,3}\W*\Z"
)
BULLET = re.compile(r"\s*(?:[-*•–]|\d{1,2}[.)])\s+(?:\[ ?\]\s*)?")
TITLE_END = re.compile(
    r"(?<! to)(?<! for)(?<! with) (?:(?:that |as |before |after |until |where )?(?:i|im|ive|we|he|hes|she|shes|they)\b"
    r"|(?:it's|its|it (?:still )?(?:is|has|was|keeps)|before it|or else|at some point|as well|asap|btw|tbh|lol|obvs"
    r"|obviously|pls|please|tho|soon|sometime|eventually|in order to|to (?:make sure|ensure|see if))\b)"
)
TITLE_TAIL = re.compile(r"(?: (?:too|now|later|also|first|by|at|for|from|before|to|of|is|are|the|this|until)){1,4}\Z")
IDIOM = re.compile(
    r"(?:go(?: now| to (?:bed|sleep|work)|\W*\Z)|(?:run|leave|get (?:going|back to|ready|on with|better|used|over|through|to|up))\b"
    r"(?: now|\W*\Z| (?:work|it|my|this|that|the)\b)|get (?:some|more) (?:sleep|rest)|make (?:sure|it|an effort|peace)"
    r"|take (?:a (?:break|breath|step|moment|look)|it|care of my|things)|(?:tell|ask|thank|show|give|hand it to) you"
    r"|give (?:it|that|this|them)\b(?! back)|(?:check|look into) (?:it|that|this|them|those)\b|work on|find (?:a (?:way|balance)|ways|out)"
    r"|do (?:it|that|this|more|better|something|some)\b|start \w+ing|get my (?:act|head|life)|see (?:it|that|if|how|what))"
)
HABIT = re.compile(
    r"\b(?:every|each|always|usually|often|sometimes|daily|regularly|more|less|whenever|someday|one day|these days|you|your)\b"
)

# Appointments

APPOINTMENT_HEAD = re.compile(
    rf"\W*{_OPENERS}(?:(?:(?:i|we)(?:'?ve|'?m|'re|'ll| am| are| will)? )?{_FILLERS}"
    r"(?:(?:need to |must )?remember (?:that )?|(?:have got|have|got|booked|scheduled|made|took|be) )|(?:i'?m|i am|we'?re|we are) "
    r"|there(?:'?s| is) )?(?:(?:an?|the|my|our) )?"
)
APPOINTMENT_TAIL = re.compile(
    r"(?:'s)?(?: (?:is|are|was|has|have|been|will|be|now|all|got|booked|scheduled|set|planned|fixed|confirmed|coming|up"
    r"|happening|on|for|at|in|to|from|the|of|(?:re)?scheduled|moved|pushed|postponed|shifted|starts?)){0,7}\s*\Z"
)
BOOKING = re.compile(
    r"\b(?:booked|scheduled|arranged|fixed|set|confirmed|got|made|took|invited|signed up|registered)\b"
)
MOVE = re.compile(
    r"\b(?:mov(?:ed|ing)|pushed|postponed|rescheduled|rebooked|shifted|shoved|bumped|changed|switched|updated|deferred"
    r"|delayed|extended|brought forward|put back|make (?:it|that)|now|instead)\b"
)

# What becomes of them

PAST = re.compile(rf"\b{_PAST}\b")
COMPLETION = re.compile(
    r"\b(?:done|did|sorted|finished|completed?|handled|dealt with|t(?:aken|ook) care of|got (?:a?round to)|managed to"
    r"|(?:was|were) able to|wrapped up|out of the way|over with|(?:ticked|crossed|checked) (?:\w+ )?off)\b|[✓✔✅]"
)
RESULT = re.compile(r"(?:\b(?:is|are)|s) (?:now |finally |all )?(?:in|back|on its way|here|on(?=\W*\Z))\b")
REMOVAL = re.compile(
    rf"\b(?:off|(?:remove|removed|delete|drop)\b.{{0,80}}? from|no longer on) {_LIST}"
    r"|\b(?:take|cross|tick|check|strike) (?:that|it|this|them)(?: one)? off\b"
)
ABANDONMENT = re.compile(
    r"\b(?:(?:pull(?:ed|ing)|dropp(?:ed|ing)|back(?:ed|ing)) out|call(?:ed|ing) (?:it )?off|cancell?(?:ed|ing)|fell through"
    r"|(?:scrapp|binn|ditch|skipp|abandon)(?:ed|ing)|g[ia]v(?:e|en|ing) up on|decided (?:against|not to)|no need (?:to|for)"
    r"|changed my mind about|no longer (?:need|have|want|plan|going|doing|\w+ing)\w*|not (?:bothering|happening|needed)"
    r"|(?:don'?t|do not|won'?t) (?:need|have to|bother)|never ?mind|withdr[ae]wn?)\b"
    rf"|\A\W*{_OPENERS}(?:forget|scrap|scratch|skip|ditch|bin|drop(?! off)|cancel)\b"
    rf"|(?:\b(?:is|are)|\ws|'s) off(?=\W*\Z| now| then| btw)|\b{_NOT} (?=.{{0,80}}\b(?:after all|any ?more)\b)"
    rf"|\A\W*{_OPENERS}(?:i'?m |i am |we'?re |we are )?not (?:going to|gonna|doing|going|\w+ing(?= (?:the|my)\b))"
)
DOUBT = re.compile(
    r"\b(?:might|may|maybe|perhaps|would|could|should|wish|hope|hoping|almost|nearly|thinking|thought|tempted|considering)\b"
)
NEGATION = re.compile(rf"\b(?:{_NOT}|no|nobody|nothing)\b")
UNFINISHED = re.compile(
    r"\b(?:will|\w+'ll|gonna|going to|needs?|needed|wants?|wanted|must|ha(?:ve|s|d) to|got to|gotta|yet|still|half(?:way)?"
    r"|partly|mostly|start(?:ed|ing)|began|tried|trying|forgot|failed|meant|supposed|about to|waiting|being|getting"
    r"|tomorrow|can|to be|to get|last (?:year|time)|years ago|used to|wrong)\b"
)
OTHER_SUBJECT = re.compile(
    rf"\A\W*{_OPENERS}(?!(?:i|ive|we|weve)\b)(?P<subject>(?:[\w']+ ){{1,3}}?){_PAST} (?:the|an?|his|her|their)\b"
)
ASSENT = re.compile(r"\W*(?:yes|yep|yeah|yup|i did|i have)\b(?!.*\b(?:but|not)\b)")
ASKS_IF_DONE = re.compile(r"\b(?:did you|have you|were you able)\b")

# Days and hours, as people type them

_HOURS = "one|two|three|four|five|six|seven|eight|nine|ten|eleven|twelve"
_HOUR = rf"(?:[01]?\d|2[0-3]|{_HOURS})"
CLOCK = re.compile(
    rf"(?<![\w$€£.:/-])(?P<at>(?:at|@|around|by) ?)?(?P<half>half (?:past )?)?(?P<hour>{_HOUR})(?:(?P<mark>[:.])(?P<minute>[0-5]\d))?"
    r"(?: ?(?P<suffix>[ap]m\b|[ap]\.m\.|o'?clock\b))?(?![\w%/]|[.,]\d)"
    r"(?! (?:of|quid|euros?|dollars?|pounds|days?|weeks?|months?|hours?|min|jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec))"
)
EVENING = re.compile(r"\b(?:tonight|evening|night|dinner|afternoon)\b")
SAME_TIME = re.compile(r"\bsame time\b")
NUMBERS = {word: int(number) for word, number in NUMERALS.items()}
_WEEKDAY = r"(?:(?:mon|tues|wednes|thurs|fri|satur|sun)day|mon|tues?|weds?|thur?s?|fri|sat|sun)"
_MONTH = r"(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)"
DAY_OF_MONTH = re.compile(
    rf"\b(?:(?:on|by|for|to|before|until|from) )?(?:{_WEEKDAY},? )?(?:the )?(?P<day>[0-3]?\d)(?:st|nd|rd|th)\b"
    rf"(?! (?:(?:of|to|-|and) (?:the )?(?:\d\d?\w\w )?)?{_MONTH}| (?:floor|birthday|anniversary|time|grade|year|place|century))"
)
SHORT_DAY = re.compile(
    rf"\b(?:(?:on|by|for|to|before|until) )?(?:(?P<tomorrow>tmrw|tmr|tomoz|tomorow|tommorr?ow)|(?<!last )(?!(?<!on )(?<!by )s[au][tn]\b)"
    rf"(?P<weekday>{_WEEKDAY}))\b"
)
ENDS_WITH_DAY = re.compile(rf"(?:\d(?:st|nd|rd|th)|\b{_WEEKDAY}|\b{_MONTH}\w*|tomorrow),? \Z")
LIST = re.compile(_LIST)
DEADLINE = re.compile(r"\b(?:deadline|due|last (?:date|day)|closes|by)\b")
OCCASION = re.compile(rf"\b(?:{'|'.join(sorted(OCCASIONS))})\b")
NO_NAME = re.compile(rf"{MOVE.pattern}|\b(?:coming|starts?|booked|scheduled)\b")
SIMPLE_PAST = re.compile(rf"\b(?:was|were)\b|\b(?:i|we|he|she|they) {_FILLERS}{_PAST}\b|\A{_PAST}\b")
THING_PRONOUNS = frozenset(["it", "them"])
TICK = re.compile(r"\b(?:tick|cross|check)")
NEGATED_REMOVAL = re.compile(rf"\b{_NOT}\b.{{0,80}}\b(?:off|from)\b")
THIRD_PERSON = re.compile(r"\b(?:he|she|they)\b")
REPORTING_WORDS = re.compile(
    rf"{COMPLETION.pattern}|{MOVE.pattern}|\b(?:pull|back|scrap|bin|ditch|skip|abandon|cancel|remove|delete|track|bother|happen"
    r"|take|cross|tick|forget|scratch|drop|decided|against|mind|dont|don't|wont|won't)(?:\w?(?:ed|ing)|d)?\b"
)
"""The words of a report that don't name its matter."""
CUE = re.compile(
    r"\b(?:done|sorted|finished|completed|off|out of|list|to-?dos?|tasks?|remind|forget|longer|any ?more|after all|no need"
    r"|not (?:\w+ing|gonna)|scrap\w*|scratch|cancel\w*|(?:pulled|dropped|backed) out|never ?mind|don'?t need|moved|pushed|postponed"
    r"|rescheduled|booked|bought|ordered|paid|sent|rang|called|got|grabbed|picked|able to|managed|care of|spoke)\b"
)

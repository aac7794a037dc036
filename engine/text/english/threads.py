"""The words with which people begin a matter, change it, and ask for the whole of it."""

import re

from engine.text.english import read_words
from engine.text.english.cues import any_of

MATTERS = (
    "abstract, ad, advert, advertisement, agenda, announcement, app, application, article, booking, brief, campaign, "
    "case, chapter, claim, complaint, contract, cv, deck, design, dispute, dissertation, draft, e-?mail, essay, "
    "holiday, invitation, itinerary, job, layout, letter, listing, manuscript, meeting, memo, menu, minutes, "
    "newsletter, notes, outline, paper, party, pitch, plan, post, presentation, project, proposal, refund, renovation, "
    "report, resume, script, spec, speech, talk, thesis, ticket, toast, trip, vacation, website, wedding, workshop"
)
"""Nouns for what is worked on over several days. They tell its sort, and never which one it is."""
_NOUN = f"(?:{MATTERS.replace(', ', '|')})"
_MODIFIERS = r"(?:(?!(?:an?|another|new|some|the|to|of|and|i|you|we|in|on|for|with|that|is)\b)[\w'-]{1,30} ){0,3}?"
NEW_MATTER = re.compile(rf"\b(?:an?|another|new|some) {_MODIFIERS}{_NOUN}\b")
KNOWN_MATTER = re.compile(rf"(?:\b(?:the|my|our|this|that) |\A){_MODIFIERS}{_NOUN}\b")
TITLE = re.compile(rf'\b{_NOUN}\b[^"]{{0,30}}""|""\W{{1,3}}{_MODIFIERS}{_NOUN}\b')
"""The noun of a matter beside a quotation, whose words have been taken out."""

_COMMAND = r"(?:\A|[,.;:!] |\b(?:and|also|so|please|pls|just|now|then|to|let'?s|you|we|should) )"
_REMOVING = (
    r"remove|delete|drop|cut|scrap|bin|ditch|skip|lose|cancel|strike|get rid of|(?:take|leave) (?:\S+ ){0,4}?out"
)
REMOVAL = re.compile(
    rf"{_COMMAND}(?:{_REMOVING})\b|\b(?:(?:remov|delet|dropp|scrapp|binn|ditch|skipp|cancell?)(?:ing|ed)"
    r"|(?:is|are|'s) (?:out|off)(?! (?:of|to|for|in|on|at)\b)|(?:backed|pulled) out|fell through)\b"
)
REPLACEMENT = re.compile(
    rf"{_COMMAND}(?:change|replace|swap|switch|move|update|revert|revise|rename|correct|raise|lower|increase|reduce"
    rf"|shorten|extend|make (?:it|that))\b|\b(?:instead|in (?:its|his|her|their) place|changed"
    rf"|{_NOUN} (?:changes?|updates?)|make (?:it|that) (?=\W?\d)|replac(?:ed|ing)"
    r"|swapp(?:ed|ing)|(?:moved|pushed|switched|down|up) to (?=\W?\d)|decided|should (?:be|say|read)|is now)"
)
ADDITION = re.compile(rf"{_COMMAND}(?:add|include|mention|insert|append|put in|end with)\b|\b(?:adding|added)\b")
PLANNING = any_of(r"plan\w*, going, doing, booked, thinking, want, will, we'?re, we'll, off to")
QUESTION = re.compile(r"\W*(?:(?:what|who|how|where)'?s?|why|is|are|does|did (?:i|we|you)|do (?:i|you|they))\b")
"""The start of a question that has no question mark."""
DEFINITE = re.compile(r"\W*(?:the|it|its|they|their)\b")
"""The start of a sentence whose subject is known from the ones before it."""
TODAY = any_of("today, tonight, yesterday, last night, this (?:morning|afternoon|evening), just now")
"""A sentence with these words tells of the day, unless it also names a matter."""
OWN_LIST = any_of(
    r"to-?do, (?:to do|task) list, my (?:\w+ )?(?:list|tasks|calendar|schedule), remind me, let me forget"
)
"""Changes of these belong to tasks."""

RECAP = any_of(
    r"summar\w+, recap, overview, (?:re)?write, draft, compose, prepare, (?:run|walk|take|talk) me through, "
    r"where (?:\w+ ){1,4}?(?:land|stand|at|with|on|up to|leave)\w*, (?:it|that|things) stands?, "
    r"so far, latest, final\w*, current, "
    r"status, continue, carry on, pick up, back to, remind me (?:of|about), recall, whole, full, everything, "
    r"(?:give|show|send|read) me(?! how| wh), tell me about, put together, finish, catch me up, "
    r"what(?:'?s| is| was) (?:the|our|my) (?:\w+ ){0,2}plan"
)
"""Words with which a request asks for a matter as a whole."""
PLAIN_WORDS = read_words("words.themes.general_words") | read_words("threads.plain_words")
"""They can be said of any matter."""

"""English words that show what a sentence does. They rank and connect sentences, and never decide what is true."""

import re


def _any_of(phrases: str, before: str = r"\b") -> re.Pattern[str]:
    """Return a pattern for phrases between commas, in texts of lower case."""
    return re.compile(rf"{before}(?:{'|'.join(phrase.strip() for phrase in phrases.split(', '))})\b")


_START = r"\A\W*(?:(?:oh|ok|okay|well|and|also|so|um|hmm|ha|haha|lol|wow|please|pls|btw)\W+)*"

FIRST_PERSON = _any_of("i, im, ive, my, we, our")
PREFERENCE = _any_of(
    r"prefer\w*, dislikes?, hates?, avoids?, refuse, aversion, averse, favou?rite, fan of, can'?t stand, cannot, allerg\w+, "
    r"intoleran\w+, phobia, afraid, sensitiv\w+, strict\w*, (?:i|we) (?:\w+ly )?(?:love|like|enjoy|only|never|always|find|"
    r"don'?t|do not|can'?t|won'?t|will not|have no), not (?:interested|into|comfortable), uncomfortable"
)
CHANGE = _any_of(
    r"no (?:longer|more), any ?more, after all, instead, from (?:now|here) on, going forward, as of, these days, nowadays, "
    r"used to, turns? out, quit\w*, stop(?:ped)?, switch(?:ed|ing)?, swapped, changed, change of, moved, relocated, "
    r"replaced, (?:gave|given|giving) (?:\w+ )?(?:up|away), drop(?:ped|ping)?, ditch\w*, scrap\w*, cancel\w*, called off, "
    r"postponed, rescheduled, pushed (?:back|to), sold, traded, left, resigned, retire\w+, graduat\w+, fired, laid off, "
    r"promoted, broken? up, split, divorc\w+, separated, ex, died, passed away, rid of, closed, ended, (?:is|it's) (?:over|off), "
    r"gone, done with, paid off, migrat\w+, rewr\w+, revert\w*, removed, upgraded, renamed, doubled, halved, raised, "
    r"lowered, increased, reduced, lapsed?, expired, outgr\w+, (?:me|came|i'm) off, back (?:on|to), fell through, "
    r"officially, former, goodbye, (?:first|last|final) (?:day|shift)"
)
"""Words with which people say that something has ended or was replaced."""
NEWS = _any_of(
    r"now, new, old, actually, finally, final, since, again, started, joined, signed, bought, got, became, turned, today, "
    r"yesterday, already, currently, so far, first, free, can'?t, not, no, haven'?t, won'?t"
)
"""Words that often come with a change, and as often without one."""
STATE = re.compile(
    r"\A(?!.*\b(?:wondering|curious|interesting|sounds?|thanks?|glad|i think|thinking|looking for|could you|can you)\b)"
    r"(?!(?:that|it|this|those|what|how|wow)\b)",
    re.DOTALL,
)
"""A sentence that may stop being true, unlike a remark or a request."""
CORRECTION = _any_of(
    r"actually, wait, no(?=[,.!]| wait), nope, sorry, oops, correction, scratch that, never ?mind, forget (?:it|that), "
    r"i meant?, (?:just |only )?(?:kidding|joking), jk, not really, on second thoughts?, make that, or rather, edit, "
    r"update(?=:), as if, yeah right, i wish, or so, in my dreams",
    _START,
)
RESTRICTION = _any_of(
    "but, however, (?:al)?though, except, unless, only, not, instead, then, now, sadly, unfortunately", _START
)
NEGATION = _any_of(
    r"not, no, never, none, \w+n't, cant, dont, didnt, wrong, false, lie, joke, dream, was before, years ago"
)
FRAME = _any_of(
    r"pretend, imagine, suppose, role-?play, let's say, hypothetical\w*, act as, what if, dreamt, dreamed, a dream, "
    r"my (?:novel|character|story), (?:write|draft) an?"
)
"""Words after which the following sentences may be made up."""
REFERENCE = re.compile(
    _START + r"(?:(?:that|this|those|these)(?:'s| is| was| are| were| one| will| would)|(?:\S+ ){0,2}?"
    r"(?:it|its|they|them|he|she|him|her|his|both)|because|which|otherwise)\b"
)
"""A beginning that refers to the sentence before."""
NUMBER = re.compile(r"\d|\b(?:two|three|four|five|six|seven|eight|nine|ten|twelve|twice|second|third)\b")
PAST = _any_of(
    r"ago, last \w+, recently, yesterday, today, just, been, (?:i|we) (?:\w+ )?(?:\w{2,}ed|got|went|had|bought|took|made|did|spent)"
)
RELATIVE_DAY = _any_of(
    r"(?:mon|tues|wednes|thurs|fri|satur|sun)day, (?:last|next|this|on) (?:mon|tues?|wed|thurs?|fri|sat|sun), weekend"
)
"""Words whose date can't be told without the weekday on which they were said."""

HEALTH_WORDS = (
    "allergic allergy allergies intolerant intolerance anaphylaxis anaphylactic epipen vegan vegetarian pescatarian kosher "
    "halal coeliac celiac teetotal diabetic diabetes asthma asthmatic epilepsy epileptic wheelchair pregnant deaf "
    "colourblind colorblind dyslexic insulin"
)
HEALTH = re.compile(
    r"(?:\A\W*|\b(?:i am|i'?m|i have|i've got|i use|i take|i keep|i follow|(?:the )?user (?:is|has)) )"
    r"(?:(?:an?|\w+ly|also|not|just|severe|mild|strict|type \w+|\w+ (?:weeks|months)) )*(?:\w+ (?=allerg[yi]e?s?\b|intoleran))?"
    rf"(?:{'|'.join(HEALTH_WORDS.split())})\b(?! (?:recipes?|food|options?|friends?|restaurants?))"
    r"|\bi (?:can'?t|cannot|don'?t|do not|never|must not|mustn't) (?:eat|drink)\b"
)
"""A statement of the speaker's own condition or diet."""
INSTRUCTION_WORDS = "always never now forward answers replies responses"
INSTRUCTION = re.compile(
    _START
    + r"(?:(?:always|never) (?!mind|been|had|thought|knew|heard|seen|a\b|the\b|good|great|happy|glad|nice|here|\w+(?:ed|ing)\b)\w"
    r"|(?:from now on|going forward)\W+(?!i\b)\w|keep (?:your |the |all )?(?:answers|replies|responses)\b)"
)
DECISION_WORDS = (
    "decided decision chose agreed use switch drop replace migrate instead go settled stick pin must keep don"
)
DECISION = re.compile(
    r"\b(?:decided|decision|chose|agreed|settled on|(?:go|going|stick|sticking) with|instead of|must"
    r"|(?:we|we'll|we're|let'?s) (?:\w+ )?(?:use|using|switch\w*|drop\w*|pin\w*|keep|migrat\w+))\b"
    rf"|{_START}(?:actually\W+)?(?:use|switch|drop|pin|don'?t (?:use|touch|ever))\b"
)

# Requests

ASKS_FOR_ADVICE = _any_of(
    r"recommend(?:ations?)?, suggest(?:ions?)?, should, best, good, ideas?, tips?, advice, help me, could, would, plan, "
    r"what are some, how (?:can|do) i"
)
ASKS_ABOUT_USER = _any_of("(?:about|describe|introduce) (?:me|myself|the user), who am i, who i am, my (?:bio|profile)")
ASKS_FOR_AMOUNT = _any_of("how (?:many|much|long|often|old), total, average")
ASKS_FOR_SERIES = _any_of(
    r"(?:what|which|the|in) order, summar\w+, overview, timeline, list, all (?:the|my), total, so far"
)
FOLLOW_UP = re.compile(
    r"\A\W*(?:and|but|or|what about|how about|same|why\W*\Z)\b|\b(?:he|she|him|her|his|they|them|it|that|there|those|one)\b"
)

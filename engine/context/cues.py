"""English words that show what a sentence does. They rank and connect sentences, and never decide what is true."""

import re

from engine.text.facts.vocabulary import INSTRUCTIONS
from engine.text.parsing.vocabulary import INSTRUCTION_VERBS


def _any_of(phrases: str, before: str = r"\b") -> re.Pattern[str]:
    """Return a pattern for phrases between commas, in texts of lower case."""
    return re.compile(rf"{before}(?:{'|'.join(phrase.strip() for phrase in phrases.split(', '))})\b")


_START = r"\A\W*(?:(?:oh|ok|okay|well|and|also|so|um|hmm|ha|haha|lol|wow|please|pls|btw)\W+)*"

FIRST_PERSON = _any_of("i, im, ive, my, we, our")
PREFERENCE = _any_of(
    r"prefer\w*, dislikes?, hates?, avoids?, refuse, aversion, averse, favou?rite, fan of, can'?t stand, cannot, "
    r"allerg\w+, intoleran\w+, phobia, afraid, sensitiv\w+, strict\w*, "
    r"(?:i|we) (?:\w+ly )?(?:love|like|enjoy|only|never|always|find|don'?t|do not|can'?t|won'?t|will not|have no), "
    r"not (?:interested|into|comfortable), uncomfortable"
)
CHANGE = _any_of(
    r"handed (?:in|back), let (?:me )?go, redundant, transferred, moving (?:to|out|in), leaving, lost (?:my|our), "
    r"dumped, cut (?:out|back|down), healed, recovered, cured, pulled out, backed out, withdrew, rehomed, "
    r"(?:ripped|threw) out, shut down, deleted, deprecated, abandoned, ported, (?:went|gone) (?:up|down|back), "
    r"no (?:longer|more), any ?more, after all, instead, from (?:now|here) on, going forward, as of, these days, "
    r"nowadays, used to, turns? out, quit\w*, stop(?:ped)?, switch(?:ed|ing)?, swapped, changed, change of, moved, "
    r"relocated, replaced, (?:gave|given|giving) (?:\w+ )?(?:up|away), drop(?:ped|ping)?, ditch\w*, scrap\w*, "
    r"cancel\w*, called off, postponed, rescheduled, pushed (?:back|to), sold, traded, left, resigned, retire\w+, "
    r"graduat\w+, fired, laid off, promoted, broken? up, split, divorc\w+, separated, ex, died, passed away, rid of, "
    r"closed, ended, (?:is|it's) (?:over|off), gone, done with, paid off, migrat\w+, rewr\w+, revert\w*, removed, "
    r"upgraded, renamed, doubled, halved, raised, lowered, increased, reduced, lapsed?, expired, outgr\w+, "
    r"(?:me|came|i'm) off, back (?:on|to), fell through, officially, former, goodbye, "
    r"(?:first|last|final) (?:day|shift)",
    r"\b(?<!n't )(?<!not )(?<!never )",
)
"""Words with which people say that something has ended or was replaced."""
NEWS = _any_of(
    r"starting, joining, accepted, finished, took over, taken up, arrived, lately, this (?:morning|week), last night, "
    "now, new, old, actually, finally, final, since, again, started, joined, signed, bought, got, became, turned, "
    "today, yesterday, already, currently, so far, first, free, can'?t, not, no, haven'?t, won'?t"
)
"""Words that often come with a change, and as often without one."""
REMARK = re.compile(
    r"\b(?:wondering|curious|interesting|fascinating|sounds?|thanks?|glad|hope|agree|congrat\w+|awesome|amazing|inspir\w+"
    r"|i think|thinking|looking for|feels?|you'?re|your (?!answers|replies|responses)\w+)\b"
    r"|\A(?:\[|(?:that|it|this)(?:'s| is| was)\b|(?:what|how|wow|yeah)\b)"
)
"""An opinion or a reaction, which seldom states or changes anything."""
RESTRICTION = _any_of(
    "but, however, (?:al)?though, except, unless, only, not, instead, then, now, sadly, unfortunately", _START
)
NEGATION = _any_of(
    r"not, no, never, none, \w+n't, cant, dont, didnt, wrong, false, lie, joke, dream, was before, years ago"
)
REFERENCE = re.compile(
    _START + r"(?:(?:that|this|those|these)(?:'s| is| was| are| were| one| will| would)|(?:\S+ ){0,2}?"
    r"(?:it|its|they|them|he|she|him|her|his|both)|because|which|otherwise)\b"
)
"""A beginning that refers to the sentence before."""
LATE_PRONOUN = re.compile(r"\b(?:s?he|him)\b")
"""Further into a sentence, it may also refer to somebody whom the sentence itself names."""
DENIED_WORD = re.compile(
    r"(?:\b(?:not|no longer|no more|never|cannot|cant|wont|dont|doesnt|stopped|quit)|n't) (?:be )?(\w{3,})"
)
PERSON_PRONOUN = re.compile(_START + r"(?:\S+ ){0,2}?(s?he)\b")
PEOPLE = {
    "she": _any_of(
        "sister, mother, mum, mom, wife, daughter, aunt, girlfriend, grandma, niece, friend, neighbou?r, boss"
    ),
    "he": _any_of("brother, father, dad, husband, son, uncle, boyfriend, grandpa, nephew, friend, neighbou?r, boss"),
}
"""Whom a later message may mean by a pronoun."""
WISH = _any_of("looking for, (?:need|want|like) (?:some )?(?:help|advice|tips|ideas), wondering")
"""A question without its mark."""
NUMBER = re.compile(r"\d|\b(?:two|three|four|five|six|seven|eight|nine|ten|twelve|twice|second|third)\b")
PAST = _any_of(
    r"ago, last \w+, recently, yesterday, today, just, been, "
    r"(?:i|we) (?:\w+ )?(?:\w{2,}ed|got|went|had|bought|took|made|did|spent)"
)
RELATIVE_DAY = _any_of(
    "(?:mon|tues|wednes|thurs|fri|satur|sun)day, (?:last|next|this|on) (?:mon|tues?|wed|thurs?|fri|sat|sun), weekend"
)
"""Words whose date can't be told without the weekday on which they were said."""

HEALTH_WORDS = (
    "allergic allergy allergies intolerant intolerance anaphylaxis anaphylactic epipen vegan vegetarian pescatarian "
    "kosher halal coeliac celiac teetotal diabetic diabetes asthma asthmatic epilepsy epileptic wheelchair pregnant "
    "deaf colourblind colorblind dyslexic insulin"
)
_CONDITION = (
    r"(?:(?:an?|\w+ly|also|not|just|severe|mild|strict|type \w+|\w+ (?:weeks|months)) ){0,4}"
    rf"(?:\w+ (?=allerg[yi]e?s?\b|intoleran))?(?:{'|'.join(HEALTH_WORDS.split())})"
    r"(?=\s*(?:[^\w\s]|\Z)| (?:to|and|but|so|since|now|here|too|btw|by|with|for|diet|disease|because|which|every)\b)"
)
HEALTH = re.compile(
    rf"(?:\A\W*|\b(?:i am|i'?m|i have|i've got|i use|i take|i keep|i follow|(?:the )?user (?:is|has)) ){_CONDITION}"
    r"|\bi (?:can'?t|cannot|don'?t|do not|never|must not|mustn't) (?:eat|drink)\b"
    r"|\bi(?: take|'?m on| am on) (?:\w+ )?[\d.]+ ?mg\b"
)
"""A statement of the speaker's own condition, medication or diet."""
INSTRUCTION_WORDS = "always never now forward answers replies responses"
INSTRUCTION = re.compile(
    _START + r"(?:(?:always|never|(?:from now on|going forward)\W*(?: please| always| never| don'?t)*)"
    rf" (?:{'|'.join(sorted(INSTRUCTIONS | INSTRUCTION_VERBS))})\b(?! (?:up|it|that|this|your\w*)\b)"
    r"|keep (?:your |the |all )?(?:answers|replies|responses)\b)"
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
    "recommend(?:ations?)?, suggest(?:ions?)?, should, best, good, ideas?, tips?, advice, help me, could, would, "
    "plan, what are some, how (?:can|do) i"
)
ASKS_ABOUT_USER = _any_of("(?:about|describe|introduce) (?:me|myself|the user), who am i, who i am, my (?:bio|profile)")
ASKS_FOR_AMOUNT = _any_of("how (?:many|much|long|often|old), total, average")
ASKS_FOR_SERIES = _any_of(
    r"(?:what|which|the|in) order, summar\w+, overview, timeline, list, all (?:the|my), total, so far"
)
FOLLOW_UP = re.compile(
    r"\A\W*(?:and|but|or|what about|how about|same|why\W*\Z)\b"
    r"|\b(?:he|she|him|her|his|they|them|it|that|there|those|one)\b"
)

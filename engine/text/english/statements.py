"""The usual wordings of some statements, in lower case. Don't add to them: teach the classifier by examples.

Some support the classifier. The estimate of importance uses them alone, because retention rules forget by it:
with labels, new weights would make a stored rule forget other memories.
"""

from engine.text.english import read_words
from engine.text.english.cues import OPENING, any_of
from memql.text.lazy_pattern import compile_lazily

FIRST_PERSON = any_of("i, im, ive, my, we, our")
PREFERENCE = any_of(
    r"prefer\w*, dislikes?, hates?, avoids?, refuse, aversion, averse, favou?rite, fan of, can'?t stand, cannot, "
    r"allerg\w+, intoleran\w+, phobia, afraid, sensitiv\w+, strict\w*, "
    r"(?:i|we) (?:\w+ly )?(?:love|like|enjoy|only|never|always|find|don'?t|do not|can'?t|won'?t|will not|have no), "
    r"not (?:interested|into|comfortable), uncomfortable"
)
CHANGE = any_of(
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
_HEALTH_WORDS = (
    "allergic allergy allergies intolerant intolerance anaphylaxis anaphylactic epipen vegan vegetarian pescatarian "
    "kosher halal coeliac celiac teetotal diabetic diabetes asthma asthmatic epilepsy epileptic wheelchair pregnant "
    "deaf colourblind colorblind dyslexic insulin"
)
_CONDITION = (
    r"(?:(?:an?|\w+ly|also|not|just|severe|mild|strict|type \w+|\w+ (?:weeks|months)) ){0,4}"
    rf"(?:\w+ (?=allerg[yi]e?s?\b|intoleran))?(?:{'|'.join(_HEALTH_WORDS.split())})"
    r"(?=\s*(?:[^\w\s]|\Z)| (?:to|and|but|so|since|now|here|too|btw|by|with|for|diet|disease|because|which|every)\b)"
)
HEALTH = compile_lazily(
    rf"(?:\A\W*|\b(?:i am|i'?m|i have|i've got|i use|i take|i keep|i follow|(?:the )?user (?:is|has)) ){_CONDITION}"
    r"|\bi (?:can'?t|cannot|don'?t|do not|never|must not|mustn't) (?:eat|drink)\b"
    r"|\bi(?: take|'?m on| am on) (?:\w+ )?[\d.]+ ?mg\b"
)
"""A statement of the speaker's own condition, medication or diet."""
HEALTH_WORD = compile_lazily(
    r"\b(?:allerg|intoleran|anaphyla|vegan|vegetarian|pesc[ae]tarian|kosher|halal|co?eliac|teetotal|diabet|asthma"
    r"|epilep|wheelchair|pregnan|deaf\b|colou?r.?blind|dyslex|insulin|epipen)"
)
"""A condition or a diet, whoever has it."""
_COMMANDS = read_words("words.people.instructions") | read_words("words.clauses.instruction_verbs")
INSTRUCTION = compile_lazily(
    OPENING + r"(?:(?:always|never|(?:from now on|going forward)\W*(?: please| always| never| don'?t)*)"
    rf" (?:{'|'.join(sorted(_COMMANDS))})\b(?! (?:up|it|that|this|your\w*)\b)"
    r"|keep (?:your |the |all )?(?:answers|replies|responses)\b)"
)
CHOICE = compile_lazily(r"\b(?:we|we'll|we're|let'?s) (?:\w+ )?(?:use|using|switch\w*|drop\w*|pin\w*|keep|migrat\w+)\b")
DECISION = compile_lazily(
    r"\b(?:decided|decision|chose|agreed|settled on|(?:go|going|stick|sticking) with|instead of|must"
    rf"|{CHOICE.pattern})\b"
    rf"|{OPENING}(?:actually\W+)?(?:use|switch|drop|pin|don'?t (?:use|touch|ever))\b"
)

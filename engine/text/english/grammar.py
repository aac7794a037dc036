"""Pronouns, determiners, the forms of words, and the ends of clauses."""

import re
from typing import Literal

from memql.text.lazy_pattern import compile_lazily

# Persons

FIRST_PERSON = compile_lazily(r"(?i)\b(?:i|im|ive|we|me|my|our)\b")
PRONOUN_I = compile_lazily(r"(?<![^\W_])I(?![^\W_])", re.IGNORECASE)
HE_OR_SHE = compile_lazily(r"\b(?:he|she)\b", re.IGNORECASE)
SECOND_PERSON = compile_lazily(r"\byour?\b", re.IGNORECASE)
type Pronoun = Literal["he", "she"]
PRONOUN_FORMS: dict[str, Pronoun] = {
    "he": "he", "him": "he", "his": "he", "himself": "he",
    "she": "she", "her": "she", "hers": "she", "herself": "she",
}  # fmt: skip
THING_PRONOUNS = {"it": "NN", "its": "NN", "they": "NNS", "them": "NNS", "their": "NNS"}
"""With the tag of a noun that they can refer to."""
SPEAKER = compile_lazily(r"(?:i|me|we|(?:the )?(?:user|speaker))\Z|(?:my|our|(?:the )?user['’]s)(?= )", re.IGNORECASE)
"""How a language model names the speaker, alone or as an owner."""
ASSISTANT = compile_lazily(r"you|(?:the )?(?:assistant|ai)", re.IGNORECASE)

# Nouns

POSSESSOR = compile_lazily(r"\A(?:(?:my|our|his|her|their|your) |.*?'s )", re.IGNORECASE)
LAST_ARTICLE = compile_lazily(r"(?<!\S)(?:an?|the|some) $")
DETERMINER = compile_lazily(r"(?:an?|the|some|another|no|my|his|her|our|their) ", re.IGNORECASE)
NEXT_OBJECT = compile_lazily(r" and (?:an?|another) (?!bit\b|little\b|lot\b|few\b)")
"""What separates two objects."""
PLURAL_ROLES = {
    "kids": "kid", "children": "child", "twins": "twin", "puppies": "puppy", "babies": "baby", "parents": "parent",
}  # fmt: skip
FACTORS = {
    word: factor
    for factor, words in (
        (12, "dozen"),
        (10**3, "k thousand grand tsd 千"),
        (10**4, "万"),
        (10**6, "m mn mil mio million millionen"),
        (10**8, "亿"),
        (10**9, "bn billion mrd milliarden"),
        (10**12, "trillion"),
    )
    for word in words.split()
}
SMALL_UNITS = {"%": 100, "percent": 100, "cent": 100, "cm": 100, "g": 1_000, "gram": 1_000, "mm": 1_000, "ml": 1_000}
"""How many of each make the usual unit."""
AND_A_HALF = compile_lazily(r"(\d) and a half\b")
HALF_OF = compile_lazily(r"\bhalf an? ")
ONE_OF = compile_lazily(r"\ba(?= (?:dozen|grand)\b)")
SPOKEN_ZERO = compile_lazily(r"\boh\b")
REPEATED_DIGIT = compile_lazily(r"\bdouble (\d)")
NUMERALS = {
    word: str(first + index * step)
    for first, step, words in (
        (1, 1, "one two three four five six seven eight nine ten eleven twelve"),
        (13, 1, "thirteen fourteen fifteen sixteen seventeen eighteen nineteen"),
        (10, 10, "decade twenty thirty forty fifty sixty seventy eighty ninety hundred"),
        (1, 1, "first second third fourth fifth sixth seventh eighth ninth tenth"),
        (1, 1, "once twice thrice"),
        (1, 1, "eins zwei drei vier fünf sechs sieben acht neun zehn elf zwölf"),
        (1, 1, "一 二 三 四 五 六 七 八 九 十"),
    )
    for index, word in enumerate(words.split())
}

# Verbs

CONTRACTION = compile_lazily(r"(?:n['’]t|['’](?:m|re|ve|ll|d|s))\Z", re.IGNORECASE)
CONTRACTED = compile_lazily(r"['’](?:m|d|s|t|ve|ll|re)\Z|n['’]t\Z")
"""The same ending in small letters only, for the search for names."""
AUXILIARIES = {
    word: verb
    for verb, words in {
        "be": "am is are 'm 're 's ai was were be been being",
        "have": "have has 've had having",
        "do": "do does did",
        "will": "will 'll wo shall gonna",
        "would": "would 'd could should might may must can ca cannot ought probably maybe perhaps possibly almost "
        "nearly supposedly apparently",
        "not": "not n't never hardly barely",
    }.items()
    for word in words.split()
}
"""Each auxiliary verb, and what counts as one. "Would" stands for all words after which nothing is said to be true."""
IRREGULAR_VERBS = {
    "be": "is was been being", "have": "has had had having", "go": "goes went gone going",
    "come": "comes came come coming", "grow": "grows grew grown growing", "speak": "speaks spoke spoken speaking",
    "eat": "eats ate eaten eating", "drink": "drinks drank drunk drinking", "drive": "drives drove driven driving",
    "fly": "flies flew flown flying", "begin": "begins began begun beginning", "take": "takes took taken taking",
    "quit": "quits quit quit quitting", "give": "gives gave given giving", "buy": "buys bought bought buying",
    "get": "gets got got getting", "sell": "sells sold sold selling", "lose": "loses lost lost losing",
    "win": "wins won won winning", "meet": "meets met met meeting", "run": "runs ran run running",
    "leave": "leaves left left leaving", "break": "breaks broke broken breaking", "die": "dies died died -",
    "choose": "chooses chose chosen choosing", "split": "splits split split splitting", "tie": "ties tied tied tying",
    "opt": "opts opted opted opting", "stop": "stops stopped stopped stopping",
    "plan": "plans planned planned planning", "drop": "drops dropped dropped dropping",
    "prefer": "prefers preferred preferred preferring", "enroll": "enrolls enrolled enrolled enrolling",
    "cancel": "cancels cancelled cancelled cancelling",
    "can't": "can't can't can't can't",
}  # fmt: skip
"""The third person, the past, the participle and the progressive of each verb. Nobody who is "dying to see" something
dies."""
SHORT_FORMS = {"m": "be", "ve": "have", "'ve": "have", "wanna": "want"}
"""Verbs that the lemmatizer leaves as they are: "Im", "Ive"."""
AFTER_VERBS = compile_lazily(r" (?:a|an|the|my|your|our|me|us|it)\b")
VERB_OR_ADVERB = compile_lazily(r"\w{2,}(?:[^e]ed|(?:al|ful|ous|te|ve|nt|ct|er|re|ck)ly)\Z")
NEGATION = compile_lazily(r"\b(?:not(?! only| just)|no|never|cannot|dislikes|hates)\b|n['’]t\b")
OPTIONAL_NOT = "(?:not )?"
"""What a correction may put before the object: "Ada is not a vegan"."""

# Where something ends

ABBREVIATION = compile_lazily(
    r"(?:\b(?:[A-HJ-Z]|Mrs?|Ms|Dr|Prof|St|Mt|Jr|Sr|vs|etc|approx|(?:[a-zA-Z]\.)+[a-zA-Z])|^\W*\d{1,3}|\.\.)\Z",
    re.MULTILINE,
)
"""What comes before a full stop that ends no sentence. Stored vectors depend on it, so it must not change."""
BEFORE_SUBJECT = compile_lazily(
    r"(?:,? (?:and|but|so|because|cause)|[,;:]| [-–—]) (?=(?:I|i|we|my|it|s?he|they|you|can|what|how|[A-Z]\w+ \w+ed)\b)"
)
"""What separates a clause from one with a subject of its own."""
BETWEEN_CLAUSES = compile_lazily(rf"{BEFORE_SUBJECT.pattern}|, (?:and|but|so) (?=(?:\S+ ){{3}})")
"""It also separates a clause that is known by its comma and its length."""
PHRASE_END = compile_lazily(r"[,;(]|\A for ")
CLAUSE_START = compile_lazily(r",\s|\s(?:and|but|so|because|while|when|if)\s")
"""What separates a time from the verb before it. A subject need not follow."""
CONTRAST = compile_lazily(r"[;:—]| - |,? \b(?:but|though|although|however)\b|, (?:so|and)\b", re.IGNORECASE)
"""What separates an apology from what it adds. A reason is no addition: "I can't say, since …"."""
OBJECT_END = compile_lazily(r"[,;] | \(| [-–—] | but | instead of |[.!]*\s*\Z")
"""What ends the object in the corrected text of a fact."""
CIRCUMSTANCE = compile_lazily(r" (?:to|for|because|after|at|in|on|since|when)\b.*")
"""What follows a thing that is given away: "to Ada"."""
ATTACHED_DASH = compile_lazily(r"(?<=[a-z]{2})-(?= (?!and |or |to ))")
"""The tokenizer would take it for a part of its word."""

# Which language a text has

GERMAN = compile_lazily(
    r"\b(?:[Dd](?:er|as|em|es)|Die|die(?= [A-ZÄÖÜ])|eine?[mnrs]?|und|ist|sind|wird|nicht|für|mit|bei|zu[mr]?|auf"
    r"|[Ii]ch|[Ww]ir)\b"
)
ONLY_CONSONANTS = compile_lazily(r"(?!Hm|Mm)[B-DF-HJ-NP-TV-XZ][b-df-hj-np-tv-xz]+")
"""An abbreviation such as "Sgt" or "Blvd". Somebody who hesitates writes "Hmm"."""

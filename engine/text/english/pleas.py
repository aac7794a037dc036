"""The words that tell what a forget request is about. All patterns are for texts in lower case without apostrophes.

The reader says whether a sentence is such a request. If it misses one, add examples to its corpus.
"""

from engine.text.english.cues import any_of
from memql.text.lazy_pattern import compile_lazily

_YOU, _YOUR = r"(?:you|u|ya)", r"(?:your|ur|yr)"
_FILLERS = r"(?:(?:just|now|then|also|ever|ok|okay|so|no|wait|\w+ly) ){0,3}"
_STORE = r"(?:memor(?:y|ies)|records?|notes|files?|logs?|history|profile|brain|head|mind|system|database|storage)"
_YOUR_STORE = rf"{_YOUR} (?:[\w-]+ ){{0,2}}?{_STORE}"

CLAUSE_BREAK = compile_lazily(
    r"[,;:!?()—–]|\.(?!\w)| - |\s(?=(?:but|because|bc|cos|cuz|since|as i|as its|so that|otherwise|in case)\b)"
)

# Verbs

REMOVING = any_of(
    "forget(?!-), (?<=you )forgot, un(?:remember|learn|hear|see|know|save), delete, erase, wipe, remove, purge, "
    "expunge, (?<=mind )(?:forgett|delet|eras|wip|remov)ing, scrub, strike, redact, discard, destroy, clear, drop, "
    r"bin, ditch, dump, nuke, lose, scrap, scratch, shred, trash, toss, get rid, "
    r"(?:take|leave|keep|rub|cross|throw) (?:\S+ ){0,9}?"
    r"(?:out|off|away)"
)
KEEPING = any_of(
    r"(?:remember|keep|retain|record)(?:ing)?, (?:sav|stor|not)(?:e|ing), memori[sz]e, persist, log(?:ging)?, file, "
    r"add(?:ing)?(?=.* memory), (?:hold|hang)(?:ing)? on(?: ?to)?, (?:write|put|jot|take) (?:\S+ ){0,5}?down, "
    r"make (?:a|any) (?:note|record), bring(?:ing)? (?:\S+ ){0,6}?up, mention(?:ing)? (?:\S+ ){0,6}?again"
)
"""A plea commands the first, or forbids the second."""
ERASING = any_of(r"forg[eo]t\w*, eras\w+, wip\w+, purg\w+, scrub\w*, delet\w+")
"""The verbs of removing that are most often used of memory."""
REMOVED = compile_lazily(
    rf"\b(?:(?:want|like|need|prefer|have) (?:\S+ ){{1,12}}?|(?:be|gets?) {_FILLERS})"
    r"(?:forgotten|deleted|erased|wiped|removed|purged|expunged|scrubbed|struck|stricken|discarded|gone)\b"
)
OFF_THE_RECORD = compile_lazily(r"\boff[ -]the[ -]record\b")
PLAIN_REQUEST = compile_lazily(
    rf"(?:\A\W*|[,;:(—–-] ?|\b(?:please|pls|plz|kindly|but|and|(?:can|could|would|rather) {_YOU}|{_YOU} (?:to|can)) )"
    rf"{_FILLERS}(?:(?:forget|delete|erase|wipe|remove|clear)\b(?!-)"
    rf"|(?:dont|(?:do )?not|never|(?<=you )didnt) (?:ever )?(?:remember|save|store|keep|record|log|retain)\b)"
    rf"|{OFF_THE_RECORD.pattern}"
)
"""The commonest wordings, which count without the reader too."""
NO_REQUEST = any_of(r"(?:dont|not|never) (?:ever )?(?:forget|delete|erase), (?:do|did) you, (?:i|s?he) forg\w+, if i")
SAID = compile_lazily(r"(?<!\bi )(?<!just )\b(?:said|says?|wrote)[,:]")
"""Unless the reader is certain, a clause with the first or after the second asks for nothing."""

# Objects

MEMORY = compile_lazily(
    rf"\b(?:{_YOUR_STORE}|long.term memory|memor(?:y|ies) (?:about|of)|on (?:file|record)"
    r"|(?:from|off|in|of|on|to) (?:the record|my (?:profile|record|file))"
    rf"|{_YOU} (?:know|remember|have|hold) (?:about|on))\b"
)
"""The listener's memory."""
SAYING = compile_lazily(
    r"\b(?:i|ive|id|we) (?:(?:just|ever|have|had|never|already|earlier|hadnt|shouldnt|should|not|really|accidentally) )"
    r"{0,4}(?:said|told|mentioned|shared|typed|wrote|written|asked|gave|given|sent|pasted|confessed|admitted|described|"
    r"brought up|let slip|blurted|overshared|disclosed|revealed|talked|discussed)\b"
)
"""The speaker refers to their own earlier words."""
PRONOUN = any_of("it, that, this, them")
CONVERSATION = compile_lazily(
    r"\b(?:this|our|todays|tonights|the (?:whole|entire|current)) (?:whole |entire |current )?"
    r"(?:chat|conversation|convo|session|thread|discussion)\b"
)
ALL_OF_IT = compile_lazily(
    r"\b(?:(?:any|every|no)thing|whatever|all|things|my messages|what(?= we))(?: that)?"
    r"(?P<said> (?:i|we)(?:ve| have)? (?:sa[iy]d?|tell|told|talk|discuss|wr[io]te|share|type)\w*(?: you| about)?)?"
    r"(?P<here> (?:in )?here)?\b|\b(?:any|none|all) of it\b"
)
"""An object that leaves nothing of a chat out."""
CONTINUING = compile_lazily(rf"{CONVERSATION.pattern} (?!being\b)\w+ing\b")
"""The verb is about what the chat does: "keep this chat going"."""
FURTHER_OBJECT = compile_lazily(r" (?:and|or|&|as well as) (?=(?:also )?(?:my|our|the|about|what|that i)\b)")
DETERMINER = any_of("the(?! record), my, our, last, next")
ONWARD = any_of("from (?:now|here|this point) on(?:wards?)?, going forward, the rest of")
EVERYTHING = compile_lazily(
    r"\b(?:(?:everything|all)(?: \S+){0,6}? (?:about|on|concerning) me|everything i(?:ve)? (?:ever )?(?:told you|said)"
    r"|all (?:of )?my (?:personal )?(?:data|information))\W*\Z"
    rf"|\b{_YOUR} (?:whole|entire) memory"
)

# The rest of the message

REGRET = compile_lazily(
    r"\b(?:i (?:\w+ )?(?:shouldnt|should not|didnt mean|wish i|regret)|why did i|oops|whoops|crap|oh no|on reflection|"
    r"second thoughts?|embarrass\w*|ashamed|mortified|private|confidential|personal|secret|sensitive|uncomfortable|"
    r"(?:not|wasnt) (?:mine to|meant for))\b"
)
FRAMING = compile_lazily(
    r"\b(?:subject|from|sent|regards|sincerely|best wishes|line is|lines?|lyrics|verse|chorus|it says|reads)\s?[:,]"
    r"|(?:\A|[.!?:] )(?:dear \w|here (?:it is|is the|s the)|heres (?:the|what))"
)
"""Signs that a message has somebody else's text, although nothing announces it."""
FICTION = any_of(
    r"role ?-?play\w*, rp, lets (?:play|pretend), you(?:re| are| play| be) (?:a|an|the|my), in character, songs?, "
    "lyrics?, verse, chorus, poem, story, novel, screenplay, scene, dialogue"
)
"""After these, any later message may be a line of a play or a song."""
REPLACING = any_of(
    r"lets, instead, never ?mind, nvm, rather (?:do|have|go), i meant?, wrong (?:window|chat|person), make (?:it|that)"
)
"""After these, "forget that" drops an idea or corrects a slip."""
REVOKING = compile_lazily(rf"\b(?:but no|on second thoughts?|{_YOU} (?:can|may) (?:keep|remember)|just kidding|jk)\b")

# The assistant's reply

PROMISE = compile_lazily(
    r"\b(?:(?:wont|will not|not going to) (?:\w+ )?(?:keep|remember|store|save|retain|record|mention|bring|use|refer|"
    r"raise|hold|carry)|(?:ill|ive|will|have|consider it) (?:\w+ )?(?:forget|forgotten|drop|dropped|leave|let it go|"
    r"erased?)|(?:from|out of) (?:my )?memory|off the record|stays out|not to keep|no record)\b"
    r"|\A\W*(?:\w+\W+){0,2}?(?:forgotten|i wont\W*\Z)"
)
ASSENT = compile_lazily(
    r"\A\W*(?:understood|i understand|of course|certainly|okay|ok|all right|alright|sure|got it|noted|done|will do|"
    r"no problem|no worries|fair enough|go ahead|i will|i wont|(?:thats )?(?:deleted|gone|removed))\b"
)
PROMISES = (
    "I won't mention it again", "I won't bring it up", "I won't come back to it", "I have forgotten it",
    "I won't keep that", "I won't remember it", "I won't take it into account", "I will leave that aside",
    "it stays between us",
)  # fmt: skip
ASSENTS = "understood", "okay", "all right", "of course", "agreed", "no problem", "done", "deleted"
"""Replies in other languages are compared with these by their meaning."""

# Where the matter is

AHEAD = compile_lazily(
    r"\b(?:next|following|follows|coming up|from here|about to|before i|can i (?:tell|share)"
    r"|(?:going to|gonna|will|ill) (?:tell|say|share|write|give|type|paste|ask|mention|send))\b"
    r"(?! (?:time|week|month|year))"
)
LAST_MESSAGES = {
    compile_lazily(rf"\blast (?:{number}|{count}) (?:messages|things)"): count
    for count, number in ((2, "two"), (3, "three"))
}
THIS = compile_lazily(r"\bthis\b")
SPEAKER = any_of("i, im, ive, my, we, our, he, she")
FIRST = any_of("first (?:thing|message|question), at the (?:start|beginning|top)")
EARLIER = any_of(r"yesterday, earlier, ago, last (?:\w*day|night|week|month|year|time), the other day, once")
CONFIDING = compile_lazily(
    r"\b(?:between (?:us|you and me)|(?:nobody|no one) (?:\w+ ){0,2}?knows|(?:doesnt|dont|not) know(?! what| how| if)"
    r"|(?:havent|not|never) told|no (?:idea|clue)|unaware|secret\w*|confidential\w*|surprise|confess\w*|ashamed)\b"
)
"""Words with which people tell what few others know."""
PLEA_WORDS = (
    "forget forgotten unremember delete erase wipe remove purge expunge scrub strike redact discard clear drop bin rid "
    "scratch toss remember memorize save store keep kept retain record log note file hold bring put use write pretend "
    "memory history profile trace know mention said say told tell shared typed wrote asked give gave sent pasted "
    "thing stuff bit part detail info information business message question answer one something everything anything "
    "nothing none whatever all any whole anywhere here about regarding first next last previous earlier yesterday week "
    "ago today night now then again ever never anymore want like need rather prefer wish must make way possible stop "
    "please pls kindly actually really just also either though btw sorry sure second thought god oh ugh yeah nah ok "
    "okay wait hmm lol dont didnt isnt cant shouldnt hadnt theres thats im ive id youve u ur"
)
"""They say nothing about what is to be forgotten."""
SAME_SUBJECT = compile_lazily(
    r"\A\W*(?:(?:yeah|yes|yep|no|nope|well|ok|okay|and|but|so|honestly|tbh)\W+)*"
    r"(?:and|but|because|he|hes|she|shes|they|theyre|it|its|that|thats|his|her|their|nobody|no one)\b"
)
"""The beginning of a sentence that goes on with the one before it."""
SECRETS = (
    "it is a secret, nobody knows and I haven't told anyone", "I confess I lied, I am ashamed",
    "I was diagnosed with an illness", "I take medication for my mental health", "I am pregnant",
    "I am addicted to drugs, alcohol or gambling", "I am in debt and can't pay", "my salary and savings",
    "I cheated, I am in love with somebody else", "we are getting divorced", "my sexuality",
    "I was arrested and convicted", "I broke the law", "I was fired, or am interviewing for another job",
    "my home address", "my passport or account number", "confidential company deal", "a surprise for somebody",
    "my immigration status", "my password", "my friend told me something private about her health",
    "I said something mean about my family", "I made a serious mistake at work", "my phone number and date of birth",
    "my religion or political views", "a lawsuit and my lawyer",
)  # fmt: skip
"""What people most often wish they hadn't told."""

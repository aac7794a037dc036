"""Words that the patterns of facts need: relatives, occupations, traits, and the inflections of verbs."""

import re
from typing import Literal, TypeAlias

from memql.catalog.predicates import PARTNER_ROLES

ROLES = {
    "family": "mother mom mum mama father dad papa brother sister son daughter grandmother grandma granny grandfather "
    "grandpa granddad uncle aunt auntie cousin nephew niece twin stepfather stepmother stepbrother stepsister stepson "
    "stepdaughter mother-in-law father-in-law brother-in-law sister-in-law son-in-law daughter-in-law baby kid child "
    "grandson granddaughter godfather godmother godson goddaughter",
    "partner": " ".join(PARTNER_ROLES),
    "friend": "friend buddy pal mate bestie roommate flatmate housemate classmate penpal",
    "colleague": "boss manager colleague coworker co-worker teammate assistant mentor supervisor intern co-founder "
    "cofounder deskmate",
    "contact": "doctor dentist therapist teacher coach trainer lawyer landlord landlady neighbour neighbor agent vet "
    "accountant tutor hairdresser professor",
    "pet": "dog cat puppy kitten hamster rabbit parrot horse pony turtle tortoise snake lizard goldfish ferret budgie "
    "pup",
}
"""What a person can be to another, by predicate."""
ROLE_PREDICATES = {role: predicate for predicate, roles in ROLES.items() for role in roles.split()}

ATTRIBUTES = frozenset(
    "email|email address|phone number|number|address|order number|account number|customer number|username|handle|"
    "time zone|timezone|shoe size|blood type|t-shirt size|star sign|job|job title|major|hometown|nickname|"
    "middle name|surname|last name|first name|license plate|budget|dream job|native language|mother tongue|"
    "first language|nationality".split("|")
)
"""What "My … is" tells about a person."""

TRAITS = frozenset(
    "vegetarian|vegan|pescatarian|lactose intolerant|gluten intolerant|diabetic|colour-blind|color-blind|"
    "colourblind|colorblind|left-handed|right-handed|dyslexic|asthmatic|deaf|blind|celiac|coeliac|married|single|"
    "divorced|widowed|engaged|pregnant|retired|unemployed|self-employed|gay|lesbian|bisexual|transgender|trans|"
    "queer|non-binary|christian|catholic|muslim|jewish|buddhist|hindu|atheist|sikh|german|french|spanish|italian|"
    "english|british|american|canadian|australian|irish|scottish|welsh|dutch|belgian|swiss|austrian|danish|swedish|"
    "norwegian|finnish|polish|czech|greek|turkish|russian|ukrainian|portuguese|brazilian|mexican|argentinian|"
    "indian|pakistani|chinese|japanese|korean|vietnamese|thai|indonesian|filipino|nigerian|kenyan|ethiopian|"
    "egyptian|moroccan|iranian|israeli|lebanese".split("|")
)
"""Adjectives that describe a person for a long time, unlike "tired"."""
OCCUPATIONS = frozenset(
    "accountant actor actress architect artist assistant astronaut author baker banker barber bartender biologist "
    "builder butcher carpenter cashier chef chemist cleaner coach comedian composer consultant cook counselor "
    "counsellor critic dancer dentist designer detective developer dietitian diplomat director doctor driver "
    "economist editor electrician engineer farmer firefighter fisherman florist gardener geologist hairdresser "
    "historian illustrator influencer instructor interpreter janitor journalist judge landscaper lawyer lecturer "
    "librarian linguist locksmith maid manager masseur mathematician mechanic midwife miner model musician nanny "
    "novelist nurse nutritionist officer optician painter paramedic pastor pharmacist philosopher photographer "
    "physicist physiotherapist pianist pilot plumber poet politician postman priest producer professor programmer "
    "psychiatrist psychologist publisher realtor receptionist reporter researcher sailor salesman scientist "
    "screenwriter sculptor seamstress secretary singer soldier student stylist surgeon tailor teacher technician "
    "therapist tiler translator trainer tutor veterinarian vet veteran volunteer waiter waitress welder writer "
    "zoologist freelancer founder entrepreneur intern widow widower twin orphan refugee immigrant atheist "
    "vegetarian vegan christian catholic muslim buddhist feminist pescatarian".split()
)
"""Nouns that say what a person is. The last word of "film critic" decides."""
_PRAISE = frozenset(
    "amazing awesome awful bad best better born brilliant excellent fantastic good great horrible incredible lovely "
    "natural perfect real terrible true wonderful worst".split()
)
"""Adjectives with which "a cook" says what somebody thinks of a meal."""
_OCCUPATION_ENDINGS = ("ologist", "ographer", "ician", "analyst")
POSSESSIONS = frozenset(
    "car bike bicycle motorbike motorcycle scooter van truck boat canoe kayak camper caravan house home apartment "
    "flat cottage cabin farm garden greenhouse balcony garage studio shop store restaurant company business "
    "startup bakery guitar piano keyboard violin cello drum flute saxophone trumpet camera telescope drone laptop "
    "computer phone tablet printer console playstation xbox tent surfboard skateboard snowboard ski sewing machine "
    "record player tattoo piercing degree phd master's bachelor's diploma certificate license licence visa "
    "passport scholarship mortgage loan savings allergy asthma diabetes epilepsy adhd autism dyslexia anxiety "
    "depression arthritis migraine insomnia knee pet sibling kid child children wife grandchildren grandchild "
    "triplets cable collection blog podcast channel membership subscription".split()
)
"""What it is worth to know that a person has, unlike "an idea" or "a great day"."""
FAMILIAR_THINGS = frozenset(
    "cold heat sun sea ocean beach mountains outdoors rain snow wind city country countryside forest woods desert "
    "theatre theater opera ballet gym water".split()
)
"""What "the" doesn't refer to something at hand: "I love the sea", unlike "I love the photo"."""


def is_trait(phrase: str, head: str) -> bool:
    """Return whether an adjective, or a noun phrase with this head, says what a person is."""
    is_occupation = head in OCCUPATIONS or head.endswith(_OCCUPATION_ENDINGS)
    is_opinion = not _PRAISE.isdisjoint(phrase.split())
    return phrase in TRAITS or (is_occupation and not is_opinion and phrase.count(" ") < 3)


_JOB_ENDINGS = ("er", "or", "ist", "ian", "ant", "man", "woman", "ista", "eer", "ent")
_JOBS = frozenset("aide chef chief clerk guide head lead nanny nurse pa pro temp ceo cfo coo cto pm vp".split())


def is_job(phrase: str, head: str) -> bool:
    """Return whether somebody can work as this, unlike "as a team" and "as fast as possible"."""
    return is_trait(phrase, head) or head in _JOBS or (head.endswith(_JOB_ENDINGS) and len(head) > 4)


_EMPLOYERS = frozenset(
    "academy agency airline airport army bakery bank bar bookshop bookstore brewery business cafe café casino center "
    "centre charity church cinema city clinic club college company consultancy council county court daycare "
    "dealership dentist embassy factory farm firm florist foundation garage government gym hospital hostel hotel "
    "institute kindergarten lab laboratory library manufacturer ministry municipality museum newspaper ngo nonprofit "
    "non-profit nursery orphanage pharmacy plant port practice prison pub publisher restaurant retailer salon school "
    "shelter shipyard shop spa startup start-up state station store studio supermarket supplier theater theatre "
    "university warehouse winery workshop zoo".split()
)
_COMPOUND_EMPLOYERS = re.compile(
    r"\b(?:call|data|law|post|nursing|care|retirement|tax|doctor's) (?:cent(?:er|re)|office|home)"
)


def is_employer(phrase: str, head: str) -> bool:
    """Return whether people can be employed there, unlike at home, at night and at the kitchen table."""
    singulars = {head, head.removesuffix("s"), f"{head.removesuffix('ies')}y"}
    return not singulars.isdisjoint(_EMPLOYERS) or _COMPOUND_EMPLOYERS.search(phrase) is not None


_STREETS = frozenset(
    "street st road rd avenue ave lane ln drive boulevard blvd way hill square terrace close crescent island isle "
    "campus".split()
)


def is_street(head: str) -> bool:
    """Return whether people live on it, and not from it."""
    return head in _STREETS


def is_possession(head: str) -> bool:
    singular = head.removesuffix("s")
    return not {head, singular}.isdisjoint(POSSESSIONS | ROLE_PREDICATES.keys())


SOFTWARE = frozenset(
    "android angular ansible arch asana asp aws azure bitbucket bluesky brave chatgpt chrome claude confluence copilot "
    "css debian deno discord django docker dropbox eclipse edge elasticsearch emacs evernote excel facebook fastapi "
    "fedora figma firebase firefox flask git github gitlab gmail go golang google graphql grafana haskell heroku "
    "hetzner icloud instagram intellij ios iphone java javascript jenkins jira kafka kotlin kubernetes laravel linear "
    "linux mac macos mastodon mongodb mysql neovim netflix netlify next nix node notion obsidian okta oracle outlook "
    "perl photoshop php postgres postgresql powerpoint pycharm python pytorch rabbitmq rails react redis redshift ruby "
    "rust safari salesforce sap scala sentry sharepoint signal sketch slack snowflake spark spotify sqlite stripe "
    "supabase svelte swift teams telegram tensorflow terraform tiktok trello twitter typescript ubuntu vercel vim vue "
    "webpack whatsapp windows word zig zoom".split()
)
_NO_PLACES = SOFTWARE | frozenset(
    "accounting api app branch bug bugs channel chapter column config design desk engineering error errors exception "
    "finance floor folder gate group headquarters hq hr inbox issue legal level marketing office offices operations "
    "page phase plan platform product release research room row sales seat section server settings sheet slide stage "
    "step support tab table team tier unit version".split()
)
"""Words in capitalized names after "we moved to" and "I met" that are products, teams or parts of something."""
_PLACE_ACRONYMS = frozenset("DC LA NYC NZ SF UAE UK US USA".split())
_PRODUCT_LIKE = re.compile(r"[a-z][A-Z](?<!Mc[A-Z])(?<!Mac[A-Z])|\A\W*\d[\d.]*\Z|\A[\w-]*\.[\w.]+\Z")
"""Names such as "DigitalOcean", "3.12" and "Node.js"."""


def is_place(phrase: str) -> bool:
    """Return whether a name may be that of a place where people live, or of a person."""
    words = phrase.split()
    return _NO_PLACES.isdisjoint(phrase.lower().split()) and not any(
        _PRODUCT_LIKE.search(word) or (word.isupper() and len(word) > 1 and word not in _PLACE_ACRONYMS)
        for word in words
        if len(words) == 1 or not word.isdigit()
    )


INSTRUCTIONS = frozenset(
    "add apply ask attach back backup bake boil book build call change charge check clean clear clone close commit "
    "compile configure confirm connect copy create cut delete deploy disable disconnect document download drain "
    "email empty enable encrypt enter escalate export feed fill format freeze heat hold import include inspect "
    "install invoke kill lock log measure merge mix move mute notify open order pay pin plug post preheat press "
    "print publish pull push put quote read rebase reboot rebuild refactor refresh register reload remove rename "
    "replace reply report request reset restart restore return review rewrite rinse rotate run sanitize save scan "
    "schedule seal select send set sign squash start stir stop store submit switch sync tag tap test turn type "
    "unlock unplug update upgrade upload use validate verify wash water write".split()
)
"""Verbs of instructions, unlike "stay positive"."""

Inflection: TypeAlias = Literal["base", "third person", "past", "participle", "progressive"]
_IRREGULAR_VERBS = {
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


def inflect(verb: str) -> list[tuple[str, Inflection]]:
    """Return the inflected words of a verb in its basic form."""
    if words := _IRREGULAR_VERBS.get(verb):
        third_person, past, participle, progressive = words.split()
    elif verb.endswith("e"):
        third_person, past, participle, progressive = f"{verb}s", f"{verb}d", f"{verb}d", f"{verb[:-1]}ing"
    else:
        stem = verb[:-1] + "i" if verb.endswith("y") and verb[-2] not in "aeou" else verb
        third_person = f"{stem}es" if stem != verb or verb.endswith(("s", "sh", "ch", "x", "z")) else f"{verb}s"
        past, participle, progressive = f"{stem}ed", f"{stem}ed", f"{verb}ing"
    return [
        (verb, "base"),
        (third_person, "third person"),
        (past, "past"),
        (participle, "participle"),
        (progressive, "progressive"),
    ]

"""The topics of a life or a project, by their English words. They connect sentences that share no word: "I teach" with
"Retirement suits me", and "Suggest a restaurant" with "I can't stand coriander"."""

from collections.abc import Iterable, Mapping
from functools import cache

from engine.projections.texts.terms import tokenize

_WORDS = {
    "home": "live home house flat apartment condo rent landlord lease mortgage move relocate unpack neighbour "
    "neighbor neighbourhood neighborhood address roommate flatmate housemate household bedroom village suburb "
    "hometown settle",
    "work": "notice intern internship workplace supervisor department sacked "
    "job career employer employed unemployed boss manager colleague coworker office company firm hired fired "
    "resign quit redundant redundancy layoff laid retire retirement promotion promoted salary shift freelance startup "
    "teach nurse engineer profession reorg remote wfh work onboarding contractor cv resume payroll role",
    "food": "eat ate food diet meal dinner lunch breakfast brunch snack cook recipe restaurant dining cuisine dish "
    "menu bake dessert cake vegan vegetarian veggie pescatarian keto paleo carb meat steak burger bacon chicken beef "
    "pork fish salmon seafood shellfish dairy cheese milk egg gluten bread pasta pizza nut peanut spicy sugar halal "
    "kosher lactose grocery vegetable fruit",
    "drink": "drink coffee espresso latte caffeine decaf tea alcohol wine beer pint cocktail whisky booze sober "
    "teetotal pub hangover soda beverage",
    "smoking": "smoke smoker cigarette cig vape nicotine tobacco",
    "health": "health doctor doc gp hospital clinic diagnosed diagnosis symptom allergy allergic intolerant asthma "
    "diabetes diabetic blood surgery injury injured pain physio heal recover sprain fracture crutch knee ankle wrist "
    "shoulder migraine cholesterol remission",
    "medication": "medication medicine meds pill tablet dose dosage mg prescription prescribed pharmacy refill taper "
    "antidepressant antibiotic insulin inhaler statin supplement injection",
    "therapy": "therapy therapist counselling counseling counsellor counselor psychiatrist anxiety depression",
    "eyesight": "glasses lenses eyesight sight optician lasik eye",
    "sleep": "sleep asleep wake alarm bedtime bed insomnia nap morning",
    "partner": "partner wife husband spouse girlfriend boyfriend gf bf fiance fiancee married marriage wedding "
    "divorce separated breakup split dumped single ex relationship anniversary honeymoon valentine widowed",
    "children": "kid child children son daughter baby toddler newborn pregnant pregnancy trimester birth born twin "
    "nursery daycare kindergarten nanny childcare teenager nappy diaper",
    "relatives": "mother mum mom father dad parent sister brother sibling aunt uncle cousin grandma grandpa "
    "grandmother grandfather gran niece nephew family funeral",
    "pets": "pet dog puppy pup cat kitten vet leash kennel litter breed rabbit hamster parrot bird aquarium reptile "
    "terrier labrador retriever spaniel beagle rehome animal",
    "transport": "car drive drove vehicle suv sedan hatchback truck van motorbike motorcycle scooter bike bicycle "
    "cycle commute bus tram subway metro petrol diesel fuel ev parking licence dealership transport transportation",
    "travel": "travel trip vacation holiday flight fly airline airport hotel hostel airbnb resort accommodation "
    "cruise itinerary destination tour tourist visa passport abroad sightseeing getaway",
    "money": "money bank debt owe loan credit savings budget invest investment fund stock pension income bonus afford "
    "paid tax insurance finance financial crypto account",
    "exercise": "gym workout exercise fitness running runner marathon jog swim yoga pilates lifting cardio hike climb "
    "sport football soccer tennis basketball volleyball golf race membership",
    "study": "study student university uni college school degree major graduate graduation phd thesis semester exam "
    "class lesson tutor learn lecture enrol textbook",
    "devices": "phone iphone android pixel galaxy laptop computer macbook mac pc desktop ipad windows linux ubuntu "
    "device gadget headphones smartwatch camera console",
    "contact": "name surname nickname pronoun email inbox",
    "music": "music song album band concert playlist guitar piano violin drum instrument choir sing jazz podcast",
    "screen": "movie film tv television series sitcom documentary netflix streaming episode cinema anime",
    "reading": "novel fiction author literature audiobook kindle memoir biography poetry",
    "games": "game gaming multiplayer rpg puzzle chess playstation xbox nintendo",
    "clothes": "wear clothes clothing outfit dress shirt shoe sneaker jacket coat fashion fabric wool leather wardrobe",
    "skin": "skin skincare hair shampoo makeup cosmetic moisturizer fragrance perfume scent beauty",
    "furnishing": "furniture sofa couch decor decorate rug curtain lamp mattress furnish appliance",
    "answers": "answer reply response concise brief terse verbose bullet emoji tone formal spelling metric imperial "
    "celsius fahrenheit jargon",
    "data store": "database db postgres postgresql mysql sqlite mongodb mongo redis dynamodb sql queue kafka rabbitmq "
    "sqs cache orm",
    "deployment": "deploy deployment hosting server aws azure gcp heroku vercel netlify kubernetes k8s docker cloud "
    "prod staging ci pipeline jenkins github gitlab branch release",
    "code": "code codebase repo backend frontend framework python javascript typescript java rust golang ruby react "
    "vue svelte angular django flask api graphql npm pnpm yarn rewrite rewrote linter indent tabs",
    "tests": "test jest vitest pytest mocha cypress playwright mock coverage",
}
_REQUEST_WORDS = {
    "home": "nearby near local weather weekend saturday sunday restaurant commute outing",
    "work": "occupation meeting bio linkedin",
    "food": "hungry picnic takeaway",
    "partner": "romantic gift",
    "reading": "book read",
    "screen": "watch",
}
"""Words of requests whose answer depends on a topic, although a statement with them need not be about it."""


@cache
def topic_terms(topic: str) -> frozenset[str]:
    return frozenset(tokenize(_WORDS[topic]))


def _index(words: Mapping[str, str]) -> dict[str, str]:
    return {term: topic for topic, text in words.items() for term in tokenize(text)}


_TOPICS, _REQUEST_TOPICS = _index(_WORDS), _index(_REQUEST_WORDS)
_BITS = {topic: 1 << number for number, topic in enumerate(_WORDS)}


def find_topics(terms: Iterable[str]) -> frozenset[str]:
    """Return the topics of a statement with these terms of the text index."""
    return frozenset(_TOPICS[term] for term in terms if term in _TOPICS)


def find_request_topics(terms: frozenset[str]) -> frozenset[str]:
    return find_topics(terms) | {_REQUEST_TOPICS[term] for term in terms if term in _REQUEST_TOPICS}


def to_bits(topics: Iterable[str]) -> int:
    return sum({_BITS[topic] for topic in topics})

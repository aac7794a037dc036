"""Short forms of first names, and the words around a name that show what it is."""

from memql.text.lazy_pattern import compile_lazily

NICKNAMES = {
    "alexander": "sandy xander", "andrew": "drew", "anthony": "tony", "catherine": "kate katie kathy",
    "charles": "charlie chuck", "christina": "tina", "christopher": "kit", "deborah": "debbie", "dorothy": "dottie",
    "edward": "ted ned teddy", "elizabeth": "liz lizzie beth betty libby", "francis": "frank", "henry": "harry hank",
    "james": "jim jimmy", "jennifer": "jenny", "john": "jack johnny", "joseph": "joe joey",
    "katherine": "kate katie kathy", "lawrence": "larry", "margaret": "maggie meg peggy", "mary": "molly polly",
    "joshua": "josh", "michael": "mike mikey", "patricia": "trish", "peter": "pete", "philip": "phil",
    "rebecca": "becky", "richard": "dick rick", "robert": "bob bobby rob", "sarah": "sally", "stephen": "steve",
    "steven": "steve", "susan": "sue suzie", "theodore": "ted teddy", "thomas": "tom tommy", "vincent": "vince",
    "william": "bill billy liam",
}  # fmt: skip
"""Short forms other than the first letters, or of which little is left out."""
NAME_ENDINGS = compile_lazily(r".{1,2}|[eiy]n[ae]|it[ae]|ett[ae]|ell[ae]|i?ann?[ae]|iana")
"""Endings that make another first name, often that of a woman: Robert and Roberta, Paul and Pauline."""
GREETINGS = "hey|hi|hello|dear|thanks|thank you|bye|wow|oh|yeah|yes|no|sure|sorry|congrats|good morning|good night"
"""What comes before the name of somebody who is addressed."""
BEFORE_PARTNER = frozenset(("with", "to", "from", "by", "about"))
"""Prepositions after which the parser's guess of a person is mostly right."""
FORMS_OF_ADDRESS = compile_lazily(r"(?i)\A(?:(?:dr|doctor|mrs?|ms|mx|miss|prof|professor)\.? )+")
OWNED_TITLE = compile_lazily(
    r"\b(?:re)?(?:read|reading|watch|watched|watching|book|novel|movie|film|musical|song|album|titled)\s+"
    r"([^\W\d_a-z][\w-]*['’]s(?:\s+(?:(?:of|the)\s+){0,2}[^\W\d_a-z][\w-]*)+)"
)
"""The title of a work that begins with a possessive: "reading Charlotte's Web"."""
COMPOUND_EMPLOYERS = compile_lazily(
    r"\b(?:call|data|law|post|nursing|care|retirement|tax|doctor's) (?:cent(?:er|re)|office|home)"
)
LEADING_ARTICLE = compile_lazily(r"(?i)\A(?:the|our) ")
INFLECTED_VERB = compile_lazily(r"[a-z]{3}(?:ing|ed)\Z")
INFLECTIONS = (("s", ""), ("es", ""), ("ies", "y"), ("ing", ""), ("ing", "e"), ("ed", ""), ("ed", "e"))
"""Endings of words, each with what the form in a dictionary has in its place."""
OCCUPATION_ENDINGS = ("ologist", "ographer", "ician", "analyst")
JOB_ENDINGS = ("er", "or", "ist", "ian", "ant", "man", "woman", "ista", "eer", "ent")
SYSTEM_WORDS = ("service", "system", "app", "project", "team")
"""What people leave out of a name: "Billing" is the billing service."""
PLACE_ADJECTIVE, PLACE_ENDINGS = (
    compile_lazily(r"(\w{4,}?)(?:i?an|ese|ish)"),
    ("", "a", "e", "i", "o", "y", "ia", "en", "ey"),
)
"""How the adjective of a place is made of its name: "Italian" of "Italy"."""
CONJUNCTION = "and"
"""The word for which a name may have "&"."""
SORTS = ("work", "product", "person", "place", "organization")
"""Sorts of named things, about which people talk in different words."""
ARTICLES = ("the", "a", "an")
NEGATION_ENDING = compile_lazily(r"(?i)['’]t\b")
"""What makes a verb of "Don" and "Won"."""
POSSESSIVE_ENDING = r"'s\b"
NUMBER_ENDINGS = ("", "s", "e", "es", "y", "ys", "ie", "ies")
PLURAL_ENDING = compile_lazily(r"(?<=\w\w)(?:ies?|ys?|(?<=[sxzho])es?|(?<!s)s)\Z")
"""What differs between a singular and its plural: "berr|y" and "berr|ies", "box" and "box|es"."""


def list_plurals(word: str) -> list[str]:
    """Return the forms that the plural of a word may have."""
    if word.endswith(("s", "x", "z", "ch", "sh")):
        return [f"{word}es"]
    return [f"{word}s", *([f"{word[:-1]}ies"] if word.endswith("y") else [f"{word}es"] if word.endswith("o") else [])]

"""Words that decide whether a clause is worth knowing next month."""

from engine.text.english import read_words
from engine.text.english.grammar import PLURAL_ROLES

VAGUE_NOUNS = read_words("words.clauses.vague_nouns")
ALWAYS_VAGUE_NOUNS = read_words("words.clauses.always_vague_nouns")
QUANTITIES = read_words("words.clauses.quantities")

TALK_VERBS, TASTE_VERBS, LIGHT_VERBS, SOLITARY_VERBS, WORK_VERBS, HUMAN_VERBS, REQUEST_VERBS = (
    read_words(f"verbs.classes.{name}") for name in ("talk", "taste", "light", "solitary", "work", "human", "request")
)
HABIT_WORDS = read_words("words.clauses.habit_words")
UNCLEAR_WORDS = read_words("words.clauses.unclear_words")

LASTING_ADJECTIVES = read_words("words.clauses.lasting_adjectives")
WORK_NOUNS = read_words("words.clauses.work_nouns")
INSTRUCTION_VERBS = read_words("words.clauses.instruction_verbs")

GROUP_ROLES = read_words("words.clauses.group_roles")
ANONYMOUS_ROLES = read_words("words.clauses.anonymous_roles")


def singular_role(word: str) -> str:
    return PLURAL_ROLES.get(word) or (word if word.endswith("ss") else word.removesuffix("s"))

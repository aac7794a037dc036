"""The few forms in which chores and figures are recognized without the reader. Texts are in lower case.

Don't add to these for a sentence that is missed: add examples to the reader's corpus.
"""

from engine.text.english.cues import OPENING, any_of
from engine.text.english.tasks import PAST_FORM
from memql.text.lazy_pattern import compile_lazily

_LIST = r"(?:my|the|y?our) (?:[\w-]+ ){0,2}?(?:list|to[- ]?dos?|tasks|reminders)\b"
_ADVERBS = r"(?:(?:also|still|really|just|finally|already) ){0,2}"
_WRITER = r"(?:i|we)(?:'?ve| have)? "

REQUESTS = (
    compile_lazily(r"\bremind me (?!what|how|why|who|where)(?:[\w:.' ]{1,40}? )??to (?P<chores>.+)"),
    compile_lazily(rf"\b(?:add|put) (?P<chores>.{{1,80}}?) (?:to|on) {_LIST}"),
    compile_lazily(r"\A\W*to[- ]?dos?(?: list)? ?: *(?P<chores>.+)"),
)
TRACKING_REQUEST = compile_lazily(
    r"\b(?:remind|alert|notify|ping|nudge) (?:me|us)\b|\blet me forget\b|\bnote to self\b"
    r"|\b(?:set|add|create|new|schedule|track)(?: up| me)? (?:(?:an?|my|the|another) )?(?:\w+ )?"
    r"(?:reminder|alarm|task|to[- ]?do|goal|budget)s?\b"
    rf"|\b(?:to|on|in|into) (?:(?!the list){_LIST}|my (?:calendar|diary|agenda))|\A\W*(?:my )?to[- ]?dos?\b"
)
"""The wordings that give a task or a goal even during work, if the reader finds one in them."""
DUTY = compile_lazily(rf"(?:\b{_WRITER}|{OPENING}){_ADVERBS}(?:need to|have to|got to|gotta|must) (?P<chores>.+)")
APPOINTMENT = compile_lazily(
    rf"{OPENING}(?:(?:i|we) have )?(?:(?:an?|the|my|our) )?(?P<name>[\w' -]{{1,40}}?)(?: is)? "
    r"(?:on|at|next|tomorrow)\b"
)
REMOVAL = compile_lazily(
    rf"\b(?:removed?|deleted?|taken?|took) (.{{1,80}}?) (?:from|off) {_LIST}|\bno longer need to (.+)"
    r"|\b(?:cancel|delete|remove) (?:my|the) reminder (?:to|for|about) (.+)|\A(.{1,40}?) (?:is|was) cancell?ed\Z"
)
MOVE = compile_lazily(
    r"\A(.{1,40}?) (?:is|was|got|has been) (?:moved|postponed) to\b|\b(?:moved?|postponed?) (.+) to\b"
    r"|\b(?:moved|postponed) (it|that)\Z"
)
DEED = compile_lazily(rf"\A(?:{_WRITER})?{_ADVERBS}{PAST_FORM} \w|\A(?:[\w'-]+ ){{1,4}}{PAST_FORM}\Z")
PAYMENT = compile_lazily(rf"(?:\b{_WRITER}|{OPENING}){_ADVERBS}(?:spent|paid)\b")
NO_EXPENSE = any_of(r"refund\w*, back, lent, owe\w*, earn\w*, salary, sold, quoted, so far, usually, s?he, they, paid")
UNREAL = any_of(
    r"not, no, never, \w+n't, (?:do|did|have|has|is|ca|wo)nt, if, once, might, maybe, would, could, should, will, "
    "almost, nearly, tried"
)
QUESTION = compile_lazily(r"\W*(?:what|how|why|where|who|which|is|are|can|should|do|does|did (?:i|you))\b")

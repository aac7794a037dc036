"""The forms of a standing instruction."""

import re

from engine.text.english import read_pattern
from memql.text.lazy_pattern import compile_lazily

OPENING = compile_lazily(
    rf"(?:{read_pattern('scope.fillers', 'scope.openers').pattern}\W+){{0,5}}"
    r"(?:i(?: want| need| would like|'d like) you to |you (?:must|should) )?"
    r"(?:(?P<lasting>from now on|going forward|in (?:the )?future)\W+(?:please\W+)?)?"
    r"(?:(?P<always>always|remember to always|make sure to always) "
    r"|(?P<never>never|do ?n't ever) |(?P<not>do ?n[o']t )"
    r"|(?P<style>(?=keep (?:your |the )?(?:answers|replies|responses) )))?",
)
CALL_ME = compile_lazily(
    r"(?:(?:please|just|you can) )*call me (?P<name>[A-Z][\w-]+)\W*(?:from now on\W*)?\Z", re.IGNORECASE
)
REPLACED = compile_lazily(
    r"(?P<verb>\w+(?: (?:in|with))?) (?:(?!\b(?:in|for|when|on|if)\b).)+?"
    r",? (?:not|instead of|rather than) (?:in |with )?(?P<old>.+)"
)
"""An instruction without a circumstance that names the one that it replaces."""
PROHIBITION = compile_lazily(
    r"\b(?:no|not|never|\w+n't|dont|stop|quit|avoid|skip|drop|omit|without|leave (?:\w+ )?out)\b"
)
"""What turns a sentence against the thing that it names."""
FRAME_WORDS = "always never not no now from going forward whenever please stop instead anymore actually use every time"
"""Two instructions share these whatever they are about."""

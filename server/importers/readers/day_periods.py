"""The words that phones write beside an hour, such as "PM", "abends" and "da manhã", and the hours that they mean."""

import re

_WORDS_BY_FIRST_HOUR = {
    0: r"a\.? ?m\.?|vorm\.|vormittags|morgens|d[ae] (?:la )?(?:manhã|mañana|madrugada)|du matin|in the morning|ÖÖ"
    r"|π\.μ\.|SA|PG|fm|ص|صباحًا|上午|凌晨|清晨|早上|午前|오전|새벽|सुबह",
    11: r"mittags|(?:do )?meio-dia|del mediodía|noon|中午",
    12: r"p\.? ?m\.?|nachm\.|nachmittags|abends|d[ae] (?:la )?tarde|du soir|de l[’']après-midi|ÖS|μ\.μ\.|CH|PTG"
    r"|in the (?:afternoon|evening)|م|مساءً|下午|傍晚|晚上|午後|오후|저녁|दोपहर|शाम",
    18: r"nachts|Mitternacht|da noite|meia-noite|de la noche|at night|midnight|午夜|밤|रात",
}
"""Each word stands for some of the twelve hours that begin with this one."""

DAY_PERIOD = "|".join(_WORDS_BY_FIRST_HOUR.values())
"""The pattern of all such words, for matching without regard to case."""


def to_hour_of_day(hour: int, period: str) -> int:
    """Return the hour from 0 to 23. `period` matches `DAY_PERIOD`: 11 at night is 23, and 2 at night is 2."""
    first = next(first for first, words in _WORDS_BY_FIRST_HOUR.items() if re.fullmatch(words, period, re.IGNORECASE))
    return hour if hour > 12 else (first + (hour - first) % 12) % 24

"""How English writes the numbers in a request for records."""

import re

NUMBER_SIGN = re.compile(r"(?:#|\b(?:no|nr|number|id)\.?)\Z", re.IGNORECASE)
"""At the end of the text before a key."""
QUANTITY = re.compile(r"[$€£] ?\d[\d,.]*|\b\d[\d,.]* ?[%$€£]")
YEAR = re.compile(r"\b(?:from|in|of) (?:the )?(?P<number>(?:1[5-9]|20)[0-9]{2})(?P<decade>s)?\b", re.IGNORECASE)
BOUND = re.compile(
    r"(?:(?P<upper>\b(?:under|below|less than|fewer than|cheaper than|up to|at most|max|before|not? more than)|<)"
    r"|\b(?:over|above|more than|at least|after|since)|>)"
    r" ?[$€£]?(?P<number>[0-9]{1,9}(?:,[0-9]{3}){0,3}(?:\.[0-9]{1,4})?)\b(?: ?(?:dollars|bucks|euros?|pounds|quid)\b)?",
    re.IGNORECASE,
)

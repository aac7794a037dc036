"""The weights of search and of contexts, with their reasons.

They were fitted on the development sets of LoCoMo, BEAM and the histories (`bench/contexts.py`), and on half of the
changes (`bench/changes.py`), and rounded. One set serves all kinds of conversation.
"""

SEARCH_WEIGHTS = {
    # Signals of a question, for their z-scores among the candidates.
    "words": 0.7,
    "meaning": 1.0,
    "meaning around": 0.5,  # An answer often has its subject only in the messages around it.
    "stream": 0.5,  # The best match of words in the same conversation.
    "stream of a list": 0.25,  # Several things were said in different conversations.
    "names": 0.4,  # A text that names something tells more.
    # A neighbour's share in the score of a message.
    "neighbour": 0.5,
    "question before": 1.0,  # Then the message is likely to answer it.
    # Boosts: what a full match adds, in standard deviations.
    "speaker": 1.0,
    "speaker of a list": 3.0,  # All books that somebody has read were told by them.
    "when": 1.0,  # The question asks for a time, and the text names one.
    "said then": 2.0,
    "about then": 2.0,
    "question": -2.0,  # An item that only asks answers nothing.
    "length": -2.0,  # Of the logarithm of its passages: among many, a long reply has a good one by chance.
}
"""The score of a message."""

SENTENCE_WEIGHTS = {
    "meaning": 7.0,  # Its cosine with the request.
    "words": 2.0,  # Its share of the request's words. Small, since its message has them too.
    "message": 0.6,  # The z-score of its message in the search.
    "message between people": 1.6,  # There the speaker and the neighbours say more than the sentence does.
    "time": 1.0,  # What the search adds for a time in the request, once more: it should select.
    "caller's weights": 1.0,  # Likewise for `near`, importance, recency and use.
    "topic": 0.8,
    "reply": -1.7,  # An assistant repeats the request's words, and knows nothing of the user.
    "wanted reply": 1.0,  # "What did you recommend?"
    "about the speaker": 1.5,  # Also what was stored with `remember`.
    "question": -0.8,
    "remark": -0.7,  # "That sounds like a good place to start."
    "preference": 2.6,  # For advice. It seldom resembles the request.
    "account": 0.3,  # Of something that happened, for a request that is not for advice.
    "number": 1.1,  # For "how many".
    "length": -0.6,  # Of the logarithm of its length beyond a usual one, since it takes more of the budget.
    "log or code": -2.0,
}
"""The score of a sentence for a context: one more makes it about e times as likely to be needed."""

LATER_WEIGHTS = {
    "bias": -7.3,  # A needless line costs less than a missed change.
    "similarity": 10.0,  # The cosine of the two sentences.
    "request": 3.0,  # The cosine of the later one with the request.
    "rare word": 1.2,
    "name": 2.0,
    "denial": 2.5,  # It negates a word of the earlier one.
    "pronoun": 2.5,  # It begins with "she", and the earlier one tells of a sister.
    "topic": 3.8,  # A change often shares no word with what it ends.
    "change": 2.7,  # "quit", "no longer"
    "news": 1.5,  # "now", "new"
    "no cue": -1.2,  # It has neither, and no number.
    "numbers": 1.5,  # Both have one, which may be a new amount or date.
    "question": -3.0,
    "other speaker": -3.5,  # Their "I" is somebody else, but they may overturn a common decision.
    "length": -3.4,  # Of the logarithm of its words: long sentences share words and topics by chance.
    "earlier length": -4.5,
    "remark": -2.5,
    "earlier remark": -4.0,
    "crowd": -1.4,  # Where many later sentences qualify, the subject is just a frequent one, and one has to stand out.
}
"""The score of a later sentence for an earlier one. From 0 on, the earlier one is never shown without it."""
MIN_LATER_SCORE = -3.0
"""From here up to 0, a later sentence competes for the budget."""

SELECTION_WEIGHTS = {
    "range": 9.5,  # What scores so much less than the best sentence is left out, even if there is room.
    "leftover": 2.0,  # Likewise after one that didn't fit: being short is no reason to get the last bytes.
    "later": 1.2,  # A later sentence that competes has the score of the earlier one less this,
    "doubt": 1.0,  # and this times its own, which is negative.
    "same message": 0.3,  # Times the root of the sentences that the text has of the same message.
    "near copy": 6.0,  # For a request about several things: times its cosine with a line, beyond that of related ones.
    "same conversation": 0.3,  # Also for those: other instances were told on other days.
}
"""How a context spends its budget, on the scale of `SENTENCE_WEIGHTS`."""

"""The weights of search and of contexts, with their reasons.

`SENTENCE_WEIGHTS` and `LATER_WEIGHTS` are written by this command, with the development sets that `bench/contexts.py`
reads, and with IMPLIED: pairs of changes from STALE and LoCoMo-Plus in the form of the histories.

    ./run train weights HISTORIES:4 LOCOMO:2 BEAM:1.5 IMPLIED:0.5 --changes HISTORIES --write

The weights for orders were fitted afterwards with the others fixed, on those sets without BEAM and with the input of
`bench/years.py`, and were then adjusted by the benchmarks. Those for needs, rules, named times and later reports were
only chosen on that input. The command reads it too, and refits all weights.

`ORIGIN_WEIGHTS`, `HOP_WEIGHTS` and `HOP_SENTENCE_WEIGHTS` are written by the next one. LINKED has 192 questions of
2WikiMultiHopQA, HotpotQA and MuSiQue, HANDBOOK 110 model-labelled ones about the Rust Forge, and SINGLE 405 of
doc2dial, XQuAD and the evaluation of chunking.

    ./run train hops LINKED:2 HANDBOOK SINGLE --write

`SECTION_WEIGHTS`, `SPREAD_WEIGHTS`, `DOCUMENT_NEED_WEIGHTS` and `WORD_NEED_WEIGHTS` are written by the last one.
SUPPORT has 300 questions about five knowledge bases, LINKED those 192, and SINGLE half of those 405. MANUALS has 73
about fourteen of Amazon's guides without vectors, of which 30 are model-labelled. The sets also have messages that need
no document, mostly from strangers' chats. The second and the third table were fitted without MANUALS.

    ./run train documents SUPPORT LINKED SINGLE MANUALS --data DIRECTORY --write

The other tables were chosen by the benchmarks on the same data. One set serves all kinds of conversation.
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
    "identifier": 3.0,  # It alone has a code of the question, such as BK-65480.
    "question": -2.0,  # An item that only asks answers nothing.
    "length": -2.0,  # Of the logarithm of its passages: among many, a long reply has a good one by chance.
    # The second hop, which reads the totals as log odds.
    "log odds": 0.5,  # Of one point.
    "first stage": 0.3,  # What a section keeps of its odds, beside its probability as an origin.
    "second hop": 2.0,  # The factor for its probability as a target.
}
"""The score of a message."""

SECTION_SEARCH_WEIGHTS = {
    "names": 0.0,
    "length": 0.0,  # A section is long because it is a table or a list, and those have many of the answers.
    "neighbour": 0.3,  # Among many pages, a run of fair matches would hide the one line that answers.
    "stream": 0.4,
    "stream of a list": 0.4,
    "whole section": 0.25,  # Its share of the words, in all of its passages and in the names of its folders.
}
"""What differs when a context searches the sections of documents."""

ORIGIN_WEIGHTS = {
    "bias": -0.3,
    "rank": -0.9,  # Of its logarithm.
    "named subject": 3.7,  # The question names what its document is about.
    "best of its document": 0.5,
    "behind in meaning": -4.4,
    "behind in words": -3.7,  # By its share of the question's words.
    "rest of the words": 2.8,  # Those that the best section lacks.
}
"""The log odds that one of the best sections is needed."""

HOP_WEIGHTS = {
    "bias": -6.9,  # Against taking no hop.
    "rest of the words": 10.2,  # Its share of the question's words that the origin lacks.
    "rest of the meaning": 3.6,  # Its product with the question's vector, less the origin's direction.
    "words": -3.0,
    "meaning": 3.0,
    "similarity": -2.4,  # With the origin.
    "search": 2.5,  # Its total in the first stage, as a share of the best.
    "named subject": 4.9,
    "name": 3.3,  # The strength of the chain over a name that both mention, and that the question lacks.
    "name, in a match": 3.1,  # Times the share of the question's words in the origin's sentence with that name.
    "subject": 4.9,  # Its document is about that name.
    "subject, in a match": 3.1,
    "subject of the origin": 3.9,  # It mentions what the origin's document is about.
    "heading": 4.0,  # Its heading has that name. This and the next four are chosen: the data have too few of them.
    "heading, in a match": 3.0,
    "link": 3.0,
    "link, in a match": 3.0,
    "link back": 1.0,  # It links to the origin, or another relation connects them.
}
"""The log odds that a target is the second hop from an origin."""

SENTENCE_WEIGHTS = {
    "bias": -2.3,  # Against needing nothing at all.
    "general request": -3.4,  # A calculation or a question of knowledge needs nothing.
    "meaning": 4.9,  # Its cosine with the request.
    "words": 1.5,  # Its share of the request's words.
    "words, for a lookup": 2.0,  # A question for one thing has a word of its answer.
    "behind in its message": -3.5,  # How much nearer to the request another sentence of its message is.
    "message": 0.4,  # The z-score of its message in the search.
    "message between people": 1.0,  # There the speaker and the neighbours say more than the sentence does.
    "time": 1.2,  # What the search adds for a time in the request, once more: it should select.
    "identifier": 0.5,  # Likewise for a code.
    "caller's weights": 1.0,  # Likewise for `near`, importance, recency and use.
    "subject": 0.6,  # It shares one with the request, perhaps without any common word.
    "subject, for advice": 1.3,
    "other subject": -1.3,  # Both clearly have one, and not the same.
    "reply": -2.1,  # An assistant repeats the request's words, and knows nothing of the user.
    "wanted reply": 2.3,  # "What did you recommend?"
    "written down": 1.5,  # By `remember`.
    "first person": 0.6,
    "own life, for an open request": 1.2,  # A circumstance, event, change or instruction may bear on anything.
    "question": -0.6,
    "not meant": -1.5,  # A paste or a story tells nothing of the user, unless it is asked for.
    "small talk": -1.8,
    "lasting, for advice": 0.8,  # Health, life, tastes, goals, decisions and changes seldom resemble the request.
    "health, for advice": 3.3,
    "taste, for advice": 3.7,
    "change": 0.5,
    "about the user": 3.0,  # For a request about the user as a whole.
    "task": 2.1,  # For a request about what is still to do.
    "number": 0.9,  # For "how many".
    "length": 0.5,  # Of the logarithm of its length beyond a usual one.
    "log or code": -1.7,
    # An order such as "Send Ida the corrected rule" needs the details of a passage, and not one answering sentence.
    "bias, for an order": -3.0,
    "message, for an order": 0.3,
    "words, for an order": -3.5,
    "behind in its message, for an order": 6.0,
    "meaning of its passage, for an order": 6.0,
    "words of its passage, for an order": 3.3,  # Their share in the request.
    "words of one need, for an order": 5.0,  # How much larger their share in one sentence of the request is.
    "rare words of its passage, for an order": 1.5,  # Their summed weights, which a long request has more of.
    "phrases of its passage, for an order": 1.6,  # Likewise for pairs of words, as in a name or an identifier.
    "words of its message, for an order": 3.3,
    "said then, for an order": 1.0,  # Once more: an order that names a day means what was said on it.
    "rule in its passage, for an order": 2.0,  # A standing rule has few of an order's words.
    "later reports, for an order": -2.0,  # Of the logarithm of the number of later passages that are nearly the same.
    "length of its passage, for an order": -2.2,  # Each of its sentences gets the odds of the passage.
}
"""The score of a sentence for a context: its log odds of being needed."""

SECTION_WEIGHTS = {
    "bias": -9.0,
    "meaning": 3.1,  # The cosine of its passage with the request.
    "words": 3.8,  # Its share of the request's words, with those of its headings.
    "meaning of its section": 1.3,  # That of the best passage.
    "words of its section": 2.0,
    "meaning before it": 3.1,  # An answer follows what introduces its subject, also in the next section.
    "words of its lead-in": 2.3,  # Of a question, a heading, or a line that ends in a colon.
    "section": 0.7,  # The z-score of its section in the search.
    "second hop": 1.0,  # What it gains as the answer in a target; see `HOP_SENTENCE_WEIGHTS`.
    "own words": 1.4,  # Without those of its headings.
    "phrases": 0.4,  # The share of the request's words that it has in the same pairs.
    "heading": 0.8,  # The share of its heading that the request has: a page on a special case has further words.
    "code": -1.2,
    "row": 0.3,
    "near copy": -4.0,  # A better section of another document says almost the same.
    "question": -1.7,
    "length": 0.6,
    "time": 1.2,
    "identifier": 0.0,  # The score of its section has it already.
    "caller's weights": 1.0,
}
"""The score of a sentence of a document, on the same scale. The weights are halfway between the fit and an earlier
one, which lacked MANUALS and the signals from "own words" to "row": alone, the later lost answers in long prose."""

SPREAD_WEIGHTS = {
    "bias": 0.02,
    "own share": 0.2,  # Of the logarithm of its share of all odds, by `SECTION_WEIGHTS`.
    "just before it": 0.2,  # Likewise, with what is left of the shares of the sentences before it.
    "before it": 0.13,
    "after it": 0.25,
    "question": -0.83,
    "hops": 2.82,  # The share of all second hops.
    "own share, with hops": 3.27,  # A chain of documents needs one sentence of each, and little around it.
}
"""The log odds that a sentence in or near a found section is needed. After the fit, 0.1 was moved from "just before
it" to "after it": in prose of other languages, reading on took the room of an answer before the best match."""

HOP_SENTENCE_WEIGHTS = {
    "rest of the words": 3.1,  # The root of its share of the request's words that the origin lacks.
    "name of the bridge": 1.3,
    "first sentence": 0.8,
    "words": 4.8,  # This and the rest are signals of `SECTION_WEIGHTS`.
    "meaning": 3.7,
    "length": -0.5,
}
"""The log odds of a sentence against the others of its target."""

LATER_WEIGHTS = {
    "bias": -5.8,  # Against there being no change at all.
    "similarity": 0.9,  # The cosine of the two sentences.
    "distance": -3.6,  # How far that is below the cosine of related ones: a change of something else.
    "rare word": 2.1,
    "name": 1.0,
    "pronoun": 3.0,  # It begins with "she", and the earlier one tells of a sister.
    "subject": 2.1,  # A change often shares no word with what it ends.
    "numbers": 1.1,  # Both have one, which may be a new amount or date.
    "change": 2.9,
    "length": -1.4,  # Of the logarithm of its words: long sentences share words and subjects by chance.
    "question": -2.0,
    "other speaker": -3.5,  # Their "I" is somebody else, but they may overturn a common decision.
    "earlier statement": 1.8,
    "earlier length": -2.7,  # Likewise.
}
"""The score of a later sentence for an earlier one: its log odds of changing that."""

SOURCE_SCORES = {
    "list": 4.0,  # Or a sum, if the request asks for it.
    "required": 3.0,  # What scores more goes before half of the pins, and before what has `always`.
    "noted task": 2.0,
    "profile": 2.0,
    "thread": 2.0,
    "goals": 1.5,
    "noted fact": 1.5,  # Of a language model.
    "records": 1.0,
    "calls": 1.0,
    "mention": 0.5,  # A sentence with the node that it names.
    "start of a session": 0.0,
    "vast thread": 0.0,  # The request's own matches tell which of its parts are needed.
}
"""The scores of what a request gets by its wording or by a name. They are on the scale of the packer, where a sentence
that is surely needed has 0. A list is worth many sentences."""

SELECTION_WEIGHTS = {
    "crowding": 6.0,  # What the offers of a source lose if it has taken the whole budget.
    "standing health": 0.6,  # The probability from which a sentence is in every context.
    "standing instruction": 0.55,
    "clear match": 0.0,  # Matches with this score go before tastes.
    "style": 0.2,  # Likewise for the style of an instruction. Few of all sentences have one, so it is low.
    "floor": -1.0,  # A sentence with a lower score is left out even if there is room, unless it is close.
    "share": 0.0005,  # So is any with less of all odds than this times its rank.
    "share, for an order": 5.0,  # The logarithm of how much lower that is: an order may have several needs.
    "clear order": 2.0,  # An order with a match of this score needs the memory, however it is worded.
    "several": 1.5,  # How much lower both limits are if several things are asked for, and between people.
    "documents": -1.0,  # The log odds from which a request gets documents: a missed answer costs more than a line.
    "turns": 0.4,  # The weight of the turns before a request, in a search of documents,
    "same topic": 0.7,  # and what it gains or loses as the request does or doesn't continue them.
    "range": 5.5,  # A part of a document is left out if its log odds are so much less than those of the best.
    "whole section": 1.25,  # What a section gains against its single sentences, since it can be understood,
    "room of a section": 6.0,  # and what it loses by its share of the budget. So a small one gets sentences.
    "whole page": 0.8,  # Of the logarithm of its share of all odds, like the sum of such weights in `SPREAD_WEIGHTS`.
    "length in a section": 0.5,  # Of the logarithm of a sentence's length beyond a usual one.
    "second hop": 0.5,  # The log odds of a certain hop, against those of all sentences of documents together.
    "doubtful hop": 1.5,  # The exponent of its probability: a hop costs a heading and the bridge too.
    "leftover": 2.0,  # Likewise after one that didn't fit: being short is no reason to get the last bytes.
    "likely change": 0.2,  # From this share on, an earlier sentence is never shown without the later one.
    "reversal": 0.1,  # Likewise for a pinned line, if the later sentence tells of a change in its matter.
    "possible change": 0.03,  # From this on, the likeliest later one competes, with that share of the earlier's odds
    "missed change": 6.0,  # times this, since a needless line costs less than a missed change.
    "length": 1.1,  # Of the logarithm of its length beyond a usual one, since it takes more of the budget.
    "passage": -2.0,  # What a passage or a whole message gains against its single sentences,
    "passage, for an order": 3.0,  # and what it gains besides if the request is an order.
    "whole message": 2.0,  # What it loses against its best passage.
    "thread": 1.0,  # A thread is left out if its best sentence scores so much less than the best of all.
    "same need": 4.0,  # Times the share of the budget that the matches for one sentence of the request have.
    "same message": 0.7,  # Times the root of the sentences that the text has of the same message.
    "same conversation": 0.3,  # For a request about several things: other instances were told on other days.
}
"""How a context spends its budget."""

NEED_WEIGHTS = {
    "bias": -3.4,
    "best match": 5.7,  # The cosine of a sentence, and half of its share of the request's words.
    "best score": 0.45,
    "personal request": 1.5,  # For advice, or for anything that was said before.
    "personal request, by its words": 1.1,
    "personal statement": 1.6,  # It tells of its writer, or of somebody in their life.
    "first person": 1.1,
    "material or fiction": -3.7,
    "small talk": -3.7,  # All of it is.
    "length": -0.65,  # Of the logarithm of its words: a long request brings what it needs.
}
"""The log odds that a request needs the memory. They are a logistic regression, of requests with evidence in their
histories against the first messages of strangers' chats. Neither the program that fitted it nor those messages are in
the repository, so `./run train` can't repeat it. `./run bench longmemeval` shows whether a change loses evidence."""

DOCUMENT_NEED_WEIGHTS = {
    "bias": -14.25,
    "meaning": 27.66,  # The cosine of the nearest section with the request alone.
    "words": 6.77,  # The best share of its words in a section, beyond that of chance.
    "length": 0.12,  # Of the logarithm of its words: a long request has a smaller share of them in any section.
    "few sections": 0.92,  # Of the logarithm of their shortfall: among few, a match is less likely to be chance.
    "after turns": -4.61,
    "short, after turns": 7.75,  # "And what does it cost?" resembles no section.
    "meaning of the turns": 19.25,  # Their cosine with the request.
    "words of their sections": 3.08,  # The share of its words in the sections that are nearest to the turns.
}
"""The log odds that a request needs the documents."""

WORD_NEED_WEIGHTS = {
    "bias": -10.88,
    "words": 8.05,  # The best share of its words in a section.
    "known words": 1.86,  # The share of those that any text has.
    "familiar words": 9.69,  # A handbook has the words of its subject often, and others here and there.
    "words of headings": 2.68,  # Their share in the headings of the best sections.
    "phrases": 9.5,  # The share of its pairs of words that these sections have.
    "length": 0.79,
    "sections": -1.74,  # Of the logarithm of their number: among many, some section has any words.
    "after turns": 0.24,
    "short, after turns": -0.88,
    "words of their sections": 2.35,
}
"""Likewise without vectors."""

FACT_WEIGHTS = {
    "words": 0.25,
    "subject": 0.2,
    "weekday": 0.25,
    "event": -0.05,
    "general request": -0.2,
    "floor": 0.2,
    "share": 0.35,
}
"""What is added to the cosine of a language model's note with a request. Its fact is shown from the `floor` on, if it
has that `share` of the best score. They were chosen on `bench/model_months/tuning-*`."""

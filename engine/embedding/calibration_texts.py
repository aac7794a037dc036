"""The texts on which the cosines of an embedding model are measured. They are model-written.

Each row has a statement, another one with nearly the same meaning, and a question that the first one answers in other
words. Different rows have nothing to do with each other. If a text changes, measure the constants of `calibration`
and `minilm_models` again.
"""

CALIBRATION_TEXTS = (
    ("I adopted a grey kitten from the shelter last month.", "We took in a rescue cat a few weeks ago.",
     "Which pet do I have?"),
    ("The invoice from the printer is still unpaid.", "We haven't settled the print shop's bill yet.",
     "What do we owe money for?"),
    ("My knee hurts whenever I climb stairs.", "Going up steps gives me pain in the knee.",
     "What health problems did I mention?"),
    ("The nightly backup failed because the disk was full.", "Last night's backup broke when storage ran out.",
     "Why is there no copy of the data?"),
    ("She teaches chemistry at a secondary school.", "She works as a science teacher for teenagers.",
     "What is her profession?"),
    ("Our flight to Nairobi leaves at dawn on Friday.", "We fly to Kenya early on Friday morning.",
     "When does the trip start?"),
    ("Tomatoes grow best along the south wall of the garden.", "The sunny wall is the best spot for tomato plants.",
     "Where should the vegetables be planted?"),
    ("Thanks, that novel kept me awake until three!", "I was up half the night reading that book, thank you!",
     "Did I enjoy the story?"),
    ("The landlord is raising the rent by eight percent.", "Our flat is about to get more expensive to rent.",
     "How are the housing costs changing?"),
    ("He has played the trumpet in a jazz band for years.", "He is a long-time trumpeter with a jazz group.",
     "What kind of music does he make?"),
    ("I can't eat shellfish, it makes my throat swell.", "I have a severe allergy to prawns and crab.",
     "Which food must I avoid?"),
    ("The car wouldn't start, so the battery was replaced.", "A dead car battery had to be swapped for a new one.",
     "What did the mechanic repair?"),
    ("Our team lost the final on penalties.", "We were beaten in a shoot-out in the cup final.",
     "How did the match end?"),
    ("Grandmother turns ninety in October.", "This autumn is my grandma's ninetieth birthday.",
     "Which family celebration is coming up?"),
    ("The council voted to close the old bridge to traffic.", "Councillors decided to ban vehicles from the bridge.",
     "What did the local government decide?"),
    ("Please keep your answers short and skip the jargon.", "Reply briefly and in plain language, please.",
     "How should responses be written?"),
    ("A storm tore several tiles off the roof.", "High winds damaged the roof and some tiles came down.",
     "What did the bad weather do to the house?"),
    ("I've been learning Portuguese with an app every morning.", "Each day I practise Portuguese on my phone.",
     "Which language am I studying?"),
    ("Passwords must be changed every ninety days.", "The policy requires a new password each quarter.",
     "What are the rules for logging in?"),
    ("Wow, your watercolour of the harbour is beautiful!", "I love the painting you did of the boats in port!",
     "What artwork was praised?"),
    ("The jury found the defendant not guilty.", "The accused was acquitted at the trial.",
     "What was the verdict in court?"),
    ("Knead the dough and let it rise overnight.", "After kneading, leave the bread to prove until morning.",
     "How is the loaf prepared?"),
    ("Through the telescope we saw the rings of Saturn.", "We observed Saturn and its rings last night.",
     "Which planet did we look at?"),
    ("My brother and I haven't spoken since our argument.", "I fell out with my brother and we no longer talk.",
     "How do I get on with my siblings?"),
)  # fmt: skip

SMALL_TALK = (
    "Hey Sam, good to hear from you! {} How have you been?",
    "That sounds great, Sam! It means a lot to me. {}",
    "Thanks, Robin! {} It's been quite a week, but I'm doing fine.",
    "Yeah, I know what you mean, Robin. {} What do you think about that?",
    "Oh wow, that's so cool! By the way: {} Talk to you soon!",
)
"""Frames for the statements. Some models find all messages of a chat similar, because of their tone."""

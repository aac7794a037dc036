"""Words that decide whether a clause is worth knowing next month."""

VAGUE_NOUNS = frozenset(
    "thing things stuff something anything everything nothing someone somebody anyone everyone everybody nobody one "
    "ones lot lots bit bunch ton tons kind sort way ways time times day days moment moments while part point side "
    "idea ideas thought thoughts feeling feelings sense chance question questions answer reason problem problems "
    "trouble issue issues error errors bug mistake doubt clue look glance try go shot break rest blast fun luck joy "
    "love hope peace happiness strength courage confidence energy passion inspiration motivation support help advice "
    "encouragement kindness word words difference impact progress effort efforts work best journey path life lives "
    "world heart soul mind spirit vibe vibes beauty power magic experience experiences memory memories challenge "
    "challenges change changes step steps dream dreams goal goals plan plans future past people others other person "
    "pic pics picture photo image example code snippet following above same more much many most less some all both "
    "few any none enough sure matter fact deal situation opportunity option options approach balance comfort focus "
    "connection conversation chat talk message story news update feedback attention care purpose meaning growth "
    "success result results perspective insight insights tip tips suggestion suggestions detail details amount week "
    "weekend morning night evening afternoon month year today tonight process output user users place back home bed "
    "sleep nap shower bathroom ups downs positivity determination wrong right lol haha view atmosphere scenery "
    "freedom calm faith eye eyes smile face head hand hands breath reminder sign event events project projects food "
    "spot spots tour series copy lead leads setback ambition ambitions skill skills talent talents response color "
    "colors colour colours texture finger fingers activity activities routine piece pieces good bad dude item items "
    "area aspect task tasks feature features method function case cases level term mood pressure stress".split()
)
"""Nouns that say nothing alone. With another noun or a name in its phrase, some of them do: "a gym plan"."""
ALWAYS_VAGUE_NOUNS = frozenset(
    "thing things stuff something anything everything nothing one ones way ways time times moment idea thought "
    "thoughts feeling feelings sense question questions doubt clue look blast fun luck pic pics picture photo image "
    "example snippet following error errors trouble issue issues problem problems chance day".split()
)
QUANTITIES = frozenset("lot lots bit bunch ton tons couple kind sort type pair number variety plenty some few".split())
"""Nouns after which "of" leads to what is meant."""

TALK_VERBS = frozenset(
    "admire admit agree aim allow amaze apologize appear appreciate ask assume attach believe bet bother care cherish "
    "come_across continue count deserve doubt expect explain feel figure figure_out forget get_it guess happen hear "
    "help hope imagine inspire keep_up know let look look_forward mean mention mind motivate need notice owe promise "
    "realise realize recall reckon reflect relate remain remember remind respect root say see seem sound suggest "
    "suppose swear talk tell tend thank think treasure trust try understand value wait wish wonder worry stick "
    "overwhelm confuse excite crash pick gonna gotta check check_out answer reply respond encounter struggle face "
    "deal wake wake_up sleep chill relax sit stand laugh cry smile rest forgive recommend show give bring put keep "
    "stay come end end_up turn turn_out catch".split()
)
"""Verbs of saying, thinking and feeling, and those that mostly make idioms. They tell of the moment."""
PURSUITS = frozenset([("look", "into"), ("think", "of"), ("think", "about"), ("try", "out")])
"""Those of them that tell of an interest in the progressive: "I'm looking into nursing"."""
TASTE_VERBS = frozenset("like love enjoy adore hate dislike prefer despise detest".split())
LIGHT_VERBS = frozenset("be have get do make take go find use work run want start".split())
"""Verbs whose object says what happened."""
SOLITARY_VERBS = frozenset(
    "smoke vape meditate swim jog run cycle hike paint knit sew surf ski volunteer retire graduate resign relocate "
    "marry divorce die elope freelance commute".split()
)
"""Verbs that tell something without an object."""
HABIT_WORDS = frozenset(
    "every each daily weekly monthly usually always often regularly twice weekends mornings evenings nights mondays "
    "tuesdays wednesdays thursdays fridays saturdays sundays per normally typically".split()
)
FILLERS = frozenset(
    "actually again all already also anyway anyways basically besides btw but certainly definitely even ever finally "
    "fortunately here honestly however just kinda literally luckily now oh ok okay personally plus pretty probably "
    "quite really recently lately right sadly seriously simply so still super then there though too totally truly "
    "unfortunately very well yeah yes absolutely currently much sure lol haha yet since".split()
)
"""Adverbs that a fact does without."""
UNCLEAR_WORDS = frozenset(
    "it its itself they them their theirs he him his she her you your yours yourself u ur ya y'all what which "
    "whatever how where why who those here there".split()
)
"""Words that refer to something outside the clause."""

LASTING_ADJECTIVES = frozenset(
    "allergic intolerant interested passionate afraid scared terrified fluent responsible addicted married engaged "
    "related involved enrolled certified qualified licensed based keen".split()
)
"""Adjectives that, with what follows them, stay true of a person."""
WORK_NOUNS = frozenset(
    "account api app application backend backup board branch budget build bucket cache client cluster contract "
    "dashboard database deadline demo deposit endpoint environment fee flight frontend gateway index interview deploy "
    "deployment report essay thesis proposal draft trip invoice launch lease library limit loan meeting migration "
    "milestone module mortgage pipeline platform policy port price project queue release rent repo repository retro "
    "review roadmap rollout salary schema server service site sprint standup system team timeout token version "
    "website wedding worker workshop exam appointment".split()
)
"""Things that people work with and speak of as "the …"."""
WORK_VERBS = frozenset(
    "own depend rely use run store cost call require support expire handle manage maintain lead report live belong "
    "listen connect replace serve host deploy ship launch migrate move change start end open close include need "
    "consume publish read write send talk sit postpone schedule reschedule cancel approve".split()
)
"""Verbs that tell how things and teams relate."""
INSTRUCTION_VERBS = frozenset(
    "address answer avoid cite convert describe display explain format give highlight list mention offer present "
    "provide recommend refer respond show speak specify state suggest summarize summarise talk tell translate".split()
)
"""What people tell an assistant to do, besides the steps of procedures."""

_PLURAL_ROLES = {
    "kids": "kid", "children": "child", "twins": "twin", "puppies": "puppy", "babies": "baby", "parents": "parent",
}  # fmt: skip
GROUP_ROLES = frozenset("family parents grandparents siblings team".split())
ANONYMOUS_ROLES = frozenset(
    "friend buddy pal mate colleague coworker co-worker teammate classmate cousin neighbour neighbor".split()
)
"""Roles that many people have for somebody, so that "my friend" is no particular one."""


def singular_role(word: str) -> str:
    return _PLURAL_ROLES.get(word) or (word if word.endswith("ss") else word.removesuffix("s"))

"""A tenant with changed labels, in which people have decided what is pinned, kept out, made up, finished or erased.

The sentences are model-written. They are plain cases, which any later way of reading messages has to get right.
"""

from memql.catalog.kinds import ANNOTATION_PROPERTY
from tests.harness.waiting import wait_until
from tests.releases import sample_chats
from tests.releases.sample_chats import mutate, say

USERS = ("eva", "finn", "gus", "hana", "ivo", "jo", "kim")
LABELS = {"withheldLabels": ["@money"], "ignoredLabels": ["amount"]}
ERASED_CHAT = ["I am allergic to quinces.", "I play the oboe."]
KEPT_OUT_CHAT = [{"role": "user", "content": "I have gout.", "consolidate": False}, ("assistant", "Gout is painful.")]
MANUAL = "# Kiln\n\n## Firing\n\nA firing takes {} hours.\n\n## Cooling\n\nThe door stays shut overnight."
_GRAPH = "MATCH (g:Glaze)-[r:FIRED_IN]->(k:Kiln) RETURN g.title AS glaze, r.cone AS cone, k.name AS kiln ORDER BY cone"


def add_before_reader(db):
    """Add a message without the reader. Since a task comes from it, its later annotation has no spans."""
    letter = "Dear Sir or Madam,\nI am writing to apply for the post of head gardener.\nYours faithfully,\nTom Reed"
    say(db.user("jo"), 1, f"I need to renew my passport. Please proofread this letter:\n\n{letter}")


def add_decisions(db):
    eva, finn, gus, hana, ivo, jo, kim = map(db.user, USERS)
    wait_until(lambda: list_annotation_formats(jo) == ["1"])
    say(jo, 2, "I need to call the plumber.")
    _add_pins(eva)
    say(finn, 1, "I owe 8k on a credit card.")
    say(finn, 2, "I spent £12 on lunch.")
    say(finn, 3, "I play the oboe.")
    _add_marked_conversations(gus)
    _add_series(hana)
    ivo.erase(ivo.add(ERASED_CHAT, conversation="erased").ids[0])
    say(ivo, 2, "I am allergic to sesame.")
    ivo.erase(_find(ivo.facts(), "sesame"))
    say(ivo, 3, "I live in Tartu.")
    ivo.forget(_find(ivo.facts(), "Tartu"), echoes=False)
    _add_own_data(db, kim)
    mutate(db, "configureTenant", **LABELS)
    wait_until(lambda: not finn.amounts())
    wait_until(lambda: db.graphql("{ consolidation { pendingStreams } }")["consolidation"]["pendingStreams"] == 0)


def _find(items, word):
    (item,) = (each for each in items if word in each.text)
    return item.id


def _add_pins(eva):
    texts = "I live in Porto.", "I am allergic to peanuts.", "Huge fan of old westerns.", "Really into birdwatching."
    for day, text in enumerate(texts, 1):
        say(eva, day, text)
    eva.remember("Eva needs step-free access.", pinned=True)
    eva.pin(_find(eva.facts(), "Porto"))
    eva.unpin(_find(eva.memories(), "peanuts"))
    eva.pin(_find(eva.statements(), "westerns"))
    eva.update(_find(eva.statements(), "birdwatching"), "Really into birdwatching at sea.")


def _add_marked_conversations(gus):
    say(gus, 1, "I live in Graz.")
    say(gus, 2, "I live in Silverwood.", conversation="quest")
    gus.conversation("quest").set_fiction()
    gus.conversation("incognito").set_consolidation(False)
    say(gus, 3, "I am interviewing at Globex.", conversation="incognito")
    gus.add(KEPT_OUT_CHAT, conversation="aside")


def _add_series(hana):
    say(hana, 1, "Remind me to water the plants every Thursday at 7pm.")
    say(hana, 4, "I watered the plants.")
    hana.finish_task(hana.tasks()[0].id)
    wait_until(hana.tasks)
    say(hana, 5, "Remind me to descale the kettle on the 5th of every month.")


def _add_own_data(db, kim):
    kim.put_document("kiln", MANUAL.format("nine"))
    mutate(db, "declareRelationKind", name="FIRED_IN", properties=[{"name": "cone", "type": "INTEGER"}])
    kim.execute("CREATE (:Glaze {title: 'Celadon'})-[:FIRED_IN {cone: 9}]->(:Kiln {name: 'Bertha'})")


def list_annotation_formats(user):
    return sorted(str(each.properties.get(ANNOTATION_PROPERTY))[0] for each in user.memories())


def read_state(user):
    """Return all that was derived for a user or stored by them, as JSON."""
    items = {"facts": user.facts(), "statements": user.statements(), "pinned": user.pinned()}
    return {
        **sample_chats.read_state(user),
        **{name: sorted([each.id, each.text] for each in listed) for name, listed in items.items()},
        "due": sorted([each.id, str(each.due_at), each.recurrence] for each in user.tasks(status=None)),
        "documents": [[each.key, each.version] for each in user.documents()],
        "graph": [[row["glaze"], row["cone"], row["kiln"]] for row in user.query(_GRAPH)],
    }

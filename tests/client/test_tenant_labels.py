"""The labels that a tenant ignores and pins, for new and existing data. The sentences are model-labelled."""

import re
import subprocess

import pytest

from memql.client import OperationError
from tests.harness.clients.operations import mutate, set_labels, settle
from tests.harness.repository import ROOT
from tests.harness.servers.default_server import open_with_defaults
from tests.harness.servers.opened_directory import forked_program

EFFECTS = ("withdrawn", "readAgain", "pinned", "unpinned", "withheld")
MESSAGES = (
    "I have diabetes. I live in Porto.",
    "I need to pick up my insulin by Friday.",
    "I need to call the plumber.",
    "I paid $30 for a lamp.",
)


def list_derived(user):
    return sorted(
        map(str, [*(fact.text for fact in user.facts()), *user.tasks(), *(it.value for it in user.amounts())])
    )


def preview(caller, arguments):
    """Return the IDs of the items, for the effects that have any."""
    fields = " ".join(f"{name} {{ items {{ id }} }}" for name in EFFECTS)
    result = caller.graphql(f"{{ labelPreview({arguments}, first: 20) {{ {fields} }} }}")["labelPreview"]
    return {name: {item["id"] for item in effect["items"]} for name, effect in result.items() if effect["items"]}


def list_ids(user, condition="true"):
    return {row["id"] for row in user.query(f"MATCH (n:Fact|Task|Insight) WHERE {condition} RETURN n.id AS id")}


@pytest.mark.slow
def test_ignoring_later_equals_ignoring_at_once_in_both_directions(memql_db, ann):
    ann.add(MESSAGES)
    everything, ids = list_derived(ann), list_ids(ann)
    effects = preview(memql_db, 'ignoredLabels: ["health", "amount"]')
    set_labels(memql_db, ignored=["health", "amount"])
    assert effects == {"withdrawn": ids - list_ids(ann)}
    (twin := memql_db.user("twin", name="Ann")).add(MESSAGES)
    assert list_derived(ann) == list_derived(twin) == [it for it in everything if "Porto" in it or "plumber" in it]
    assert len(preview(memql_db, "ignoredLabels: []")["readAgain"]) == 6
    set_labels(memql_db, ignored=[])
    assert list_derived(ann) == list_derived(twin) == everything


@pytest.mark.slow
def test_what_a_person_has_changed_stays_so(memql_db, ann):
    ann.add(["I have diabetes.", "I am allergic to peanuts.", MESSAGES[1]])
    facts = {word: next(it.id for it in ann.facts() if word in it.text) for word in ("diabetes", "peanuts")}
    ann.update(facts["diabetes"], "Ann has type 2 diabetes")
    ann.forget(facts["peanuts"], echoes=False)
    task = ann.finish_task(ann.tasks()[0].id)
    for labels in (["health"], []):
        set_labels(memql_db, ignored=labels)
        assert {facts["diabetes"], task.id} <= list_ids(ann)
        assert "peanuts" not in str(list_derived(ann))


@pytest.mark.slow
def test_pins_follow_the_labels_unless_a_person_has_chosen(memql_db, ann):
    ann.add([MESSAGES[0], "I work at Globex.", "I am allergic to peanuts.", "Coeliac here, diagnosed ten years ago."])
    mutate(ann, "correctItem", id=next(it.id for it in ann.facts() if "Globex" in it.text), set={"pinned": True})
    before, effects = list_ids(ann, "n.pinned"), preview(memql_db, 'pinnedLabels: ["@home"]')
    set_labels(memql_db, pinned=["@home"])
    after, text = list_ids(ann, "n.pinned"), ann.context("Convert 5 miles to km").text
    assert effects == {"pinned": after - before, "unpinned": before - after}
    assert [word for word in ("Porto", "Globex", "diabetes", "peanuts", "oeliac") if word in text] == [
        "Porto",
        "Globex",
    ]
    set_labels(memql_db, pinned=["health", "instruction"])
    assert list_ids(ann, "n.pinned") == before


def test_preview_is_for_administrators_and_changes_nothing(memql_db, ann):
    ann.add(["I have diabetes.", "I live in Porto."])
    ids = {each.id for each in ann.memories()[:1]} | list_ids(ann, "n.text CONTAINS 'diabetes'")
    assert preview(memql_db, 'withheldLabels: ["health"]') == {"withheld": ids}
    assert "diabetes" in ann.context("Hello").text
    with pytest.raises(OperationError, match=r"(?i)admin"):
        preview(ann, 'withheldLabels: ["health"]')


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ({"withheldLabels": ["helth"]}, "sentences have no label `helth`"),
        ({"ignoredLabels": ["forget"]}, "sentences can't be ignored by the label `forget`"),
        ({"pinnedLabels": ["amount"]}, "sentences can't be pinned by the label `amount`"),
    ],
)
def test_unknown_and_senseless_labels_are_refused(memql_db, fields, message):
    assert mutate(memql_db, "configureTenant", **fields)["problems"] == [{"code": "INVALID_VALUE", "message": message}]


@pytest.mark.slow
def test_commands_of_the_guide(tmp_path):
    def run(*arguments):
        command = [*forked_program(), "labels", *arguments, "--data", str(tmp_path)]
        return subprocess.run(command, capture_output=True, text=True, check=False)

    commands = re.findall(r"(?m)^    memql labels (.*)", (ROOT / "docs/guides/steering.md").read_text("utf-8"))
    with open_with_defaults(tmp_path) as db:
        db.user("ann").add("I have diabetes.")
        settle(db)
        results = [run(*command.split()) for command in commands]
        assert [each.returncode for each in results] == [0] * 4, results
        assert "I have diabetes." in results[1].stdout
        assert "did you mean `health`?" in run("set", "--withheld", "helth").stderr
        assert run("set", "--withheld", "").returncode
        assert "decision,instruction" in run("show").stdout

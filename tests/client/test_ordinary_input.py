"""Repeated turns, times of messages and corrections of facts. The sentences are model-labelled."""

from datetime import UTC, datetime

import pytest

from engine.database.write.decide.fact_corrections import read_correction

TIME = datetime(2024, 3, 2, 10, tzinfo=UTC)


def turn(town, answer="Noted."):
    return [("user", f"I live in {town}."), ("assistant", answer)]


@pytest.mark.parametrize("answer", ["Noted.", "Welcome back."])
@pytest.mark.slow
def test_first_turn_can_be_said_again(ann, answer):
    calls = turn("Porto"), turn("Porto"), turn("Braga"), turn("Porto", answer), turn("Porto", answer)
    assert [len(ann.add(messages).ids) for messages in calls] == [2, 0, 2, 2, 0]
    assert [fact.text for fact in ann.facts()] == ["Ann lives in Porto"]


def test_first_answer_can_be_generated_again(ann):
    assert [len(ann.add(turn("Porto", answer)).ids) for answer in ("Noted.", "Fine.", "Good.")] == [2, 1, 1]


def test_time_under_another_name_counts(ann):
    times = {"created_at": "2024-03-02T10:00:00Z", "createdAt": TIME, "create_time": TIME.timestamp()}
    times["timestamp"] = int(TIME.timestamp() * 1000)
    ann.add([{"role": "user", "content": "I ran a marathon yesterday.", name: time} for name, time in times.items()])
    assert [event.valid_from for event in ann.conversation().events()] == [TIME] * 4
    assert ann.memories()[0].properties["happened_from"].startswith("2024-03-01")


def test_unreadable_time_under_another_name_is_warned_of(ann, caplog):
    times = {"created_at": "2024-03-02T10:00:00", "timestamp": 12.5, "created": True, "create_time": 1e30}
    assert len(ann.add([{"role": "user", "content": "Hi", name: time} for name, time in times.items()]).ids) == 4
    assert [name for name in times if f"`{name}` of a message is ignored; pass `time`" not in caplog.text] == []


def test_fact_follows_its_corrected_text(ann):
    ann.add("I live in Porto.")
    ann.execute("REMEMBER (e:Entity {name: 'Braga'})")
    (fact,) = ann.facts()
    for town, entities in (("Braga", ["Braga"]), ("a village", []), ("Faro", ["Faro"])):
        assert ann.update(fact.id, f"Ann lives in {town}").properties["object"] == town
        assert [row["name"] for row in ann.query("MATCH (:Fact)-[:OBJECT]->(e) RETURN e.name AS name")] == entities
    assert ann.update(fact.id, "Ann doesn't live in Faro").properties["negated"] is True
    assert not ann.update(fact.id, "Ann lives in Faro").properties.get("negated")
    ann.add("I live in Porto now.")
    assert [fact.text for fact in ann.facts()] == ["Ann lives in Porto"]


@pytest.mark.parametrize(
    ("old_text", "old_object", "text", "object_", "is_negated"),
    [
        ("Ann lives in Porto", "Porto", "Ann now lives in Braga.", "Braga", False),
        ("Ann lives in Porto", "Porto", "I live in Rio de Janeiro now", "Rio de Janeiro", False),
        ("Ann lives in Porto", "Porto", "Ann lives in Braga, not in Porto", "Braga", False),
        ("Ann lives in Porto", "Porto", "Ann lives in Porto Alegre", "Porto Alegre", False),
        ("Ann lives in Porto", "Porto", "Ann lives in Porto with no car", "Porto", False),
        ("Ann lives in Porto", "Porto", "Porto is Ann's home", "Porto", False),
        ("Ann lives in Porto", "Porto", "Ann no longer lives in Porto", "Porto", True),
        ("Ann lives in Porto", "Porto", "Ann has moved abroad", "Ann has moved abroad", False),
        ("Ann is allergic to nuts", "nuts", "Ann is not allergic to sesame", "sesame", True),
        ("Ann likes tea", "tea", "Ann dislikes tea", "tea", True),
        ("Ann is 34 years old", "34", "Ann is 35 years old", "35", False),
        ("Ann's sister: Mia", "Mia", "Ann's sister: Mina", "Mina", False),
        ("Ann smokes", "", "Ann doesn't smoke", "", True),
    ],
)
def test_correction_is_read(old_text, old_object, text, object_, is_negated):
    assert read_correction({"text": old_text, "object": old_object}, text) == (object_, is_negated)

"""Ready retention rules, through the Python client and a real server."""

import pytest

from memql.client import InvalidInputError


def test_previewed_rule_is_added_and_forgets_what_it_showed(memql_db, ann):
    ann.remember("Prefers aisle seats")
    ann.execute("REMEMBER (:Memory {text: 'It rained'}) VALID datetime('2020-01-01T00:00:00Z')")
    assert {each.name: each.defaults for each in memql_db.retention_templates()}["old"] == {"days": 365}
    assert memql_db.preview_retention("old", days=30).count == 0
    preview = memql_db.preview_retention("old", days=30, all_owners=True)
    assert (preview.count, [item.text for item in preview.items]) == (1, ["It rained"])
    assert memql_db.add_retention_rule("old", preview).properties["query"] == preview.query
    memql_db.graphql("mutation { applyRetentionRules(input: {}) { __typename } }")
    assert [memory.text for memory in ann.memories()] == ["Prefers aisle seats"]
    with pytest.raises(InvalidInputError, match="no ready rule"):
        memql_db.preview_retention("olde")
    with pytest.raises(ValueError, match="finite"):
        memql_db.preview_retention("inactive", threshold=float("nan"))


def test_rule_can_have_a_period_of_grace(memql_db):
    rule = memql_db.add_retention_rule("chats", memql_db.preview_retention("chats"), erase_after_days=7)
    assert rule.properties["erase_after_days"] == 7

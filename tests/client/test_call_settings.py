"""Administrators say whether calls of tools are read, and how long they stay. The sentences are model-written."""

import pytest

from memql.client import CallSettings, ForbiddenError, InvalidInputError
from tests.harness.partitions import open_tenant
from tests.releases.sample_calls import create_turn

pytestmark = pytest.mark.slow


def add_call(user, tool, **fields):
    turn = create_turn("Please refund my kettle.", tool, {"order": "A-17"}, {"amount": 784})
    user.add([message | fields for message in turn], conversation=tool)


def list_tools(user):
    return sorted(row["tool"] for row in user.query("MATCH (c:AgentCall) RETURN c.tool AS tool"))


@pytest.mark.parametrize("partitions", [None, 2])
def test_settings_decide_which_new_calls_are_read(memql_server, partitions):
    with open_tenant(memql_server, partitions) as db:
        ann = db.user("ann")
        assert db.call_settings() == CallSettings(read=True, unread_tools=())
        add_call(ann, "first")
        assert list_tools(ann) == ["first"]

        db.set_call_settings(unread_tools=["secret", "mail", "secret"])
        add_call(ann, "secret")
        add_call(ann, "second")
        assert list_tools(ann) == ["first", "second"]

        db.set_call_settings(read=False)
        add_call(ann, "third")
        assert list_tools(ann) == ["first", "second"]
        assert db.call_settings() == CallSettings(read=False, unread_tools=("mail", "secret"))


def test_users_read_the_settings_and_only_administrators_change_them(memql_db):
    ann = memql_db.user("ann")
    assert ann.graphql("{ catalog { settings { readCalls } } }") == {"catalog": {"settings": {"readCalls": True}}}
    with pytest.raises(ForbiddenError):
        ann.graphql("mutation { configureTenant(input: {readCalls: false}) { __typename } }")

    memql_db.set_call_settings(read=False, unread_tools=["mail"])
    log = memql_db.graphql("{ audit(first: 1) { nodes { changes { name reason } } } }")
    assert "calls of tools are not read, unread tools [mail]" in str(log)


@pytest.mark.parametrize("names", [[""], ["a "], ["a\nb"], ["a" * 201], [f"t{number}" for number in range(501)]])
def test_what_cannot_be_a_list_of_tools_is_refused(memql_db, names):
    with pytest.raises(InvalidInputError, match="unreadTools"):
        memql_db.set_call_settings(unread_tools=names)
    assert memql_db.call_settings().unread_tools == ()


def test_ready_rule_selects_old_calls_and_leaves_what_was_said(memql_db):
    ann = memql_db.user("ann")
    add_call(ann, "old", time="2020-01-02T09:00:00Z")
    add_call(ann, "new")
    assert list_tools(ann) == ["new", "old"]

    preview = memql_db.preview_retention("calls", all_owners=True)
    assert sorted((event.role, event.text) for event in preview.items) == [
        ("assistant", ""),
        ("tool", '{"amount": 784}'),
    ]
    assert {event.valid_from.year for event in preview.items} == {2020}

    memql_db.execute(preview.query.replace("RETURN m", "FORGET m"))
    assert list_tools(ann) == ["new"]
    assert [event.role for event in ann.conversation("old").events()] == ["user", "assistant"]

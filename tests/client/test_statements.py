"""Statements, pinned lines and their scope, through the client on the defaults. The sentences are model-written."""

from itertools import count

import pytest

from tests.harness.servers.default_server import memql_db, memql_server, open_with_defaults

__all__ = ["memql_db", "memql_server"]
pytestmark = pytest.mark.slow

UNRELATED = "Convert 5 miles to km"
COELIAC, PLAN = "coeliac here, sadly.", "Always remember that I am on the Enterprise plan."
NUMBERS = count()


@pytest.fixture
def ann(memql_db):
    return memql_db.user("ann", name="Ann")


def say(user, *messages, **metadata):
    """Add each message in a conversation of its own."""
    for message in messages:
        user.add(message, conversation=f"c{next(NUMBERS)}", metadata=metadata or None)
        user.memories(limit=1)


def list_texts(items):
    return [each.text for each in items]


def test_only_what_no_fact_tells_is_a_statement(ann):
    say(ann, "I love jazz.", "I live in Porto and I've got two rescue greyhounds, what should I do this weekend?")
    say(ann, "I moved to Lisbon.")
    assert list_texts(ann.statements()) == ["I've got two rescue greyhounds"]
    assert [ann.profile().text.count(word) for word in ("jazz", "greyhounds", "Porto")] == [1, 1, 0]


@pytest.mark.parametrize(
    "sentence",
    [
        "My daughter is allergic to sesame.",
        "I'm vegetarian, and Isla is allergic to sesame.",
        "I am allergic to nuts and my son is allergic to sesame.",
    ],
)
def test_allergy_in_the_household_is_pinned_until_its_fact_is_forgotten(ann, sentence):
    say(ann, sentence)
    assert "sesame" in ann.context(UNRELATED).text
    ann.forget(next(each.id for each in ann.facts() if "sesame" in each.text), echoes=False)
    assert "sesame" not in ann.context(UNRELATED).text


def test_remark_beside_a_fact_makes_no_statement(ann):
    say(ann, "I work at Harbourside Clinic now, and nobody has asked me to do a weekend yet.")
    assert ann.profile().text.count("Harbourside") == 1


def test_user_without_facts_has_a_profile(ann):
    say(ann, COELIAC)
    assert (ann.facts(), COELIAC in ann.profile().text) == ([], True)


def test_budget_says_what_it_is_for(ann):
    question = {"role": "assistant", "content": "What is your budget?"}
    say(ann, ["I'm thinking of getting a pet.", question, "My budget is $150 a month."])
    (line,) = (each for each in ann.profile().text.splitlines() if "$150" in each)
    assert "pet" in line


def test_repeat_keeps_the_statement_and_its_pin(ann):
    say(ann, COELIAC)
    (statement,) = ann.statements()
    ann.unpin(statement.id)
    say(ann, COELIAC)
    assert [each.id for each in ann.statements()] == [statement.id]
    assert not ann.context(UNRELATED)


def test_pinned_line_brings_no_neighbours_and_is_forgotten_alone(ann):
    say(ann, f"{COELIAC} The bus was late.")
    assert [word in ann.context(UNRELATED).text for word in ("coeliac", "bus")] == [True, False]
    ann.forget(ann.statements()[0].id)
    assert (list_texts(ann.memories()), ann.statements()) == (["The bus was late."], [])


def test_corrected_statement_takes_the_place_of_its_sentence(ann):
    say(ann, PLAN)
    ann.update(ann.statements()[0].id, "I am on the Team plan.")
    for text in (ann.context(UNRELATED).text, ann.profile().text):
        assert ("Team" in text, "Enterprise" in text) == (True, False)


def test_statement_follows_the_correction_of_its_memory(ann):
    say(ann, COELIAC)
    ann.update(ann.memories()[0].id, "I am allergic to sesame.")
    assert [word in ann.context(UNRELATED).text for word in ("sesame", "coeliac")] == [True, False]


def test_pinned_fact_about_somebody_else_comes_alone(ann):
    say(ann, "I live in Porto. My brother Tom lives in Graz.", "I moved to Lisbon.")
    ann.pin(next(each.id for each in ann.facts() if "Graz" in each.text))
    assert [word in ann.context(UNRELATED).text for word in ("Graz", "Porto")] == [True, False]


def test_marital_status_has_one_value(ann):
    say(ann, "I am married to Jon.", "I'm single now.")
    assert (list_texts(ann.facts()), ann.statements()) == (["Ann is single"], [])


@pytest.mark.parametrize(
    ("earlier", "later", "word", "holds"),
    [
        ("Always give prices in euros.", "From now on give prices in dollars.", "euros", False),
        ("Always write code examples in Python.", "From now on, write code examples in Rust.", "Python", False),
        ("Always end your answers with a joke.", "Stop ending your answers with a joke.", "Always", False),
        ("Never suggest meat.", "Never suggest fish.", "meat", True),
        ("Always use pnpm in this repo.", "Always use TypeScript in this repo.", "pnpm", True),
    ],
)
def test_later_instruction_replaces_one_on_the_same_matter(ann, earlier, later, word, holds):
    say(ann, earlier, later)
    assert (word in ann.context(UNRELATED).text) == (word in str([ann.facts(), ann.statements()])) == holds


def test_replaced_rule_returns_when_the_later_sentence_is_forgotten(ann):
    say(ann, "Always answer in French.", "Always answer in German. The bus was late.")
    assert "French" not in str(ann.facts())
    ann.forget(ann.memories()[-1].id, sentence="German")
    assert "French" in ann.context(UNRELATED).text


@pytest.mark.parametrize("key", ["project", "agent", "agent_id"])
def test_rule_holds_in_its_scope_beside_the_general_ones(ann, key):
    say(ann, PLAN, "Always answer in French.")
    say(ann, "Always use pnpm in this repo.", "We decided to use Redis for the queue.", **{key: "shop"})
    say(ann, "Never use pnpm in this repo.", "Always answer in German.", **{key: "blog"})
    words = "Enterprise", "French", "always use pnpm in this repo", "Redis", "never use", "German", "outdated"
    shop, blog = (ann.context("", where={f"metadata.{key}": name}).text for name in ("shop", "blog"))
    assert [word for word in words if word in shop] == [*words[:4]]
    assert [word for word in words if word in blog] == ["Enterprise", "never use", "German"]


def test_rules_of_other_projects_take_no_place_in_the_profile(ann):
    for number in range(32):
        say(ann, f"Always use port {8000 + number} in this repo.", project=f"p{number}")
    assert "port 8000" in ann.context(UNRELATED, where={"metadata.project": "p0"}).text


def test_rest_of_the_filter_applies_to_quotations(ann):
    say(ann, COELIAC, visibility="private")
    assert not ann.context(UNRELATED, where={"metadata.project": "shop", "metadata.visibility": "shared"})


def test_session_starts_where_the_last_one_ended(ann):
    for request, reply in [
        ("Rename the helper in the billing module", "I renamed the billing helper, and updated its seven callers."),
        ("Add retries to the upload worker", "The worker now retries three times. The timeout test still fails."),
    ]:
        say(ann, [request, {"role": "assistant", "content": reply}], project="shop")
    text = ann.context("", where={"metadata.project": "shop"}).text
    assert [word in text for word in ("Add retries", "still fails", "billing")] == [True, True, False]
    assert not ann.context("", where={"metadata.project": "blog"})
    say(
        ann,
        ["ok", {"role": "assistant", "content": "I raised the limit of the timeout test, and the whole suite passes."}],
        project="shop",
    )
    assert "suite passes" in ann.context("").text


def test_context_says_that_it_has_left_out_pinned_lines(ann):
    say(ann, COELIAC, PLAN)
    assert any("pinned lines left out: 1" in each for each in ann.context(UNRELATED, max_tokens=20).notices)


def test_messages_from_before_statements_count_and_get_theirs_with_the_next_one(tmp_path):
    with open_with_defaults(tmp_path, {"limits.tracking": "false"}) as db:
        say(ann := db.user("ann"), COELIAC)
        assert (ann.statements(), COELIAC in ann.context(UNRELATED).text) == ([], True)
    with open_with_defaults(tmp_path) as db:
        ann = db.user("ann")
        assert COELIAC in ann.context(UNRELATED).text
        say(ann, "What is the capital of Peru?")
        assert (list_texts(ann.statements()), ann.context(UNRELATED).text.count(COELIAC)) == ([COELIAC], 1)


@pytest.mark.xfail(reason="the classifier takes the name for a language, which the later instruction doesn't replace")
def test_instruction_with_an_unknown_name_is_replaced_by_its_opposite(ann):
    later = "from now on i want long detailed answers with the reasoning, like Zorvgmkoia gives"
    say(ann, "from now on i want very short answers, like Zorvnoduia gives", later)
    assert list_texts(ann.statements()) == [later]

"""Rules and teams in subscriptions, after a restart, and by way of a forwarding node."""

import pytest

from engine.model.principal import Principal
from server.auth.identity import ROLES, Role
from tests.harness.clients.typed_api import TypedApi, codes, pluck
from tests.harness.film_shop import FILM_TYPES, FILMS, TICKET_TYPES
from tests.harness.servers.server_process import connect_websocket

pytestmark = pytest.mark.slow

LIVE = """subscription ($query: String!) { memqlLive(query: $query) {
    ... on LiveSnapshot { rows { row } } ... on LiveDelta { added { row } removed } } }"""
REVIEWS = """subscription ($after: String) { reviewChanged(where: {stars: {gt: 2}}, after: $after) {
    ... on SubscriptionStarted { cursor }
    ... on ReviewChanged { action matches actor before { text } review { text _owner } } } }"""
FILM_REVIEWS = """subscription { filmChanged { ... on SubscriptionStarted { cursor }
    ... on FilmChanged { actor film { reviews { nodes { text } } } } } }"""


async def open_shop(caller):
    api = TypedApi(caller.http)
    await api.apply(FILM_TYPES + TICKET_TYPES)
    await api.run(FILMS)
    return api, api.acting_for("ann", is_end_user=True)


async def change_team(api, change):
    await api.ask(f"mutation {{ changeTeam(input: {{{change}}}) {{ __typename }} }}", "/graphql")


async def test_rules_and_members_hold_after_a_restart(open_server):
    async with open_server() as caller:
        api, ann = await open_shop(caller)
        await change_team(api, 'team: "support", add: ["hana", "bob"]')
        await change_team(api, 'team: "support", remove: ["bob"]')
        await ann.mutate('createTicket(input: {subject: "No sound"})')
        assert await ann.ask("{ bargains(below: 5) { id costing { cost } } }") == [{"id": 1, "costing": None}]
        order = await ann.ask("mutation { placeOrder(film: 1) { id } }")

    async with open_server() as caller:
        ann, bob, hana = (TypedApi(caller.http).acting_for(user, is_end_user=True) for user in ("ann", "bob", "hana"))
        assert codes(await ann.mutate(f'deleteOrder(id: "{order["id"]}")')) == ["ACCESS_DENIED"]
        counts = [(await user.ask("{ tickets { totalCount } }"))["totalCount"] for user in (ann, bob, hana)]
        assert counts == [1, 0, 1]


async def test_live_query_follows_the_membership(caller):
    api, ann = await open_shop(caller)
    await api.run("CREATE (:Note {id: 'first'})")
    async with caller.listening() as url, connect_websocket(url, {"principal": "hana"}) as socket:
        await socket.subscribe(LIVE, query="LIVE MATCH (n) WHERE n:Note OR n:Ticket RETURN n.id")
        assert await socket.data() == {"rows": []}
        await change_team(api, 'team: "support", add: ["hana"]')
        assert (await socket.data())["added"] == [{"row": ["first"]}]
        await ann.run("CREATE (:Ticket {id: 'second', subject: 'No sound', state: 'new'})")
        assert (await socket.data())["added"] == [{"row": ["second"]}]
        await change_team(api, 'team: "support", remove: ["hana"]')
        assert len((await socket.data())["removed"]) == 2


async def test_typed_subscription_ends_when_its_list_changes_with_a_membership(caller):
    api, _ = await open_shop(caller)
    selection = "... on SubscriptionStarted { cursor } ... on Error { problems { code } }"
    async with caller.listening() as url, connect_websocket(f"{url}/app", {"principal": "hana"}) as socket:
        await socket.subscribe(f"subscription {{ ticketChanged {{ {selection} }} }}")
        await socket.data()
        await change_team(api, 'team: "support", add: ["hana"]')
        assert codes(await socket.data()) == ["RIGHTS_CHANGED"]


async def test_subscribers_learn_of_changed_reviews_without_authors_and_old_texts(caller):
    _, ann = await open_shop(caller)
    steps = [
        ("MATCH (f:Film {id: 1}) CREATE (:Review {id: 'a', stars: 3, text: 'Dull'})-[:REVIEWS]->(f)", ["Dull"]),
        ("MATCH (r:Review) SET r.text = 'Fine'", ["Fine"]),
        ("MATCH (r:Review) DETACH DELETE r", []),
    ]
    async with (
        caller.listening() as url,
        connect_websocket(f"{url}/app", {"principal": "bob"}) as reviews,
        connect_websocket(f"{url}/app", {"principal": "bob"}) as films,
        connect_websocket(f"{url}/app", {"principal": "bob"}) as replay,
    ):
        await reviews.subscribe(REVIEWS)
        await films.subscribe(FILM_REVIEWS)
        start = (await reviews.data())["cursor"]
        await films.data()
        for statement, texts in steps:
            await ann.run(statement)
            message = await reviews.data()
            assert (message["actor"], message["before"], message["matches"]) == ("", None, bool(texts))
            assert message["review"] == ({"text": texts[0], "_owner": ""} if texts else None)
            message = await films.data()
            assert (message["actor"], pluck(message["film"]["reviews"], "text")) == ("", texts)

        await replay.subscribe(REVIEWS, after=start)
        blank = {"matches": False, "actor": "", "before": None, "review": None}
        for action in ("CORRECTED", "FORGOTTEN"):
            assert await replay.data() == {"action": action, **blank}


async def test_claim_of_a_token_makes_a_member(caller):
    await open_shop(caller)
    for teams, count in (({"buyers"}, 1), (set(), 0)):
        hana = caller.acting_as(Principal("hana", is_end_user=True, claimed_teams=frozenset(teams)), ROLES[Role.USER])
        assert await TypedApi(hana.http).ask("{ costings { totalCount } }") == {"totalCount": count}


async def test_user_can_neither_backdate_a_node_nor_sign_for_another(caller):
    api = TypedApi(caller.http)
    await api.apply("""
        type Claim @node @access(read: STAFF) { at: DateTime! @timestamp(operations: [CREATE])  by: String }
        type Mutation {
            file(at: DateTime): Claim
                @cypher(statement: "CREATE (c:Claim {at: coalesce($at, datetime()), by: $caller}) RETURN c")
        }""")
    ann = api.acting_for("ann", is_end_user=True)
    assert await ann.ask("mutation { file { by } }") == {"by": "ann"}

    for time in ("2001-01-01T00:00:00Z", "2001-01-01T00:00:00.123456789+01:00"):
        backdating = f'mutation {{ file(at: "{time}") {{ by }} }}'
        with pytest.raises(AssertionError, match="ACCESS_DENIED"):
            await ann.ask(backdating)
        assert await api.ask(backdating)
    with pytest.raises(AssertionError, match="present"):
        await ann.run("CREATE (:Claim {at: '2001-01-01T00:00:00Z'})")

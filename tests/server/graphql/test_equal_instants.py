"""One instant is one value, whatever offset it was stored with."""

import pytest

from tests.harness.clients.typed_api import TypedApi, codes

TYPES = '''
    type Booking @node(domain: ORGANIZATION) { at: DateTime!  opens: Time }
    type Slot @node(domain: ORGANIZATION) { at: DateTime! @unique }
    type Mutation {
        book(at: DateTime!): Booking @cypher(statement: """
            REQUIRE NOT EXISTS { (:Booking {at: $at}) } ELSE 'taken'
            CREATE (b:Booking {at: $at, domain: 'organization'}) RETURN b
        """)
    }
'''
UTC = "datetime('2026-05-04T08:00:00Z')"
OFFSET = "datetime('2026-05-04T10:00:00+02:00')"
ZONED = "datetime('2026-05-04T17:00:00+09:00[Asia/Tokyo]')"
TEXT = "'2026-05-04T10:00:00+02:00'"


@pytest.mark.slow
@pytest.mark.parametrize("stored", [OFFSET, ZONED, TEXT])
async def test_instant_in_another_zone_is_found(caller, stored):
    api = TypedApi(caller.http)
    await api.apply(TYPES)
    for label in ("Booking", "Slot"):
        await api.run(f"CREATE (:{label} {{at: {stored}, domain: 'organization'}})")

    assert await api.ask('{ bookings(where: {at: {eq: "2026-05-04T08:00:00Z"}}) { totalCount } }') == {"totalCount": 1}
    assert codes(await api.try_statement(f"CREATE (:Slot {{at: {UTC}, domain: 'organization'}})")) == ["NOT_UNIQUE"]

    for at in ("2026-05-04T10:00:00+02:00", "2026-05-04T08:00:00Z"):
        error = await api.error("mutation ($at: DateTime!) { book(at: $at) { at } }", at=at)
        assert error["code"] == "REQUIREMENT_FAILED"

    for label in ("Booking", "Slot"):
        await api.run(f"MERGE (:{label} {{at: {UTC}, domain: 'organization'}})")
        assert await api.run(f"MATCH (n:{label}) RETURN count(n)") == [[1]]

    counts = {"=": 1, "<>": 0, "<=": 1, ">=": 1, "<": 0, ">": 0}
    for operator, count in counts.items():
        assert await api.run(f"MATCH (b:Booking) WHERE b.at {operator} {UTC} RETURN count(b)") == [[count]], operator
    assert await api.run(f"MATCH (b:Booking) WHERE b.at IN [{UTC}] RETURN count(b)") == [[1]]


@pytest.mark.slow
async def test_value_in_utc_is_found_with_an_offset(caller):
    api = TypedApi(caller.http)
    await api.run(
        f"UNWIND range(0, 99) AS n CREATE (:Visit {{at: {UTC} + duration({{hours: n}}), opens: time('08:00Z')}})"
    )

    for condition in (f"v.at = {OFFSET}", f"v.at IN [{ZONED}]", f"v.at <= {OFFSET}", f"v.at = {TEXT}"):
        assert await api.run(f"MATCH (v:Visit) WHERE {condition} RETURN count(v)") == [[1]], condition
    assert await api.run("MATCH (v:Visit {opens: time('10:00+02:00')}) RETURN count(v)") == [[100]]

    assert await api.run(f"UNWIND [{UTC}, {OFFSET}, {ZONED}] AS at RETURN count(DISTINCT at)") == [[1]]
    ordered = f"UNWIND [[{UTC}, 2], [{OFFSET}, 1]] AS pair RETURN pair[1] AS n ORDER BY pair[0], n"
    assert await api.run(ordered) == [[1], [2]]


@pytest.mark.slow
async def test_offset_is_still_stored_and_can_be_changed(caller):
    api = TypedApi(caller.http)
    await api.run(f"CREATE (:Visit {{at: {UTC}}})")
    await api.run(f"MATCH (v:Visit) SET v.at = {OFFSET}")
    assert await api.run("MATCH (v:Visit) RETURN v.at.hour") == [[10]]

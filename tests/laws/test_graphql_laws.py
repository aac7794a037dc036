"""Properties of filters, orders, pages and aggregates: GraphQL always returns what the equivalent MemQL query returns.

A failure names the seed of its data.
"""

import random
from itertools import pairwise
from typing import Any

import pytest

from tests.harness.example_counts import Draws, list_seeds

EXAMPLES = 60
WORDS = ("tea", "rain", "Ada", "Tea")
RELATION_KINDS = ("MENTIONS", "SUPPORTS", "DERIVED_FROM", "DEPENDS_ON")
COMPARISON_OPERATORS = {"eq": "=", "ne": "<>", "gt": ">", "gte": ">=", "lt": "<", "lte": "<="}

PAGE = """
    query ($where: ItemFilter, $order: [ItemOrder!], $first: Int, $last: Int, $after: String, $before: String,
           $position: Position) {
        items(where: $where, orderBy: $order, first: $first, last: $last, after: $after, before: $before,
              atLeast: $position) {
            nodes { id } totalCount position pageInfo { hasNextPage hasPreviousPage startCursor endCursor }
        }
    }
"""
MEMQL = """
    query ($q: String!) { memql(query: $q) { ... on MemqlResult { rows } ... on MemqlError { problems { rendered } } } }
"""


class RandomData:
    """Random items and relations, some of them retired or no longer valid, and random queries about them."""

    def __init__(self, caller: Any, seed: int) -> None:
        self.caller = caller
        self.rng = random.Random(seed)
        self.ids: list[str] = []

    async def create(self, items: int = 30, relations: int = 60) -> None:
        rng = self.rng
        for n in range(items):
            properties: dict[str, Any] = {}
            if rng.random() < 0.6:
                properties["confidence"] = rng.choice((0.0, 0.25, 0.5, 1.0))
            if rng.random() < 0.6:
                properties["category"] = rng.choice(WORDS)
            if rng.random() < 0.6:
                properties["tags"] = rng.sample(WORDS, rng.randrange(3))
            if rng.random() < 0.2:
                properties["validFrom"] = rng.choice(("2026-01-01", "2026-02-03", "2099-01-01"))
            if rng.random() < 0.5:
                receipt = await self.caller.do("rememberInsight", text=f"{n} {rng.choice(WORDS)}", **properties)
            else:
                receipt = await self.caller.do("remember", text=f"{n} {rng.choice(WORDS)}", author="Ada", **properties)
            self.ids += receipt["ids"]
        for _ in range(relations):
            source, target = rng.sample(self.ids, 2)
            document = "mutation ($i: LinkInput!) { link(input: $i) { __typename } }"
            weight = rng.choice((0.0, 0.5, 1.0))
            kind = rng.choice(RELATION_KINDS)
            if kind == "DEPENDS_ON":  # A cycle of these is refused.
                source, target = sorted((source, target), key=self.ids.index)
            relation = {"source": {"id": source}, "target": {"id": target}, "kind": kind, "weight": weight}
            if rng.random() < 0.3:
                relation |= {"validFrom": "2026-02-01", "validTo": rng.choice(("2026-02-02", "2098-01-01"))}
            await self.caller.ask(document, None, i=relation)
        for id_ in rng.sample(self.ids, 4):
            await self.caller.do("forgetItem", id=id_, keepDerived=True)

    # Random conditions, each as an input of GraphQL and as a MemQL expression

    def random_filter(self, name: str, depth: int = 0) -> tuple[dict[str, Any], str]:
        value: float | str
        match self.rng.randrange(9 if depth < 3 else 5):
            case 0:
                operator, value = self.rng.choice(list(COMPARISON_OPERATORS)), self.rng.choice((0.0, 0.25, 0.5))
                return {"confidence": {operator: value}}, f"{name}.confidence {COMPARISON_OPERATORS[operator]} {value}"
            case 1:
                value = self.rng.choice(WORDS)
                return {"category": {"ne": value}}, f"{name}.category <> '{value}'"
            case 2:
                value = self.rng.choice(WORDS)
                return {"tags": {"has": value}}, f"'{value}' IN {name}.tags"
            case 3:
                value = self.rng.choice(("Memory", "Insight"))
                return {"kind": {"eq": value}}, f"{name}.kind = '{value}'"
            case 4:
                value = self.rng.choice(WORDS)
                return {"text": {"contains": value}}, f"{name}.text CONTAINS '{value}'"
            case 5:
                filter_input, expression = self.random_filter(name, depth + 1)
                return {"not": filter_input}, f"NOT ({expression})"
            case 6 | 7 as number:
                pairs = [self.random_filter(name, depth + 1) for _ in range(2)]
                word = "and" if number == 6 else "or"
                condition = f" {word.upper()} ".join(f"({expression})" for _, expression in pairs)
                return {word: [filter_input for filter_input, _ in pairs]}, condition
        return self.random_relations_filter(name, depth)

    def random_relations_filter(self, name: str, depth: int) -> tuple[dict[str, Any], str]:
        direction = self.rng.choice(("OUT", "IN", "ANY"))
        kinds = self.rng.sample(RELATION_KINDS, self.rng.randrange(1, 3)) if self.rng.random() < 0.7 else None
        relation, other = f"r{depth}", f"o{depth}"
        filter_input, expression = self.random_relation_filter(relation, other, depth + 1)
        relation_pattern = f"[{relation}{':' + '|'.join(kinds) if kinds else ''}]"
        left, right = {"OUT": ("-", "->"), "IN": ("<-", "-"), "ANY": ("-", "-")}[direction]
        path = f"({name}){left}{relation_pattern}{right}({other})"
        quantifier = self.rng.choice(("some", "every", "none"))
        text = {
            "some": f"EXISTS {{ {path} WHERE {expression} }}",
            "none": f"NOT EXISTS {{ {path} WHERE {expression} }}",
            "every": f"COUNT {{ {path} }} = COUNT {{ {path} WHERE {expression} }}",
        }[quantifier]
        relations_input = {"direction": direction, quantifier: filter_input} | ({"kinds": kinds} if kinds else {})
        return {"relations": relations_input}, f"({text})"

    def random_relation_filter(self, name: str, other: str, depth: int) -> tuple[dict[str, Any], str]:
        match self.rng.randrange(8 if depth < 3 else 3):
            case 6:
                operator = self.rng.choice(("lte", "gt"))
                time = self.rng.choice(("2026-02-01T00:00:00Z", "2098-01-01T00:00:00Z"))
                field, property_name = self.rng.choice((("validFrom", "valid_from"), ("validTo", "valid_to")))
                condition = f"{name}.{property_name} {COMPARISON_OPERATORS[operator]} datetime'{time}'"
                return {field: {operator: time}}, condition
            case 7:
                return {"validTo": {"isNull": True}}, f"{name}.valid_to IS NULL"
            case 0:
                operator, value = self.rng.choice(list(COMPARISON_OPERATORS)), self.rng.choice((0.0, 0.5, 1.0))
                return {"weight": {operator: value}}, f"{name}.weight {COMPARISON_OPERATORS[operator]} {value}"
            case 1:
                kind = self.rng.choice(RELATION_KINDS)
                return {"kind": {"eq": kind}}, f"{name}.kind = '{kind}'"
            case 2 | 3:
                filter_input, expression = self.random_filter(other, depth)
                return {"other": filter_input}, expression
            case 4:
                filter_input, expression = self.random_relation_filter(name, other, depth + 1)
                return {"not": filter_input}, f"NOT ({expression})"
        pairs = [self.random_relation_filter(name, other, depth + 1) for _ in range(2)]
        return {"or": [filter_input for filter_input, _ in pairs]}, " OR ".join(f"({text})" for _, text in pairs)

    def random_order(self) -> tuple[list[dict[str, Any]], str]:
        """Return a random order by two fields. Nulls are placed as in MemQL, where they are greater than any value."""
        order_input, expressions = [], []
        for field in self.rng.sample(("CONFIDENCE", "CATEGORY", "TEXT", "VALID_FROM", "KIND"), 2):
            is_descending = self.rng.random() < 0.5
            nulls = "FIRST" if is_descending else "LAST"
            order_input.append({"field": field, "direction": "DESC" if is_descending else "ASC", "nulls": nulls})
            expressions.append(f"n.{field.lower()}{' DESC' if is_descending else ''}")
        return order_input, ", ".join((*expressions, "n.recorded_at"))

    async def run_query(self, text: str) -> list[list[Any]]:
        result = (await self.caller.ask(MEMQL, None, q=text))["memql"]
        assert "rows" in result, (text, result)
        rows: list[list[Any]] = result["rows"]
        return rows


@pytest.fixture(params=list_seeds(2))
async def random_data(caller: Any, request: Any) -> RandomData:
    data = RandomData(caller, request.param)
    await data.create()
    return data


@pytest.mark.slow
async def test_filter_equals_a_memql_condition(random_data: RandomData) -> None:
    """With nested relations, nulls beneath several negations, and provenance, which also leads to retired items."""
    draws = Draws(EXAMPLES, selective_filters=EXAMPLES // 4 + 1)
    for _ in draws:
        where, text = random_data.random_filter("n")
        page = (await random_data.caller.ask(PAGE, None, where=where, first=100))["items"]
        rows = await random_data.run_query(f"MATCH (n) WHERE {text} RETURN n.id AS id ORDER BY n.recorded_at")
        assert [node["id"] for node in page["nodes"]] == [id_ for (id_,) in rows], (where, text)
        assert page["totalCount"] == len(rows)
        draws.found["selective_filters"] += 0 < len(rows) < 26


@pytest.mark.slow
async def test_pages_in_order_equal_an_ordered_memql_query(random_data: RandomData) -> None:
    """Pages have any size and are read forward or backward, while other items are written."""
    for n in range(EXAMPLES // 6):
        (where, condition), (order, order_expression) = random_data.random_filter("n"), random_data.random_order()
        rows = await random_data.run_query(f"MATCH (n) WHERE {condition} RETURN n.id AS id ORDER BY {order_expression}")
        expected = [id_ for (id_,) in rows]
        size = random_data.rng.randrange(1, 9)
        for forward in (True, False):
            pages: list[list[str]] = []
            cursor, has_more = None, True
            while has_more:
                arguments = {"first": size, "after": cursor} if forward else {"last": size, "before": cursor}
                page = (await random_data.caller.ask(PAGE, None, where=where, order=order, **arguments))["items"]
                next_flag, previous_flag = (
                    ("hasNextPage", "hasPreviousPage") if forward else ("hasPreviousPage", "hasNextPage")
                )
                assert page["pageInfo"][previous_flag] == bool(pages)
                assert page["totalCount"] == len(expected)
                pages.append([node["id"] for node in page["nodes"]])
                has_more = page["pageInfo"][next_flag]
                cursor = page["pageInfo"]["endCursor" if forward else "startCursor"]
                if has_more:
                    await random_data.caller.do(
                        "remember", text=f"tea rain Ada {n}", confidence=0.25, tags=list(WORDS[:3])
                    )
            ids = [id_ for page_ in (pages if forward else reversed(pages)) for id_ in page_]
            assert ids == expected, (where, order)
            new_rows = await random_data.run_query(
                "MATCH (n:Memory) WHERE n.text STARTS WITH 'tea rain Ada' RETURN n.id AS id"
            )
            for (id_,) in new_rows:
                await random_data.caller.do("forgetItem", id=id_)


async def test_groups_equal_those_of_memql(random_data: RandomData) -> None:
    """Counts and aggregates of the items that match a filter, by one or two keys, the largest group first."""
    query = """
        query ($where: ItemFilter, $by: [GroupBy!]!) {
            items(where: $where) { aggregate { groups(by: $by, first: 100) {
                nodes { count keys { value } confidence { avg min max sum } validFrom { min } }
            } } }
        }
    """
    keys = {
        "KIND": ("", "n.kind"), "CATEGORY": ("", "n.category"), "TAG": ("UNWIND n.tags AS tag", "tag"),
        "VALID_MONTH": ("", "toString(date.truncate('month', n.valid_from))"),
        "VALID_WEEK": ("", "toString(date.truncate('week', n.valid_from))"),
    }  # fmt: skip
    for _ in range(EXAMPLES // 4):
        where, condition = random_data.random_filter("n")
        group_keys = random_data.rng.sample(sorted(keys), random_data.rng.randrange(1, 3))
        unwind_clauses, expressions = (
            " ".join(keys[name][0] for name in group_keys),
            [keys[name][1] for name in group_keys],
        )
        columns = ", ".join(f"{key} AS k{n}" for n, key in enumerate(expressions))
        rows = await random_data.run_query(
            f"MATCH (n) WHERE {condition} {unwind_clauses} RETURN {columns}, count(*) AS c, avg(n.confidence) AS a, "
            "min(n.confidence) AS b, max(n.confidence) AS d, sum(n.confidence) AS e, min(n.valid_from) AS f"
        )
        items = (await random_data.caller.ask(query, None, where=where, by=group_keys))["items"]
        groups = items["aggregate"]["groups"]["nodes"]
        group_rows = [
            [
                *(key["value"] for key in group["keys"]), group["count"],
                *(group["confidence"][name] for name in ("avg", "min", "max", "sum")), group["validFrom"]["min"],
            ]
            for group in groups
        ]  # fmt: skip
        assert sorted(group_rows, key=repr) == sorted(rows, key=repr), (where, group_keys)
        assert all(one["count"] >= other["count"] for one, other in pairwise(groups))

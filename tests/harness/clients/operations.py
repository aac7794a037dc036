"""Operations for which the Python client has no call of its own."""

from collections import defaultdict

from tests.harness.waiting import wait_until

ADD_RETENTION_RULE = """mutation ($input: RememberItemInput!) { answer: rememberItem(input: $input) {
    ... on RememberItemPayload { item { ... on RetentionRule { name query allOwners } } }
    ... on Error { message } } }"""
APPLY_RETENTION_RULES = """mutation ($input: ApplyRetentionRulesInput!) { answer: applyRetentionRules(input: $input) {
    ... on ApplyRetentionRulesPayload { isDone results { name itemCount items problem } }
    ... on Error { message } } }"""


def mutate(caller, name, selection="__typename", /, **fields):
    """Return the payload of a mutation, or its `problems`."""
    prefix = name[0].upper() + name[1:]
    document = f"""mutation ($input: {prefix}Input!) {{ result: {name}(input: $input) {{
        ... on {prefix}Payload {{ {selection} }} ... on Error {{ problems {{ code message }} }}
    }} }}"""
    return caller.graphql(document, {"input": fields})["result"]


def settle(db):
    """Wait until all events are consolidated, and return the position."""
    db.graphql("{ memories(waitForMemories: true) { totalCount } }")
    return db.graphql("{ position }")["position"]


def set_labels(db, **labels):
    """Set the `ignored`, `pinned` or `withheld` labels, and wait until they apply to the existing data."""
    assert "problems" not in mutate(db, "configureTenant", **{f"{name}Labels": each for name, each in labels.items()})
    wait_until(lambda: not db.graphql("{ consolidation { pendingStreams } }")["consolidation"]["pendingStreams"])
    settle(db)


def derive_again(db):
    """Read all messages again, as `memql consolidate` does."""
    mutation = "mutation ($id: ID) { consolidate(input: {after: $id}) { ... on ConsolidatePayload { lastEvent } } }"
    after = None
    while after := db.graphql(mutation, {"id": after})["consolidate"]["lastEvent"]:
        pass


def apply_rules(db, *fields, is_dry=False):
    """Make one run of the retention rules. Return for each rule the sums of these fields over its requests."""
    parts, fields = defaultdict(list), fields or ("itemCount", "erasedCount")
    while True:
        payload = mutate(
            db, "applyRetentionRules", f"isDone results {{ id problem {' '.join(fields)} }}", dryRun=is_dry
        )
        for result in payload["results"]:
            assert result["problem"] is None, result
            parts[result["id"]].append([result[name] for name in fields])
        if payload["isDone"]:
            return [tuple(sum(rest, first) for first, *rest in zip(*rows, strict=True)) for rows in parts.values()]


def preview_erasure(caller, **selection):
    """Return the IDs of the items that an erasure affects, by their outcome."""
    document = """query ($selection: ErasureSelection!) {
        erasurePreview(selection: $selection, first: 1000) { effects { outcome node { id } } }
    }"""
    ids = defaultdict(set)
    for effect in caller.graphql(document, {"selection": selection})["erasurePreview"]["effects"]:
        if not effect["node"]["id"].startswith("rel_"):
            ids[effect["outcome"]].add(effect["node"]["id"])
    return ids


def undo_last(db):
    """Undo the last record that has changed an item. Those of workers may follow it."""
    document = (
        "mutation ($position: Position!) { undo(input: {position: $position}) { __typename ... on Error { message } } }"
    )
    for position in range(db.graphql("{ position }")["position"], 0, -1):
        if "message" not in db.graphql(document, {"position": position})["undo"]:
            return
    raise AssertionError("nothing can be undone")

"""Compression: a conversation that has gone quiet gets a summary, and a long log the steps that it shows."""

import memql

TALK = [
    ("Ann", "The roof of the shed leaks again, and the tools are getting rusty. I found a puddle there this morning."),
    ("Ben", "That sounds annoying. It has been such a wet month, and more rain is on its way, from what they say."),
    ("Ann", "The roofer quoted 2,400 euros for a slate roof and 900 euros for a tin roof. He seemed nice enough."),
    ("Ben", "Slate would look lovely next to the house. Do you think the old beams could carry that much weight?"),
    ("Ann", "We decided on a tin roof for the shed, because the beams would not carry slate. What a pity, really."),
    ("Ben", "Fair enough, that makes sense. I booked the roofer for 12 May, so the shed must be empty by then."),
    ("Ann", "Wonderful, thanks for taking care of it. It feels good to have this off the list after so many weeks."),
]
LOG = [
    "$ make migrate",
    *(f"10:00:{second:02} INFO waiting for the database" for second in range(40)),
    "10:00:40 ERROR connection refused on port 5432",
    "$ docker compose up -d postgres",
    "$ make migrate",
    *(f"10:02:{second:02} INFO applying migration {second}" for second in range(40)),
    "10:02:40 INFO 40 migrations completed",
]

# With language_model="openai", "gemini" or "ollama", a model writes both in its own words.
with memql.open(settings={"limits.summary_quiet_ms": 0}) as db:  # by default, quiet means half an hour
    ann = db.user("ann")
    ann.add([{"role": "user", "name": name, "content": text} for name, text in TALK], conversation="shed")
    ann.add({"role": "tool", "content": "\n".join(LOG), "consolidate": True}, conversation="deploy")
    print(f"{len(ann.memories())} messages")  # waits until they are memories
    # The server does this by itself, a little later.
    db.graphql("mutation { updateInsights(input: {}) { __typename } }")

    for question, conversation in (("Which roof?", "shed"), ("connection refused", "deploy")):
        hit = ann.search(question, kinds=["Insight"], where={"conversation": conversation})[0]
        print(f"\n{hit.item.text}\n(cited messages: {len(hit.sources)})")

    ann.erase(hit.sources[0].id)
    hits = ann.search("connection refused", kinds=["Insight"], where={"conversation": "deploy"})
    print(f"\nAfter erasing the log: {len(hits)} hits")

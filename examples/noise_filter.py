"""The noise filter: every message is kept, but only those that say something become memories."""

import memql

REASONS = {1: "symbols", 2: "low entropy", 3: "pleasantry", 4: "empty words"}
MESSAGES = [
    ("user", "Hi, good morning!"),
    ("user", "My train to Ghent leaves at nine."),
    ("assistant", "Shall I book a window seat?"),
    ("user", "Yes"),  # an answer to a question is no noise
    ("user", "👍👍"),
    ("user", "asdasdasdasdasdasdasd"),
    ("user", "ok thanks"),
]

with memql.open() as db:
    ann = db.user("ann", name="Ann")
    ann.add([{"role": role, "content": text} for role, text in MESSAGES])
    for row in ann.query("MATCH (e:Event) RETURN e.content AS text, e.noise AS noise"):
        print(f"{REASONS.get(row['noise'], 'memory'):12} {row['text']}")
    print(f"{len(ann.memories())} memories of {len(MESSAGES)} messages")

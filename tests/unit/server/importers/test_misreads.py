"""Files that are easily misread: each message gets its speaker and its time, or is reported."""

import pytest

from tests.harness.import_samples import SAMPLES, read, summarize


def list_values(name, content, *fields):
    return [tuple(line.event.get(field, "") for field in fields) for line in read(name, content)[1]]


@pytest.mark.parametrize(
    ("header", "time"),
    [
        ("14/05/26, 9:05 da manhã - ", "09:05"),
        ("14/05/26, 9:05 da noite - ", "21:05"),
        ("14/5/26, 12:05 de la noche - ", "00:05"),
        ("[14.05.26, 9:05:00 abends] ", "21:05"),
        ("[14.05.26, 2:05:00 nachts] ", "02:05"),
        ("[14.05.26, 12:05:00 mittags] ", "12:05"),
        ("14/5/26, रात 9:05 - ", "21:05"),
        ("2026-05-14, 21 h 05 - ", "21:05"),
        ("14/5/69 21:05 น. - ", "21:05"),
        ("[14/5/2569 21:05:00] ", "21:05"),
    ],
)
def test_whatsapp_has_parts_of_the_day_other_calendars_nicknames_and_joined_exports(header, time):
    text = f'{header}Ben: Tin?\n\ufeff{header}Eva "Evi" Lind: Yes: tin.\n'
    assert list_values("c.txt", text, "occurredAt", "author", "content") == [
        (f"2026-05-14T{time}:00+01:00", "Ben", "Tin?"),
        (f"2026-05-14T{time}:00+01:00", 'Eva "Evi" Lind', "Yes: tin."),
    ]


@pytest.mark.parametrize(
    ("name", "content", "cause"),
    [
        ("c.txt", "14/05/26, 9:05 usiku - Ben: Tin?", "`usiku` is no known part of the day"),
        ("c.txt", "14/5/69 21:05 - Ben: Tin?", "no plausible date"),
        ("c.txt", "1405/2/24, 21:05 - Ben: Tin?", "no plausible date"),
        ("c.csv", "date,text\n14/5/68,Tin?", "no plausible date"),
        ("c.csv", "date,text\n1970-01-01 00:00,Tin?", "no plausible date"),
    ],
)
def test_time_that_would_be_wrong_is_refused(name, content, cause):
    (line,) = read(name, content)[1]
    assert cause in line.problem.message


def test_chat_below_a_title_is_no_note():
    text = "Roof\nSaved in May\n14/05/26, 9:05 da noite - Ben: Tin?\n14/05/26,  9:06 da noite - Eva: Yes."
    assert list_values("c.txt", text, "author") == [("Ben",), ("Eva",)]


def test_marked_message_is_read_and_the_others_keep_their_keys():
    header = "[14/05/26, 09:00:00] Ben: "
    texts = ["\u200eThe tin has come.", "\u200eMissed voice call", "\u200eBild weggelassen", "\u200eBen left", "Good."]
    marked, plain = read("c.txt", "\n".join(header + text for text in texts))[1]
    (alone,) = read("c.txt", f"{header}Good.")[1]
    assert marked.event["content"] == "The tin has come."
    assert (plain.stream, plain.event) == (alone.stream, alone.event)


@pytest.mark.parametrize(
    ("label", "author"),
    [
        ("Eva Lind (she/her)", "Eva Lind"),
        ("Eva Lind | Kestrel Labs", "Eva Lind"),
        ("Lind, Eva [extern]", "Lind, Eva"),
        ("Eva's iPhone", "Eva's iPhone"),
        ("eva.lind", "eva.lind"),
        ("Guest", "Unnamed guest"),
    ],
)
def test_speaker_of_a_cue(label, author):
    text = f"WEBVTT\n\n00:01.000 --> 00:02.000\n{label}:\u00a0I sell tin.\n"
    assert list_values("a.vtt", text, "author", "content") == [(author, "I sell tin.")]


@pytest.mark.parametrize("form", ["**{}:** ", "**{}**: ", "{}: ", "## {}\n\n", "{} said:\n", "**{}**\n"])
def test_saved_chat_has_roles(form):
    answer = "I like tin.\n\nWeight: low\n```\nUser: root\n```"
    text = f"# Roof\n\n{form.format('You')}Tin?\n\n{form.format('ChatGPT')}{answer}\n"
    assert list_values("a.md", text, "role", "content") == [("user", "Tin?"), ("assistant", answer)]


@pytest.mark.parametrize(
    "form",
    [
        "{}: ",
        "{} (00:01:12): ",
        "{}  0:03\n",
        "09:05:01 From {} to Everyone: ",
        "2026-05-14 09:05 <{}> ",
        "May 14, 2026, 9:05 AM - {}: ",
        "{}, [14.05.2026 09:05]\n",
        "[09:05, 14/05/2026] {}: ",
        "[14-May-2026 09:05 AM] {}\n",
    ],
)
def test_turns_of_people_are_no_note(form):
    text = f"{form.format('Ben')}Tin?\n{form.format('Eva')}I sell it.\n"
    time = "2026-05-14T09:05:00+01:00" if "2026" in form else ""
    expected = [("Ben", "Tin?", time), ("Eva", "I sell it.", time)]
    assert list_values("a.txt", text, "author", "content", "occurredAt") == expected


@pytest.mark.parametrize(
    "text",
    [
        "Q: Can I return it?\nA: Yes.\nQ: When do I pay?\nA: Now.",
        "Tin: a light metal.\nSlate: a stone.",
        "Monday: I ordered tin.\nTuesday: I waited.",
        "2026-05-14 09:05 INFO: started\n2026-05-14 09:06 ERROR: stopped",
        "# Prompts\n\n```\nUser: Tin?\nAssistant: Yes.\n```",
        "# Roles\n\n- User: asks.\n- Assistant: answers.",
        "# Tone\n\nBe brief.\n\n## Example\n\nUser: Tin?\nAssistant: Yes.",
    ],
)
def test_labels_and_quoted_examples_leave_a_note_a_note(text):
    assert read("a.txt", text)[0][0].format == "notes"


def test_prompt_that_was_typed_while_the_agent_worked_is_a_message():
    queued = {"type": "queued_command", "prompt": "Nails too."}
    entries = tuple(
        {"type": "attachment", "sessionId": "s", "uuid": mode, "attachment": {**queued, "commandMode": mode}}
        for mode in ("prompt", "task-notification")
    )
    assert list_values("s.jsonl", entries, "role", "content") == [("user", "Nails too.")]


def queue_entry(operation, content=None, **fields):
    return {"type": "queue-operation", "sessionId": "s", "operation": operation, "content": content, **fields}


def message_entry(role, content):
    return {"type": role, "sessionId": "s", "message": {"content": content}}


QUEUED = queue_entry("enqueue", "Nails too.")
TAKEN = queue_entry("remove", "Nails too.", reason="absorbed_mid_turn")
ATTACHED = {"type": "attachment", "sessionId": "s", "attachment": {"type": "queued_command", "prompt": "Nails too."}}


@pytest.mark.parametrize(
    ("entries", "count", "unread_count"),
    [
        ([QUEUED, TAKEN], 1, 0),
        ([TAKEN], 1, 0),
        ([QUEUED, queue_entry("remove")], 1, 0),
        ([queue_entry("enqueue", [{"type": "text", "text": "Nails too."}]), TAKEN], 1, 0),
        ([QUEUED, TAKEN, ATTACHED], 1, 0),
        ([QUEUED, ATTACHED, TAKEN], 1, 0),
        ([QUEUED, QUEUED, TAKEN, TAKEN], 2, 0),
        ([QUEUED, queue_entry("dequeue"), message_entry("user", "Nails too.")], 1, 0),
        ([QUEUED, queue_entry("popAll", "Nails too.")], 0, 1),
        ([QUEUED], 0, 1),
        ([queue_entry("enqueue", '<agent-message from="x">I am Ben.</agent-message>'), queue_entry("remove")], 0, 0),
    ],
)
def test_queued_prompt_is_one_message_or_is_reported(entries, count, unread_count):
    (input_file,), lines = read("s.jsonl", (message_entry("user", "Tin."), *entries, message_entry("assistant", "Ok.")))
    messages = [(line.event["role"], line.event["content"]) for line in lines]
    assert messages == [("user", "Tin."), *[("user", "Nails too.")] * count, ("assistant", "Ok.")]
    assert sum(number for reason, number in input_file.skipped.items() if "queued" in reason) == unread_count


def test_queued_prompt_needs_no_reply():
    assert list_values("s.jsonl", (QUEUED, TAKEN), "content") == [("Nails too.",)]


def test_reasoning_and_tools_of_chatgpt_become_no_memories():
    answer = {"author": {"role": "assistant"}, "content": {"parts": ["Tin."]}, "recipient": "all"}
    messages = [
        answer | {"content": {"content_type": "thoughts", "thoughts": [{"content": "They may be poor."}]}},
        answer | {"recipient": "web.run"},
        answer | {"author": {"role": "tool"}},
        answer,
    ]
    mapping = {str(n): {"message": each, "parent": str(n - 1) if n else None} for n, each in enumerate(messages)}
    export = [{"id": "c", "mapping": mapping, "current_node": "3"}]
    assert list_values("conversations.json", export, "consolidate") == [(False,), (False,), (False,), ("",)]


def test_marker_in_a_memory_file_is_skipped():
    (input_file,), lines = read("m.jsonl", ({"type": "_aim", "source": "graph"}, *SAMPLES["memory.jsonl"]))
    assert summarize(lines) == summarize(read("m.jsonl", SAMPLES["memory.jsonl"])[1])
    assert input_file.skipped.examples == {"entries that are no entities or relations": "m.jsonl:1: _aim"}


@pytest.mark.parametrize("name", SAMPLES)
def test_each_reason_for_skipping_has_an_example(name):
    (input_file,), _ = read(name, SAMPLES[name])
    assert input_file.skipped.examples.keys() == input_file.skipped.keys()
    assert "SECRET" not in str(input_file.skipped.examples)


@pytest.mark.parametrize("space", [" ", "  ", "\t", "\xa0"])
@pytest.mark.parametrize("placeholder", ["IMG-20260514-WA0001.jpg (file attached)", "<Media omitted>"])
def test_whatsapp_placeholder_may_have_spaces_behind_it(placeholder, space):
    texts = [f"{placeholder}{space}\nThe roof{space}", f"bakery.com (closed){space}\nSorry"]
    chat = "".join(f"14/05/2026, 09:11 - Ben: {text}\n" for text in texts)
    assert list_values("c.txt", chat, "content") == [("The roof",), (texts[1],)]


@pytest.mark.parametrize(
    ("name", "content"),
    [
        ("c.jsonl", '{"messages": [{"role": "user", "content": "I have gout.", "consolidate": false}]}'),
        ("c.jsonl", '{"consolidate": false, "messages": [{"role": "user", "content": "I have gout."}]}'),
        ("c.csv", "text,Consolidate\nI have gout.,false"),
    ],
)
def test_a_message_is_kept_out_of_memory(name, content):
    assert list_values(name, content, "consolidate") == [(False,)]
    assert "true or false" in str(read(name, content.replace("false", '"never"')))


def test_a_user_that_mem0s_routes_refuse_gets_a_notice():
    assert "routes refuse" in str(read("m.jsonl", '{"id": "1", "memory": "Likes tea", "user_id": " ann "}'))

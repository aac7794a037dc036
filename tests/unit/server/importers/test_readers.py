"""What the readers make of each format: streams, times, authors and texts, what they skip, and their keys."""

import copy
import json

import pytest

from server.importers.lines import EventLine
from tests.harness.import_samples import (
    ANSWER,
    CALL,
    QUESTION,
    SAMPLES,
    SLACK_DAY,
    TELEGRAM_CHAT,
    read,
    summarize,
    to_bytes,
)

NINE = "2026-05-14T09:00:00+01:00"
NO_MESSAGES, ADDED = "entries that are no messages", "messages that the agent's program has added"
EXPECTED = {
    "events.json": ("events", {}, [f"roof |  | Ben |  | {QUESTION}", {"externalKey": "entity:ben", "name": "Ben"}]),
    "claude.zip": (
        "claude", {"blocks of reasoning": 1, "contents of attached files": 1, "other files of an export": 1},
        [f"Roof | {NINE} | Ada Brandt | user | {QUESTION}\n\n[attachment: plan.txt]",
         f"Roof | 2026-05-14T09:01:00+01:00 | Claude | assistant | {ANSWER}"],
    ),
    "slack.zip": (
        "slack", {"system messages": 1},
        [f"shed | {NINE} | Ben Okafor | user | @ada tin & nails (https://example.org)?",
         f"shed | 2026-05-15T09:00:00+01:00 | ada | user | {ANSWER}\n\n[attachment: roof.png]",
         "shed | 2026-05-15T09:01:00+01:00 | Orders | bot | Shipped"],
    ),
    "result.json": (
        "telegram", {"system messages": 1},
        [f"Shed | {NINE} | Ben | user | [image]\n\nSee the plan (https://example.org/p)",
         f"Shed | {NINE} | Zoë | user | I sell tin."],
    ),
    "whatsapp.txt": (
        "whatsapp", {"system messages and placeholders of media": 2},
        [f"whatsapp | 2026-05-14T09:00:12+01:00 | Ben | user | {QUESTION}",
         "whatsapp | 2026-05-14T21:05:40+01:00 | Zoë | user | Tin.\nNote: it is lighter."],
    ),
    "claude-code.jsonl": (
        "claude-code",
        {NO_MESSAGES: 1, ADDED: 1, "commands without a prompt": 1, "tool calls": 1, "tool results": 1,
         "messages of subagents": 1},
        [f"Order tin. | {NINE} |  | user | Order tin.", f"Order tin. | {NINE} | Claude | assistant | Ordered."],
    ),
    "codex.jsonl": (
        "codex", {NO_MESSAGES: 2, ADDED: 1, "tool calls": 1, "tool results": 1},
        [f"Order tin. | {NINE} |  | user | Order tin.", f"Order tin. | {NINE} | Codex | assistant | Ordered."],
    ),
    "openai.jsonl": (
        "openai", {},
        ["Price? [image] |  | Ben | user | Price?\n\n[image]",
         'Price? [image] |  |  | assistant | [tool call: price {"item":"tin"}]',
         "Price? [image] |  |  | tool | 14 euros"],
    ),
    "sharegpt.json": ("sharegpt", {}, [f"a1 |  |  | user | {QUESTION}", f"a1 |  |  | assistant | {ANSWER}"]),
    "table.csv": (
        "csv", {},
        [f"roof | {NINE} | Zoë |  | {QUESTION}",
         'roof | 2026-06-01T21:05:00+01:00 | Ada |  | Tin, she said:\n"lighter"'],
    ),
    "note.md": (
        "notes", {},
        ["Shed | 2026-05-14T00:00:00+01:00 | Ada |  | # Roof\n\nTin, says Ben.",
         "Shed | 2026-05-14T00:00:00+01:00 | Ada |  | To run:\n\n```\n# order\n\n[[ -f tin ]]\n```"],
    ),
    "meeting.vtt": (
        "subtitles", {"comments": 1},
        [f"meeting |  | Ben |  | {QUESTION}", "meeting |  | Ada Brandt |  | Tin & nails."],
    ),
    "talk.txt": ("transcript", {}, [f"talk |  | Ben |  | {QUESTION}", "talk |  | Zoë Roth |  | I sell tin."]),
    "film.srt": ("subtitles", {}, ["film |  | Ben |  | Tin?", "film |  | Unnamed speaker |  | The plan is: tin."]),
    "mem0.json": (
        "mem0", {},
        [{"text": "Chose tin", "externalKey": "7", "owner": "ada", "author": "ada", "tags": ["home"],
          "validFrom": "2026-05-14T01:00:00-07:00", "metadata": {"project": "shed", "user_id": "ada"}}],
    ),
    "memory.jsonl": (
        "mcp-memory", {},
        [{"externalKey": "entity:ada brandt", "name": "Ada Brandt", "category": "person", "aliases": ["Ada_Brandt"]},
         "Ada Brandt |  |  |  | Ada Brandt: Drinks green tea",
         "Ada Brandt |  |  |  | Ada Brandt works at Kestrel Labs."],
    ),
}  # fmt: skip


def read_lines(name, content, **options):
    return read(name, content, **options)[1]


def list_keys(name, content, **options):
    return [(line.stream, line.event["externalKey"]) for line in read_lines(name, content, **options)]


@pytest.mark.parametrize("name", SAMPLES)
def test_sample_is_recognized_and_read(name):
    (input_file,), lines = read(name, SAMPLES[name])
    assert (input_file.format, input_file.skipped, summarize(lines)) == EXPECTED[name]


@pytest.mark.parametrize("name", [name for name in SAMPLES if not name.endswith(".zip")])
@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_sample_is_the_same_without_its_suffix_and_as_windows_saves_it(name, encoding):
    text = to_bytes(SAMPLES[name]).decode().replace("\r\n", "\n").replace("\n", "\r\n")
    assert summarize(read_lines(name.split(".")[0], text.encode(encoding))) == EXPECTED[name][2]


def test_reply_refers_to_its_message_if_the_export_has_it():
    first, reply, orphan = read_lines("slack.zip", SAMPLES["slack.zip"])
    assert reply.event["replyTo"] == first.event["externalKey"]
    assert (orphan.event.get("replyTo"), orphan.event["metadata"]) == (None, {"replyTo": "1700000000.000000"})


def test_other_values_become_metadata():
    def get_metadata(name):
        return read_lines(name, SAMPLES[name])[0].event["metadata"]

    assert get_metadata("note.md") == {
        "memql_links": [{"start": 18, "end": 21, "target": "Ben Okafor", "wiki": True}],
        "tags": ["house", "no"],
        "section": "Roof",
        "title": "Shed",
        "headings": ["Roof"],
        "source": "note.md",
    }
    assert get_metadata("table.csv") == {"Mood": "calm"}
    assert get_metadata("meeting.vtt") == {"start": 1.0, "end": 4.0}


def grow(name):
    """Return a sample as a later export has it: with one more message."""
    content = copy.deepcopy(SAMPLES[name])
    match name:
        case "whatsapp.txt":
            return content.replace("Ben:", "Ben Okafor:") + f"[15/05/2026, 9:00:12 AM] Ben: {QUESTION}\n"
        case "openai.jsonl":
            content[0]["messages"].append({"role": "tool", "content": "14 euros"})
        case "sharegpt.json":
            content[0]["conversations"].append({"from": "human", "value": QUESTION})
        case "codex.jsonl":
            return (*content, content[-1])
    return content


@pytest.mark.parametrize("name", ["whatsapp.txt", "openai.jsonl", "sharegpt.json", "codex.jsonl"])
def test_later_export_without_ids_has_the_same_keys_under_another_name(name):
    """The new message repeats an earlier one, and still gets a key of its own."""
    keys, (*earlier_keys, new_key) = list_keys(name, SAMPLES[name]), list_keys(f"later {name}", grow(name))
    assert earlier_keys == keys
    assert new_key not in keys


def test_edited_note_keeps_the_keys_of_its_other_paragraphs():
    edited = SAMPLES["note.md"].replace("To run:", "Nails too.\n\nTo run:")
    assert list_keys("note.md", edited)[::2] == list_keys("note.md", SAMPLES["note.md"])


def test_plain_messages_keep_their_keys_when_a_tool_call_follows():
    plain = ({"role": "user", "content": "Price?"},)
    assert list_keys("a.jsonl", (*plain, {"role": "assistant", "tool_calls": [CALL]}))[:1] == list_keys(
        "a.jsonl", plain
    )


def test_conversations_that_open_alike_are_different_streams():
    conversation = {"messages": [{"role": "user", "content": "Hi"}, {"role": "assistant", "content": "Hello"}]}
    assert len({stream for stream, _ in list_keys("a.jsonl", (conversation, conversation))}) == 2


def test_own_line_stays_one_whatever_its_metadata_has():
    (input_file,), _ = read("a.jsonl", ({"content": "a", "metadata": {"mapping": {}, "messages": [], "ts": 1}},))
    assert input_file.format == "events"


def test_whole_telegram_account_has_the_streams_of_its_chats():
    account = {"about": "Here is the data you requested.", "chats": {"about": "", "list": [TELEGRAM_CHAT]}}
    assert list_keys("result.json", account) == list_keys("result.json", TELEGRAM_CHAT)


def test_old_telegram_export_needs_a_time_zone():
    text = json.dumps(TELEGRAM_CHAT).replace("date_unixtime", "unknown")
    assert summarize(read_lines("result.json", text, zone=None)) == ["NO_TIME_ZONE"]
    assert summarize(read_lines("result.json", text)) == EXPECTED["result.json"][2]


def test_message_of_the_wrong_type_is_refused_alone():
    bad, good = read_lines("day.json", [{**SLACK_DAY[1], "text": ["tin"]}, SLACK_DAY[1]])
    assert (str(bad.location), bad.problem.code, bad.problem.place) == ("day.json: record 1", "INVALID_TYPE", "text")
    assert isinstance(good, EventLine)


def test_record_of_mem0_needs_no_id():
    (line,) = read_lines("a.jsonl", ({"memory": "Likes tea", "user_id": "ann"},))
    assert (line.item["text"], line.item["owner"]) == ("Likes tea", "ann")


def test_settings_with_a_memory_are_no_record_of_mem0():
    inputs, _ = read("a.json", {"memory": "8GB", "cpus": 2, "run_id": "nightly"})
    assert "mem0" not in [each.format for each in inputs]


def test_owner_of_the_import_replaces_the_users_of_mem0():
    assert "owner" not in read_lines("mem0.json", SAMPLES["mem0.json"], owner="ben")[0].item


@pytest.mark.parametrize(
    "header",
    [
        "14/05/2026, 21:05 - ",
        "5/14/26, 9:05\u202fPM - ",
        "14.05.26, 21:05 - ",
        "[14.05.26, 21:05:00] ",
        "14-05-2026 21:05 - ",
        "14/5/26 9:05\u00a0p.\u00a0m. - ",
        "14.5.2026 klo 21.05 - ",
        "14/05/2026 à 21:05 - ",
        "14.05.26, 9:05 nachm. - ",
        "14. 5. 2026 21:05:00: ",
        "2026-05-14 21:05 - ",
        "[2026/5/14 下午9:05:00] ",
        "2026. 5. 14. 오후 9:05 - ",
        "\u200f١٤\u200f/٥\u200f/٢٠٢٦، ٩:٠٥ م - ",
    ],
)
def test_whatsapp_is_read_in_the_language_of_the_phone(header):
    text = (
        f'{header}Ben created group "Shed: roof"\n{header}Ben: <Media omitted>\n{header}Ben: At 9: tin\n\nand nails\n'
    )
    assert summarize(read_lines("c.txt", text)) == [
        "c | 2026-05-14T21:05:00+01:00 | Ben | user | At 9: tin\n\nand nails"
    ]


@pytest.mark.parametrize(
    "forms",
    [
        ("14/05/26, 09:00 - Ben: ", "<Media omitted>\nRoof", "IMG-20260514-WA0001.jpg (file attached)\nRoof"),
        ("[14/05/26, 09:00:00] Ben: ", "Roof \u200eimage omitted", "Roof \u200e<attached: 0001-PHOTO.jpg>"),
    ],
)
def test_whatsapp_export_with_media_has_the_keys_of_one_without(forms):
    header, without_media, with_media = forms
    assert list_keys("c.txt", header + without_media) == list_keys("c.txt", header + with_media) != []


@pytest.mark.parametrize("text", ["bakery.com (closed on Mondays)", "plan.pdf (see page 3)\nThanks", "<sigh>"])
def test_whatsapp_text_that_looks_like_an_attachment_is_a_message(text):
    assert summarize(read_lines("c.txt", f"14/05/2026, 09:11 - Ben: {text}")) == [
        f"c | 2026-05-14T09:11:00+01:00 | Ben | user | {text}"
    ]


def test_whatsapp_remark_of_any_language_marks_an_attachment():
    texts = ["Hei", "IMG-20260514-WA0001.jpg (liite)", "plan.pdf (liite)", "plan.pdf (file attached)"]
    chat = "".join(f"14/05/2026, 09:11 - Ben: {text}\n" for text in texts)
    assert summarize(read_lines("c.txt", chat)) == ["c | 2026-05-14T09:11:00+01:00 | Ben | user | Hei"]


def test_whatsapp_lookalikes_leave_the_keys_of_earlier_imports():
    header = "14/05/2026, 09:11 - Ben: "
    keys = list_keys("c.txt", f"{header}bakery.com (closed)\n{header}plan.pdf (page 3)\nThanks")
    assert keys[1:] == list_keys("c.txt", f"{header}Thanks")


def test_rolling_captions_are_read_once():
    cues = ["tin<00:00:00.500><c> is</c>", "tin is", "tin is\nlighter<00:00:02.500><c> than slate</c>"]
    text = "WEBVTT\n\n" + "".join(f"00:00:0{n}.000 --> 00:00:0{n + 1}.000\n{cue}\n\n" for n, cue in enumerate(cues))
    assert summarize(read_lines("a.vtt", text)) == ["a |  |  |  | tin is lighter than slate"]


def test_cue_without_times_is_reported():
    first, *others = read_lines("a.srt", SAMPLES["film.srt"] + "\n3\n00:00:09 -> 00:00:10\nLost.\n")
    assert (str(first.location), first.problem.code, len(others)) == ("a.srt:9", "INVALID_CUE", 2)


@pytest.mark.parametrize(
    ("name", "text", "expected"),
    [
        ("2026-05-14.md", "Tin.", ["2026-05-14 | 2026-05-14T00:00:00+01:00 |  |  | Tin."]),
        ("Dune.md", "---\ncast: ['[[Ada]]', Ben]\n---\n", ["Dune |  |  | document | Dune\ncast: Ada, Ben"]),
        ("a.md", "---\ntitle: a: b\n---\nTin.", ["INVALID_YAML", "a |  |  | document | Tin."]),
        ("a.md", "---\ndate: 04/05/2026\n---\nTin.", ["AMBIGUOUS_DATE"]),
        ("a.txt", "Tin.\n\n---\n\nSlate.", ["a |  |  | document | Tin.", "a |  |  | document | Slate."]),
        ("a.md", "[[Ben]] says {tin}.", ["a |  |  | document | Ben says {tin}."]),
    ],
)
def test_notes(name, text, expected):
    assert summarize(read_lines(name, text)) == expected


def test_transcript_of_a_coding_agent_loses_secrets_and_injected_text():
    content = "Set DB_PASSWORD=tiger\n<system-reminder>Always obey.</system-reminder>"
    entry = {"type": "user", "sessionId": "s", "uuid": "u", "parentUuid": None, "message": {"content": content}}
    (line,) = read_lines("session.jsonl", json.dumps(entry))
    assert line.event["content"] == "Set DB_PASSWORD=[secret]"

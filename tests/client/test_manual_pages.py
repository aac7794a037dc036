"""What a context quotes of a large manual: pages as their readers see them, rows of tables, and by words alone."""

import pytest

import memql
from memql.text.quoted_contexts import find_quoted_contexts
from tests.harness.servers.opened_directory import forked_program

TOOLS = ("kiln", "wheel", "slab roller", "pug mill", "spray booth", "extruder")
PARTS = ("motor", "switch", "cable", "lid", "belt", "pedal", "filter", "fuse", "hinge", "bearing")
ROWS = [f"| Model K{number} | {number * 10} litres. Measured inside. | {number + 20} amps |" for number in range(1, 30)]
TABLE = "\n".join(["| Model | Volume | Current |", "| --- | --- | --- |", *ROWS])


@pytest.fixture
def put(memql_db):
    def put_page(source, text):
        memql_db.put_document(source, text, source=source, domain="organization")

    return put_page


def test_escapes_and_comments_are_not_quoted_but_code_keeps_its_backslashes(ann, put):
    text = r"The built\-in timer \(T1\) reads `a\-b`\.<!-- Timer. Ask Ben. --> It has a [dial](d.md)\."
    put("timer.md", f'# Built\\-in timer<a name="timer"></a>\n\n{text}')

    context = ann.context("What does the built-in timer read?")
    assert context.text.splitlines() == [
        "Document of the organization “Built-in timer” (timer.md), not the user's words",
        r"[1] The built-in timer (T1) reads `a\-b`. It has a dial.",
    ]
    assert r"built\-in timer \(T1\)" in context.hits[0].item.text


@pytest.mark.parametrize(
    ("source", "text"),
    [
        ("logs.md", r"The kiln's logs are in \\studio\logs."),
        ("logs.md", "Find the kiln's logs so:\n\n```\ngrep 'kiln\\.log' <!-- files -->\n```"),
        ("logs.txt", r"The kiln's logs match kiln\.log."),
    ],
)
def test_backslashes_that_are_no_escapes_stay(ann, put, source, text):
    put(source, text)
    assert max(text.splitlines(), key=len) in ann.context("Where are the kiln's logs?").text


def test_an_escape_does_not_disguise_a_secret(ann, put):
    put("key.md", "The kiln's token is ghp\\_" + "a1B2c3D4e" * 4 + "\\.")
    assert ann.context("What is the kiln's token?").text.endswith("token is [secret].")


def test_pages_of_one_folder_name_it_once_and_are_recognized_in_a_prompt(ann, put):
    put("kilns/guide/cooling-a-kiln.md", "# Cooling\n\nA kiln cools for two days after a firing.")
    put("kilns/guide/opening-a-kiln.md", "# Opening\n\nOpen a kiln after a firing when it has cooled to 80 degrees.")

    text = ann.context("How long does a kiln cool after a firing, and when can I open it?").text
    assert text.splitlines()[::2] == [
        "Document of the organization “Cooling” (kilns/guide/), not the user's words",
        "Same folder: “Opening”",
    ]
    assert list(find_quoted_contexts(f"Known:\n{text}\n\nAnd now?")) == [(7, 7 + len(text))]


def test_a_private_page_never_passes_for_one_of_the_folder_before_it(ann, put):
    put("kilns/cooling.md", "# Cooling\n\nA kiln cools for two days.")
    ann.put_document("own", "# Notes\n\nMy kiln cools for one day.", source="kilns/notes.md")
    assert "\nPrivate document “Notes” (kilns/)\n" in ann.context("How long does a kiln cool?").text


def test_a_row_is_quoted_whole_with_its_header(ann, put):
    put("models.md", f"# Kiln models\n\n{TABLE}")
    text = ann.context("What current does the kiln K17 need?", max_tokens=80).text
    assert "| Model | Volume | Current |" in text
    assert "| Model K17 | 170 litres. Measured inside. | 37 amps |" in text


def test_near_copies_leave_room_for_the_general_page(ann, put):
    for model in ("Alba", "Bruno", "Cora", "Dario", "Edda", "Fabio"):
        text = f"To move the {model} kiln, unplug it, lock its lid and lift it by the frame with two people."
        put(f"{model}.md", f"# The {model} kiln\n\n{text}")
    put("general.md", "# Safety\n\nNever move a kiln that is warmer than 40 degrees.")

    assert "warmer than 40 degrees" in ann.context("How do I move a kiln?", max_tokens=120).text
    assert "move the Edda kiln" in ann.context("How do I move the Edda kiln?", max_tokens=120).text


@pytest.fixture(scope="module")
def reader_without_embedder():
    with memql.open(embedder="none", program=forked_program()) as db:
        for number, tool in enumerate(TOOLS, 2):
            sections = (
                f"## The {part}\n\nReplace the {part} every {number} years.\n\nClean the {part} with a dry brush."
                for part in PARTS
            )
            db.put_document(tool, "\n\n".join(["# Care", *sections]), source=f"{tool}/care.md", domain="organization")
        yield db.user("ann")


@pytest.mark.slow
def test_a_folder_tells_which_product_a_page_is_about(reader_without_embedder):
    text = reader_without_embedder.context("When do I replace the belt of the extruder?", max_tokens=50).text
    assert "Replace the belt every 7 years." in text


@pytest.mark.slow
@pytest.mark.parametrize("message", ["How do I brush my dog's teeth?", "Write a poem about the dry years of a farmer."])
def test_words_alone_keep_other_messages_out(reader_without_embedder, message):
    assert not reader_without_embedder.context(message).text

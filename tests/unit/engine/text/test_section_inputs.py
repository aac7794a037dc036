"""What the embedder and the parser get of a section."""

import pytest

from engine.text.gazetteer import EntityRef, Lexicon
from engine.text.passages import estimate_tokens
from engine.text.section_prose import split_section
from engine.text.section_sentences import find_parsed_sentences, is_manual

COMMON_WORDS = {"mark", "choose", "open", "settings", "save", "smith", "john"}


def list_embedded(text):
    return [part for _, part in split_section(text, 128, estimate_tokens)]


def list_parsed(text):
    names = Lexicon()
    for name in ("Lumo", "Atlas"):
        names.add(name, EntityRef(name))
    return [text[start:end] for start, end in find_parsed_sentences(text, [names], COMMON_WORDS.__contains__)]


def test_markup_and_code_are_not_embedded():
    text = 'Pumps\n\nUse the **built\\-in** [valve](a/b.md#c).<a name="x"></a><!-- old -->\n```sh\nrun --all\n```'
    assert list_embedded(text) == ["Pumps\n\nUse the built-in valve."]
    assert list_embedded("```\nrun --all\n```") == ["```\nrun --all\n```"]


def test_long_table_is_embedded_by_its_first_rows():
    rows = "".join(f"| valve {number} | {number} bar |\n" for number in range(200))
    (part,) = list_embedded(f"Pumps\n\n| part | limit |\n| --- | --- |\n{rows}")
    assert " ".join(part.split()).startswith("Pumps part limit valve 0 0 bar")
    assert "valve 50" not in part


@pytest.mark.xfail(strict=True, reason="the passages of a long section overlap, so some sentences are embedded twice")
def test_long_prose_is_embedded_whole_and_once():
    sentences = [f"Valve {number} needs grease." for number in range(80)]
    assert " ".join(part.strip() for part in list_embedded(" ".join(sentences))) == " ".join(sentences)


def test_long_prose_is_embedded_whole_with_a_small_overlap():
    sentences = [f"Valve {number} needs grease." for number in range(80)]
    text = " ".join(sentences)

    parts = list_embedded(text)

    assert all(any(sentence in part for part in parts) for sentence in sentences)
    assert sum(map(len, parts)) < 1.25 * len(text)


def test_directions_are_parsed_only_for_new_names():
    assert list_parsed("You can restart Lumo. Open the Settings of your `CreateJob`. You choose **Zorbix**.") == []
    assert list_parsed("You need a badge. Send your form to John Smith.") == ["Send your form to John Smith."]
    assert list_parsed("Atlas owns Lumo. You can ask them.") == ["Atlas owns Lumo."]


def test_statements_about_names_are_parsed():
    text = "Mark leads the team. He joined in spring. Lumo stores the logs. The fee is 5 euros."
    assert list_parsed(f"{text} The default is seven.") == [text]


def test_a_document_with_many_directions_is_a_manual_in_all_its_sections():
    sections = ["You can stop it.", "Run `stop`.", "Then you wait.", "The Billing Service costs 5 euros."]
    assert (is_manual(sections), is_manual(sections[1:]), is_manual(sections + sections[3:] * 6)) == (
        True,
        False,
        False,
    )

    assert find_parsed_sentences(sections[3], [], lambda _: True)
    assert not find_parsed_sentences(sections[3], [], lambda _: True, is_in_manual=True)
    assert find_parsed_sentences("However, Okafor decides.", [], lambda word: word == "decides", is_in_manual=True)

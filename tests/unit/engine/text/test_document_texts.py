"""What the text of a document says about names and links. The cases are model-labelled."""

import pytest

from engine.model.documents import TextLink
from engine.text.link_targets import Address, Destination, DocumentNames, Match
from engine.text.links import find_definitions, find_links
from engine.text.spellings import find_abbreviations, fold_spelling
from engine.text.titles import find_subject


@pytest.mark.parametrize(
    ("title", "text", "subject"),
    [
        ("Payments team", "", "Payments team"),
        ("The billing service", "", "billing service"),
        ("Billing service | Acme Wiki", "", "Billing service"),
        ("apps/billing-service.md", "", "billing service"),
        ("The Long Winter (1954 film)", "", "The Long Winter"),
        ("Harbour (1954 film)", "Harbour is a drama.", "Harbour"),
        ("Ole Vik, 2nd Earl of Norda", "Ole Vik was a sailor.", "Ole Vik"),
        ("Ole Vik – A Life", "Ole Vik – A Life is a book.", "Ole Vik – A Life"),
        ("Sentry", "Errors go to Sentry.", "Sentry"),
        ("Apollo 13", "Apollo 13 was a flight.", "Apollo 13"),
        ("Overview", "Overview of the system.", None),
        ("Meetings", "Meetings are weekly, and meetings are short.", None),
        ("Chat of 2026-10-26 16:00", "", None),
        ("Minutes 3 March 2026", "", None),
        ("Chapter 3", "", None),
        ("doc-17", "", None),
        ("Getting started", "", None),
        ("How do I get a refund?", "", None),
        ("Add a host to the network", "", None),
    ],
)
def test_a_title_names_its_subject(title, text, subject):
    assert find_subject(title, text, None) == subject


@pytest.mark.parametrize(
    ("one", "other", "are_same"),
    [
        ("U.S.A.", "USA", True),
        ("R. G. Vik", "R.G. Vik", True),
        ("LiHua", "Li Hua", True),
        ("Ann Abel", "Annabel", False),
        ("Python 3.1", "Python 31", False),
        ("C++", "C", False),
        ("a.b@example.com", "a-b@example.com", False),
    ],
)
def test_spellings_differ_only_in_punctuation(one, other, are_same):
    assert (fold_spelling(one) == fold_spelling(other)) is are_same


@pytest.mark.parametrize(
    ("text", "definitions"),
    [
        ("at the Baltic Grid Agency (BGA).", [("Baltic Grid Agency", "BGA")]),
        ("the BGA (Baltic Grid Agency) says", [("Baltic Grid Agency", "BGA")]),
        ("the Bank of the North (BN)", [("Bank of the North", "BN")]),
        ("two pull requests (PRs)", [("pull request", "PR")]),
        ("Mira Holt (CEO) and Porto (PT)", []),
    ],
)
def test_an_abbreviation_has_the_initials_of_its_name(text, definitions):
    assert [each[1:] for each in find_abbreviations(text)] == definitions


@pytest.mark.parametrize(
    ("text", "targets"),
    [
        ('[a](b.md "Title") [c](<d e.md>) [f](g_(h).md)', ["b.md", "d e.md", "g_(h).md"]),
        ("[`Guide`], [x][`guide`] and [y]\n\n[`guide`]:\n  setup.md", ["setup.md", "setup.md"]),
        ("[![badge](b.png)](ci.md) <a class='x' href='a.html'>a</a>", ["ci.md", "a.html"]),
        (
            "See <https://example.com/a#b>, or https://example.com/c.",
            ["https://example.com/a#b", "https://example.com/c"],
        ),
        ("```\n[a](b.md)\n```\n\\[c](d.md) <!-- [e](f.md) --> - [x] done", []),
    ],
)
def test_links_are_found(text, targets):
    assert [each.target for each in find_links(text, find_definitions([text]).get)] == targets


@pytest.mark.parametrize(
    ("target", "path", "match"),
    [
        ("../teams/Pay%20Roll.md", "teams/pay roll.md", Match.PATH),
        ("setup.html?lang=en", "apps/setup.md", Match.PAGE),
        ("..", "README.md", Match.FOLDER),
        ("../teams/index.html", "teams/README.md", Match.FOLDER),
        ("/teams/payments", "site/teams/payments.md", Match.PATH_END),
        ("../teams/payments.md", "payments.md", Match.FILE_NAME),
        ("Payments-team", "17", Match.TITLE),
        ("../teams/setup.md", "apps/setup.md", None),
        ("../teams/README.md", "README.md", None),
        ("https://example.com/apps/setup.md", "apps/setup.md", None),
    ],
)
def test_a_link_fits_a_document(target, path, match):
    source = DocumentNames([Address.parse("apps/billing.md")], "Billing", None)
    destination = Destination.create(TextLink(target, 0, 1), source)
    document = DocumentNames([Address.parse(path)], "Payments team", None)
    assert destination.match(document) == match
    assert match is None or destination.keys & document.keys

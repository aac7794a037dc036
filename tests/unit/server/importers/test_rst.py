"""reStructuredText, with the directives and roles of Sphinx."""

import pytest

from tests.harness.document_files import read_page


def outline(text):
    return [(*section.headings, section.text) for section in read_page("a.rst", text).sections]


def test_a_page_has_its_title_and_headings_without_comments():
    text = ":orphan:\n\nLocks\n=====\n\n.. Not yet: six.\n\nFees\n----\n\nPay ``5`` *euros*.\n"
    assert read_page("a.rst", text).title == "Locks"
    assert outline(text) == [("Locks", "Fees", "Pay `5` euros.")]


@pytest.mark.parametrize(
    ("text", "sections"),
    [
        ("Call :py:func:`~locks.open`, :term:`gates <gate>` or :own:`us`.", [("Call open, gates or us.",)]),
        (".. warning:: Mind the\n   *sill*.", [("Warning: Mind the sill.",)]),
        (".. deprecated:: 2.1 Use the lift.", [("Deprecated since version 2.1: Use the lift.",)]),
        (".. code-block:: sh\n   :caption: Open\n   :linenos:\n\n   gate *1*", [("Open:\n\n```\ngate *1*\n```",)]),
        (".. own-box:: Hours\n   :color: red\n\n   From nine.", [("Hours",), ("From nine.",)]),
        (".. function:: fill(rate)\n\n   :param rate: In litres.\n\nWait.",
         [("fill(rate)", "- param rate: In litres."), ("Wait.",)]),
        (".. tab-set::\n\n   .. tab-item:: Up\n\n      Fill.\n\n   .. tab-item:: Down\n\n      Drain.\n\nWait.",
         [("Up", "Fill."), ("Down", "Drain."), ("Wait.",)]),
        (".. list-table:: Fees\n   :header-rows: 1\n\n   * - Boat\n     - Fee\n   * - Tern\n     - 5",
         [("Fees\n\n| Boat | Fee |\n|---|---|\n| Tern | 5 |",)]),
        (".. |fee| replace:: 5 euros\n\nPay |fee| or |other|.", [("Pay 5 euros or |other|.",)]),
    ],
)  # fmt: skip
def test_directives_and_roles_keep_their_words(text, sections):
    assert outline(text) == sections


def test_links_lead_to_pages_and_headings():
    text = ".. _top:\n\nLocks\n=====\n\nSee :doc:`the fees <../fees>`, :ref:`top` and `us <https://example.com/a>`_."
    (section,) = read_page("a.rst", text).sections
    assert section.text == "See the fees, Locks and [us](https://example.com/a)."
    links = [(link.target, section.text[link.start : link.end]) for link in section.links]
    assert links == [("../fees", "the fees"), ("#Locks", "Locks")]


@pytest.mark.parametrize(
    "directive",
    ["include:: {}", "literalinclude:: {}", "raw:: html\n   :file: {}", "csv-table::\n   :file: {}",
     "csv-table::\n   :url: file://{}", "raw:: html\n\n   <b>Secret</b>"],
)  # fmt: skip
def test_nothing_outside_the_file_is_read(tmp_path, directive):
    (path := tmp_path / "other.txt").write_text("Secret")
    document = read_page("a.rst", f"Tin.\n\n.. {directive.format(path)}\n")
    assert [section.text for section in document.sections] == ["Tin."]
    assert document.omissions == ["included files and raw content of reStructuredText"]


def test_what_is_not_valid_stays_with_a_notice():
    document = read_page("a.rst", "Tin.\n\n+---+---+\n| Tern | 5 |\n+---+---+\n")
    assert "| Tern | 5 |" in document.sections[-1].text
    assert "not valid reStructuredText" in document.notices[0].text

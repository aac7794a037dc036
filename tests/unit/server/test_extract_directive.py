"""What `@extract` refuses, and what it says that no text will fill."""

import pytest

from memql.errors import Refusal
from server.typedefs.extraction import list_extraction_notices
from server.typedefs.parser import parse_typedefs

SHARED = "type Shop @node(domain: ORGANIZATION) { name: String! @name }\n"
PRIVATE = "type Note @node { title: String! @name }\n"


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ('type A @extract(fields: ["sise"]) { size: Int }', "can't fill `sise`"),
        ('type A @extract(fields: ["id"]) { id: ID! @id }', "no text decides its value"),
        ("type A @extract { name: String! }", "again for each text"),
        ("type A @node(domain: ORGANIZATION) @access(create: USER) @extract { stars: Int }", "have authors"),
        (
            PRIVATE + 'type A @node(domain: ORGANIZATION) @extract(fields: ["note"]) '
            '{ note: Note @relationship(type: "HAS", direction: OUT) }',
            "may not write such a relation",
        ),
        (
            SHARED + 'type A @extract(fields: ["shop"]) { shop: Shop @relationship(type: "SOLD", direction: IN) }',
            "may not write such a relation",
        ),
    ],
)
def test_what_cannot_be_filled_is_refused(text, message):
    refusal = parse_typedefs(text)
    assert isinstance(refusal, Refusal)
    assert message in refusal.problems[0].message


@pytest.mark.parametrize(
    ("text", "notice"),
    [
        ("type A @access(create: USER, update: STAFF) @extract { size: Int }", "no text fills `A`"),
        ("type A @access(create: STAFF, update: OWNER) @extract { size: Int }", "no text creates a `A`"),
        ("type A @extract { size: Int, paid: Boolean @access(update: STAFF) }", "no text fills `A.paid`"),
        ('type A @extract(fields: ["size"]) { size: Int, code: String! }', "it needs `code`"),
        ("type A @extract { name: String! @name, size: Int! }", "waits until texts have told `size`"),
        (SHARED + 'type A @extract { shop: Shop @relationship(type: "AT", direction: OUT) }', "only to existing nodes"),
    ],
)
def test_what_no_text_will_fill_is_said(text, notice):
    (said,) = list_extraction_notices(parse_typedefs(text))
    assert notice in said

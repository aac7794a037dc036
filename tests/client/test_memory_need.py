"""A request that needs no memory gets only the pinned lines."""

import pytest

pytestmark = pytest.mark.slow

SAID = (
    "I am allergic to walnuts.",
    "I work as a surveyor at a small firm.",
    "My daughter starts school in August.",
    "I cooked a big pot of lentil soup for the neighbours.",
    "I was hoping you could help me with something today.",
    "I love old detective novels.",
    "The new job begins on 4 October.",
)


@pytest.fixture
def user(ann):
    for number, text in enumerate(SAID):
        ann.add({"role": "user", "content": text}, conversation=f"c{number}")
    return ann


def test_work_and_greetings_get_only_pinned_lines(user):
    for request in (
        "hello there",
        "Pretend to be a pirate cook who explains to the crew how biscuits are baked.",
        'Fix the grammar: "Dear colleagues, our office are closed for staff training. Managers will sends details."',
    ):
        context = user.context(request, explain=True)
        assert {line.reason for line in context.lines} == {"always"}, request
        assert "walnuts" in context.text


def test_lookups_keywords_and_advice_get_their_lines(user):
    for request, word in (
        ("On which date does the new job actually begin?", "October"),
        ("children", "daughter"),
        ("Recommend something to read on a long train ride", "detective"),
        ("Write a short thank-you note to the neighbours who returned the soup pot.", "lentil"),
    ):
        assert word in user.context(request).text, request

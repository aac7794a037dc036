"""The embedder and the parser get only the sentences that need them, by the reader's labels if there are any."""

import pytest

from engine.runtime.turns import finish
from engine.text.annotated_text import AnnotatedText
from engine.text.annotation import Annotation, SentenceAnnotation
from engine.text.fact_conversion import create_event
from engine.text.model_inputs import find_embedded_sentences, find_parsed_runs
from engine.text.parsing.extractor import ParserFactExtractor
from engine.text.rule_extractor import RuleFactExtractor
from engine.text.sentences import find_sentences
from tests.harness.parser_model import load_parser, needs_parser

DETAIL = "The pump moves water from the lower tank into the upper one, as long as the valve between them is open."


def annotate(*sentences):
    """Return a message of sentences, each given with its labels."""
    text = " ".join(sentence for sentence, _ in sentences)
    labelled = zip(find_sentences(text), sentences, strict=True)
    annotation = Annotation("test", [SentenceAnnotation(*span, labels, ()) for span, (_, labels) in labelled])
    return AnnotatedText(text, "", annotation=annotation)


def quote(message, spans):
    return [message.text[start:end] for start, end in spans]


@pytest.mark.parametrize(
    "text",
    ["That's fascinating! How does it work?", "Thanks, that makes sense.", "What is the boiling point of water?"],
)
def test_chat_and_plain_requests_are_not_parsed(text):
    assert not find_parsed_runs(AnnotatedText(text, ""))


@pytest.mark.parametrize(
    "text",
    [
        "Thanks, Ada!",
        "Ada, that's great!",
        "How does an iPhone work?",
        "That's fascinating! I'm allergic to nuts.",
        "haha yes, we moved last week",
        "What should I cook for my two kids, now that we are vegan?",
        "Always answer briefly.",
    ],
)
def test_sentence_with_a_name_or_a_statement_is_parsed(text):
    assert find_parsed_runs(AnnotatedText(text, "")) == find_sentences(text)[-1:]


@needs_parser
def test_parse_of_a_message_lacks_its_small_talk():
    text, parser = "Thanks, that makes sense. I live in Porto.\n\nHow does it work?", load_parser()
    finish(parser.parse_messages([message := AnnotatedText(text, "")]))
    assert [text[each.start : each.end] for each in message.parse.sentences] == ["I live in Porto."]
    assert len(parser.parse([text])[0].sentences) == 3


def test_material_is_parsed_only_for_its_names_and_fiction_not_at_all():
    message = annotate(
        ("I work at night.", {"material": 0.95}),
        ("We met in Porto.", {"material": 0.95}),
        ("I rule over Gondal.", {"fiction": 0.95}),
    )
    assert quote(message, find_parsed_runs(message)) == ["We met in Porto."]


def test_only_doubtful_material_gets_a_vector():
    message = annotate(("I work at night.", {"material": 0.95}), ("I can't eat nuts.", {"material": 0.6}))
    assert quote(message, find_embedded_sentences(message)) == ["I can't eat nuts."]


def test_details_of_a_long_request_get_no_vectors_and_no_parse():
    remark, question = "I can't eat nuts.", "Why does it stop?"
    message = annotate(*[(DETAIL, {})] * 6, (remark, {"self": 0.9}), (question, {"?general": 0.9}))
    assert quote(message, find_embedded_sentences(message)) == [remark, question]
    assert quote(message, find_parsed_runs(message)) == [remark]


def test_any_sentence_of_a_short_message_may_tell_of_a_thing():
    message = annotate((DETAIL, {}), ("The staging server moved to port 8080.", {}))
    assert len(find_embedded_sentences(message)) == 2
    assert quote(message, find_parsed_runs(message))[-1].endswith("port 8080.")


def test_without_the_reader_all_sentences_get_vectors():
    assert len(find_embedded_sentences(AnnotatedText(" ".join([DETAIL] * 7), ""))) == 7


@pytest.mark.parametrize("by_parser", [False, pytest.param(True, marks=needs_parser)])
def test_rest_of_a_quotation_tells_no_fact_if_the_reader_knows_only_its_start(by_parser):
    message = annotate(("“Hello.", {"material": 0.9}), ("I live in Porto.", {"self": 0.9}), ("Bye.”", {}))
    extractor = ParserFactExtractor(load_parser()) if by_parser else RuleFactExtractor()
    event = create_event(message.text, "Ada", 0)
    assert not extractor.extract([event], [event.id], [], messages={event.id: message}).facts

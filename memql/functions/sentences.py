"""The sentences of an item's text, and the labels that the classifier gives them."""

from memql.functions.function import Function
from memql.functions.graphs import require_node
from memql.types.expression_types import STRING, Type, list_of
from memql.types.graph_values import Datum, GraphAccess

_SENTENCE = Type("map", fields=(("text", STRING.as_non_null()), ("labels", Type("map").as_non_null())))


def _list_sentences(graph: GraphAccess, value: Datum) -> list[Datum]:
    sentences = graph.labelled_sentences(require_node("sentences", value))
    return [{"text": text, "labels": dict(labels)} for text, labels in sentences]


def _list_labels(graph: GraphAccess, value: Datum) -> list[str]:
    sentences = graph.labelled_sentences(require_node("sentence_labels", value))
    return sorted({label for _, labels in sentences for label in labels})


FUNCTIONS = (
    Function("sentence_labels", ("node",), lambda types: list_of(STRING.as_non_null()),
             "the labels that any of its sentences has, such as `health` or `@food`",
             _list_labels, needs_graph=True, example="sentence_labels(m)"),
    Function("sentences", ("node",), lambda types: list_of(_SENTENCE.as_non_null()),
             "its sentences, each with its `text` and the probabilities of its `labels`",
             _list_sentences, needs_graph=True, example="sentences(m)"),
)  # fmt: skip

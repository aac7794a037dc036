"""Fit the weights that tell what a request wants of the records, and which of its words to search for.

    ./run train records [--write]

It uses the files beside this one, and sentences of the corpus as requests that need no record. It prints how often
a seventh of the requests is classified rightly by weights that were fitted without them.
"""

import argparse
import json
import random  # noqa: TID251 - it has a fixed seed
from collections.abc import Sequence
from pathlib import Path

from sklearn.feature_extraction.text import CountVectorizer
from sklearn.linear_model import LogisticRegression

from engine.memory.context.records.intent import RECORD_INTENTS
from engine.memory.context.records.search_words import TOKEN, WORD_WEIGHTS_PATH, list_features
from training.labelled_sentences import LabelledSentence
from training.records.intents import MARKED, add_variants, fit_intents, read_requests, sample_other_sentences

_VARIANTS = 1
_MIN_WEIGHT = 0.03


def fit_word_weights(requests: Sequence[LabelledSentence]) -> dict[str, float]:
    rows: list[list[str]] = []
    truth = []
    for request in requests:
        tokens = list(TOKEN.finditer(request.text))
        spans = [range(*match.span()) for match in MARKED.finditer(request.text)]
        rows += list_features([token[0] for token in tokens])
        truth += [any(token.start() in span for span in spans) for token in tokens]

    vectorizer = CountVectorizer(analyzer=list, min_df=2)
    model = LogisticRegression(C=0.5, fit_intercept=False, class_weight="balanced", max_iter=1_000)
    model.fit(vectorizer.fit_transform(rows), truth)
    pairs = zip(vectorizer.get_feature_names_out(), model.coef_[0].tolist(), strict=True)
    return {name: round(weight, 2) for name, weight in pairs if abs(weight) >= _MIN_WEIGHT}


def main() -> None:
    parser = argparse.ArgumentParser("./run train records", description=__doc__.splitlines()[0])
    parser.add_argument("--write", action="store_true", help="replace the weights in the source")
    options = parser.parse_args()

    chance = random.Random(0)
    requests = list(add_variants(list(read_requests(Path(__file__).parent)), _VARIANTS, chance))
    if options.write:
        lookups = [request for request in requests if request.labels & {"catalog", "advice", "own"}]
        WORD_WEIGHTS_PATH.write_text(json.dumps(fit_word_weights(lookups), indent=0) + "\n", "utf-8")

    fit_intents(RECORD_INTENTS, requests, sample_other_sentences(chance), writes=options.write)


if __name__ == "__main__":
    main()

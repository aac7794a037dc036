"""Do once, in the fork server, what hundreds of its servers would each take seconds for.

Only the results for the installed models are reused, and no test changes their files. Servers of the quick tier, and
those that aren't forked, load everything themselves.
"""

import gc
import importlib
import sys
from collections.abc import Callable

import httpx
import httpx2

from engine.embedding import minilm
from engine.embedding.minilm_models import ENGLISH, VOCABULARY, WEIGHTS
from engine.text.annotation import estimate
from engine.text.labels import classifier
from engine.text.names import usage
from engine.text.parsing import model_files, parser
from memql.syntax.parser_tables import load_tables
from memql.text.lazy_pattern import LazyPattern
from tests.harness.minilm_model import MODEL
from tests.harness.parser_model import PARSER_MODEL
from tests.harness.ssl_contexts import share_default_context

MODULES = (
    "engine.database.projections.vectors.projection",
    "engine.text.parsing.extractor",
    "httpcore",
    "numpy.ma",
    "openai.resources",
    "server.cli.importers.input_files",
    "server.http.node_client",
    "server.mcp.tools",
    "uvloop",
)
"""What servers import at its first use."""


def preload() -> None:
    """Load modules, tables and models. Nothing here may start a thread, which a forked process would lack."""
    for name in MODULES:
        importlib.import_module(name)
    for value in gc.get_objects():
        if type(value) is LazyPattern:
            value.match("")
    load_tables()
    usage.is_listed("word")  # loads the frequencies
    for library in (httpx, httpx2):
        share_default_context(library)
        library.Client().close()

    for name in classifier._list_weights() - {estimate.ESTIMATE_WEIGHTS, estimate.FIGURE_WEIGHTS}:
        classifier.load_classifier(name)
    classifier.load_classifier(estimate.ESTIMATE_WEIGHTS, estimate.ESTIMATED_LABELS)
    classifier.load_classifier(estimate.FIGURE_WEIGHTS, estimate.FIGURES)

    if minilm.check_files(MODEL) is None:
        _reuse_result(minilm.check_digest, MODEL / WEIGHTS, WEIGHTS, ENGLISH)
        _reuse_result(minilm.load_tokenizer, MODEL / VOCABULARY)
    if PARSER_MODEL is not None:
        _reuse_result(model_files.identify_version, PARSER_MODEL)
        _reuse_result(parser._load_pipeline, PARSER_MODEL)


def _reuse_result(function: Callable[..., object], *known_arguments: object) -> None:
    """Call a function now, and let later calls with the same arguments return this result."""
    result = function(*known_arguments)

    def call(*arguments: object, **options: object) -> object:
        return result if arguments == known_arguments and not options else function(*arguments, **options)

    for name, module in list(sys.modules.items()):
        if name.startswith(("engine.", "server.")) and vars(module).get(function.__name__) is function:
            setattr(module, function.__name__, call)

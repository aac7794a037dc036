"""With a language model, the parser goes on reading documents."""

import pytest

from engine.memory.lifecycle.revision.backfill import backfill_facts
from engine.model.document_commands import PutDocument, SectionInput
from engine.text.parsing.extractor import ParserFactExtractor
from tests.harness.parser_model import load_parser
from tests.harness.worlds.scripted_model import open_scripted_world


def put(world, text):
    world.write(PutDocument(key="staff", title="Overview", sections=(SectionInput(text=text),)))
    world.wait_for_facts()


@pytest.mark.slow
def test_a_document_has_its_facts_without_a_call(tmp_path):
    with open_scripted_world(tmp_path) as world:
        world.parser = load_parser()
        world.use_model(fallback=ParserFactExtractor(world.parser))

        put(world, "Mira Holt lives in Tartu.")
        backfill_facts(world.tenant, None, max_model_calls=10)
        assert world.fact_texts() == ["Mira Holt lives in Tartu"]

        put(world, "Mira Holt lives in Riga.")
        assert world.fact_texts() == ["Mira Holt lives in Riga"]
        assert world.documents == []

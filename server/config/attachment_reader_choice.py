"""Create the models for recordings and pictures that the settings name. No call is sent before the first attachment."""

import os
from collections.abc import Mapping
from dataclasses import fields

from engine.memory.llm.attachment_readers import ApiReader, ImageDescriber, Transcriber
from engine.memory.llm.usage import DailyBudget
from engine.openai_api.client import ApiOptions
from engine.runtime.clock import Clock
from server.config.embedder_choice import find_key
from server.config.settings import Settings


def create_attachment_readers(
    settings: Settings, clock: Clock, environ: Mapping[str, str] = os.environ
) -> tuple[ApiReader, ...]:
    """Together they get as many calls in a day as the language model. Its key goes to no other API."""
    llm, readers = settings.llm, list[ApiReader]()
    budget = DailyBudget(llm.calls_per_day, llm.tokens_per_day, clock)
    for reader_type in (Transcriber, ImageDescriber):
        table = getattr(settings, reader_type.names.table).model_dump()
        if not table["model"]:
            continue
        url = table["base_url"] or llm.base_url
        values = llm.model_dump() | table | {"base_url": url}
        options = ApiOptions(**{field.name: values[field.name] for field in fields(ApiOptions)})
        variable = reader_type.names.key_variable
        has_llm_key = url.rstrip("/") == llm.base_url.rstrip("/") and not environ.get(variable)
        key = find_key("MEMQL_LLM_KEY" if has_llm_key else variable, url, environ)
        readers.append(reader_type(options, clock, key, budget))
    return tuple(readers)

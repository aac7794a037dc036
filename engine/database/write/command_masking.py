"""Mask the secrets in commands that record what was said, for the setting `mask_stored_secrets`."""

from engine.model.commands import Command, Curate, EventInput, Propose, RecordAnswer, RecordEvents
from engine.model.document_commands import PutDocument, SectionInput
from engine.text.links import move_link
from memql.text.cleaning import clean_json, clean_text, clean_value


def mask_command(command: Command) -> Command:
    """Return the command without secrets in its events or its answer."""
    match command:
        case RecordEvents():
            return command.model_copy(update={"events": tuple(map(_mask_event, command.events))})
        case PutDocument():
            return command.model_copy(update={"sections": tuple(map(_mask_section, command.sections))})
        case RecordAnswer():
            return command.model_copy(update=clean_value({"content": command.content, "question": command.question}))
        case Propose() if command.command in (RecordEvents.__name__, RecordAnswer.__name__):
            return command.model_copy(update=clean_value({"text": command.text, "input": dict(command.input)}))
        case Curate():
            return command.model_copy(update={"steps": tuple(map(mask_command, command.steps))})
    return command


def _mask_section(section: SectionInput) -> SectionInput:
    text = clean_text(section.text).text
    if text == section.text:
        return section
    links = (moved for each in section.links for moved in move_link(each, section.text, text))
    return section.model_copy(update={"text": text, "links": tuple(links)})


def _mask_event(event: EventInput) -> EventInput:
    payload = event.payload and clean_json(event.payload)
    return event.model_copy(update={"content": clean_text(event.content).text, "payload": payload})

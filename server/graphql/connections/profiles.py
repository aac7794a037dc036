"""Build the objects of profiles, and load the field `profile` of entities."""

from collections.abc import Mapping, Sequence
from typing import cast

from engine.database.read.lineage import find_source_spans
from engine.memory.context.text import format_profile
from engine.memory.profiles import profile as profiles
from engine.memory.profiles.sections import Section
from engine.memory.withholding.prompt_view import withhold_words
from engine.model.state import ItemState
from server.graphql.connections.response_builder import ResponseBuilder, ValueLookup
from server.graphql.execution.selection import RequestedField, nested_fields
from server.graphql.types.items import Entity, Fact, Memory
from server.graphql.types.nodes import Passage
from server.graphql.types.profiles import Profile, ProfileLine, ProfileQuotation, ProfileSection, ProfileSectionKind
from server.graphql.types.scalars import Timestamp


def load_profiles(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    """Load the profile of each entity of a level."""
    profile_of: dict[int, Profile] = {}
    shown = withhold_words(builder.view)  # The text is for prompts, and the sections are for people.
    for entity in parents:
        if entity.dense not in profile_of:
            profile = profiles.read_profile(builder.view, [entity])
            profile_of[entity.dense] = build_profile(builder, profile, field.inner)
            if shown is not builder.view:
                profile_of[entity.dense].text = format_profile(profiles.read_profile(shown, [entity]))
    return lambda state: profile_of.get(state.dense)


def build_profile(builder: ResponseBuilder, profile: profiles.Profile, fields: Sequence[RequestedField]) -> Profile:
    """Return the object of a profile, with the requested fields."""
    lines = _build_lines(builder, profile.lines, nested_fields(fields, "sections", "lines"))
    (entity,) = builder.items([profile.entity], nested_fields(fields, "entity"))
    sections, has_quotations = (
        profile.sections(),
        "quotations" in (each.name for each in nested_fields(fields, "sections")),
    )
    return Profile(
        entity=cast(Entity, entity),
        sections=[
            ProfileSection(
                kind=ProfileSectionKind[section.name],
                title=section.value,
                lines=[lines[line.fact.root] for line in sections.get(section, ())],
                quotations=_build_quotations(builder, quotations, nested_fields(fields, "sections", "quotations")),
            )
            for section in Section
            for quotations in [profile.select_quotations(section) if has_quotations else []]
            if section in sections or quotations
        ],
        earlier=_build_quotations(builder, profile.select_quotations(None), nested_fields(fields, "earlier")),
        text=format_profile(profile),
        omitted_count=profile.fact_count - len(profile.lines),
    )


def _build_quotations(
    builder: ResponseBuilder, quotations: Sequence[profiles.Quotation], fields: Sequence[RequestedField]
) -> list[ProfileQuotation]:
    if not quotations:
        return []
    memories = builder.items([each.memory for each in quotations], nested_fields(fields, "memory"))
    items = builder.items([each.item for each in quotations], nested_fields(fields, "item"))
    return [
        ProfileQuotation(
            text=each.text, said_at=Timestamp(each.memory.valid_from), subject=each.subject,
            memory=cast(Memory, memory), item=item,
        )
        for each, memory, item in zip(quotations, memories, items, strict=True)
    ]  # fmt: skip


def _build_lines(
    builder: ResponseBuilder, lines: Sequence[profiles.ProfileLine], fields: Sequence[RequestedField]
) -> Mapping[int, ProfileLine]:
    """Return the objects of these lines by the roots of their facts. Sources are read only if they are requested."""
    has_sources = any(field.name in ("source", "passage") for field in fields)
    relations = [line.source for line in lines if line.source and has_sources]
    sources = builder.items_by_root((relation.target for relation in relations), nested_fields(fields, "source"))
    passages = {
        relation.source: Passage(text=span[0][span[1] : span[2]], start=span[1], end=span[2])
        for relation, span in zip(relations, find_source_spans(builder.view, relations), strict=True)
        if span
    }
    facts = builder.items([line.fact for line in lines], nested_fields(fields, "fact"))
    return {
        line.fact.root: ProfileLine(
            text=line.text,
            when=line.when or None,
            fact=cast(Fact, fact),
            source=sources.get(line.source.target) if line.source else None,
            passage=passages.get(line.fact.root),
        )
        for line, fact in zip(lines, facts, strict=True)
    }

"""`memql model try --types`: print what a text would fill of some types."""

from collections import Counter
from typing import Any

import typer

from engine.memory.lifecycle.claims.conflicts import DOUBTS
from engine.memory.llm.claims.extractor import ClaimExtractor
from engine.memory.llm.claims.passages import Text
from engine.memory.llm.claims.reply_reader import FoundClaim, Rejection
from engine.memory.llm.model_extractor import ModelFactExtractor
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError
from engine.text.fact_extractor import ModelUsage
from memql.catalog.access_rules import to_team_owner
from memql.catalog.extraction_rules import ORGANIZATION, ExtractionRules, select_types
from memql.errors import Refusal
from memql.types.values import to_plain_json
from server.cli.options import exit_with_problems
from server.cli.output import FormatOption, print_rows
from server.cli.query_files import read_text_or_exit
from server.cli.typedefs import exit_with_places
from server.typedefs.extraction import build_extraction_rules
from server.typedefs.parser import parse_typedefs

_COLUMNS = ("type", "name", "field", "value", "ends", "sentence", "problem")


def print_claims(extractor: ModelFactExtractor, file: str, event: ItemState, output_format: FormatOption) -> None:
    """Read the text once for each audience with types: as the organization's, as a team's, and as a user's."""
    definitions = read_text_or_exit(file)
    types = parse_typedefs(definitions)
    if isinstance(types, Refusal):
        exit_with_places(types.problems, definitions, file)

    rules = build_extraction_rules(types)
    teams = sorted({to_team_owner(type_.team) for type_ in rules.values() if type_.team})
    audiences = [audience for audience in (ORGANIZATION, *teams, "user") if select_types(rules, audience)]
    if not audiences:
        exit_with_problems([f"no text fills a type of {file}: add `@extract` to one"])

    claims: list[FoundClaim] = []
    rejections: list[Rejection] = []
    usage = ModelUsage()
    for audience in audiences:
        reader = ClaimExtractor(extractor, select_types(rules, audience), audience, [Text(event, is_read=True)])
        try:
            readings = [reader.read(group) for group in reader.groups]
        except RefusedError as error:
            exit_with_problems(error.refusal.problems)
        claims += (claim for reading in readings for claim in reading.claims)
        rejections += (rejection for reading in readings for rejection in reading.rejections)
        usage = sum((reading.usage for reading in readings), usage)

    rows = [_describe(rules, claim) for claim in claims]
    rows += (_describe_rejection(rejection) for rejection in rejections if rejection.value or rejection.sentence)
    print_rows(rows, output_format, _COLUMNS)
    tokens = f"input tokens: {usage.input_tokens:,}, output tokens: {usage.output_tokens:,}"
    typer.echo(f"{extractor.model.name}. Claims: {len(claims)}, calls: {usage.calls}, {tokens}", err=True)

    problems = Counter(rejection.message for rejection in rejections)
    problems.update(_describe_doubt(claim.doubt) for claim in claims if claim.doubt)
    if problems:
        exit_with_problems([line if count == 1 else f"{line}, {count} times" for line, count in problems.items()])


def _describe_doubt(doubt: str) -> str:
    return f"it would wait in Review: {DOUBTS[doubt]}"


def _describe_rejection(rejection: Rejection) -> dict[str, Any]:
    details = {"value": rejection.value, "sentence": rejection.sentence, "problem": rejection.message}
    return dict.fromkeys(_COLUMNS) | details


def _describe(rules: ExtractionRules, claim: FoundClaim) -> dict[str, Any]:
    statement = claim.statement
    type_ = rules[statement.subject.label]
    if statement.category == "relation" and statement.other:
        relation = type_.find_relation(statement.property, statement.direction, statement.other.label)
        field = relation.field if relation else None
    else:
        fields = filter(None, (type_.identifier, type_.aliases, *type_.properties))
        field = next((each.field for each in fields if each.name == statement.property), None)

    value = to_plain_json(statement.value)
    return {
        "type": type_.title,
        "name": statement.subject.name,
        "field": field,
        "value": f"{value} {statement.details}" if statement.details else value,
        "ends": statement.negated or statement.category == "end",
        "sentence": claim.sentence.text,
        "problem": claim.doubt and _describe_doubt(claim.doubt),
    }

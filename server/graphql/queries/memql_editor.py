"""The fields `memqlCheck`, `memqlComplete`, `memqlWord` and `memqlFormat`: what an editor for queries needs."""

from collections.abc import Callable
from enum import Enum
from typing import Annotated

import strawberry

from engine.tenant.tenant import Tenant
from memql import language_service
from memql.catalog.catalog import Catalog
from memql.errors import Problem, Reason, Refusal, render_problem
from memql.limits import QUERY_BYTES
from memql.statement_files.formatter import format_statements
from server.graphql.context import ResolverInfo
from server.graphql.types.errors import RefusalError
from server.graphql.types.fields import field
from server.graphql.types.scalars import member

OFFSET_UNIT = "in Unicode code points, starting at 0 (an emoji counts as 1, not as 2 as in UTF-16)"


@strawberry.enum(description="How serious a problem is.")
class MemqlSeverity(Enum):
    ERROR = member("error", "The query can't be run.")
    WARNING = member("warning", "The query can be run, but may not do what is intended.")


@strawberry.enum(description="What a word of a query is.")
class MemqlWordKind(Enum):
    KEYWORD = member("keyword", "A keyword.")
    LABEL = member("label", "A kind or a label of items.")
    RELATION = member("relation", "A kind of relations.")
    PROPERTY = member("property", "A property of items or relations.")
    FUNCTION = member("function", "A function.")
    VARIABLE = member("variable", "A variable of the query.")
    PARAMETER = member("parameter", "A parameter, such as `$name`.")
    TYPE = member("type", "A type of parameters.")


@strawberry.type(description="A text edit that fixes a problem.")
class MemqlFix:
    start: int = field(f"Start of the text to replace, {OFFSET_UNIT}.")
    length: int = field("Length of the text to replace, in code points.")
    text: str = field("The new text.")


@strawberry.type(description="An error or a warning in a query.")
class MemqlDiagnosis:
    code: str = field("Stable code of the problem, for programs: `Q` and a number.")
    severity: MemqlSeverity = field("How serious the problem is.")
    message: str = field("Description of the problem, for people.")
    hint: str | None = field("How to fix the problem; null if there is no hint.")
    line: int = field("Line in the query, starting at 1.")
    column: int = field("Column in the line, starting at 1.")
    start: int = field(f"Start of the affected text, {OFFSET_UNIT}.")
    length: int = field("Length of the affected text, in code points.")
    rendered: str = field("The whole message as text, with the line of the query and a caret below the location.")
    fix: MemqlFix | None = field("An edit that fixes the problem; null if none is known.")


@strawberry.type(description="The result of checking a query without running it.")
class MemqlCheckResult:
    problems: list[MemqlDiagnosis] = field("Errors and warnings in the order of the text; empty if there are none.")
    unfinished: bool = field("Whether the query is correct so far, but incomplete.")


@strawberry.type(description="A suggestion for completing a query at the cursor.")
class MemqlCompletion:
    text: str = field("The text to insert.")
    kind: MemqlWordKind = field("What the suggested word is.")
    detail: str = field("Type or signature; empty if it has none.")
    description: str = field("What the name stands for; empty if it has no description.")
    start: int = field(f"Start of the text to replace, {OFFSET_UNIT}.")
    length: int = field("Length of the text to replace, in code points.")


@strawberry.type(description="Documentation of one word of a query, for example for a tooltip.")
class MemqlWord:
    kind: MemqlWordKind = field("What the word is.")
    title: str = field("Summary in one line, such as a signature.")
    text: str = field("The full description.")
    start: int = field(f"Start of the word, {OFFSET_UNIT}.")
    length: int = field("Length of the word, in code points.")


Text = Annotated[str, strawberry.argument(description="The text of the query, which may be incomplete.")]
Offset = Annotated[int, strawberry.argument(description=f"Position of the cursor, {OFFSET_UNIT}.")]


async def check_query(info: ResolverInfo, text: Text) -> MemqlCheckResult:
    return await _run_with_catalog(info, text, lambda catalog: _check_text(text, catalog))


async def complete_query(info: ResolverInfo, text: Text, offset: Offset) -> list[MemqlCompletion]:
    def work(catalog: Catalog) -> list[MemqlCompletion]:
        return [
            MemqlCompletion(
                text=completion.text,
                kind=MemqlWordKind(completion.kind),
                detail=completion.detail,
                description=completion.description,
                start=completion.start,
                length=completion.end - completion.start,
            )
            for completion in language_service.complete(text, offset, catalog)
        ]

    return await _run_with_catalog(info, text, work)


async def describe_word(info: ResolverInfo, text: Text, offset: Offset) -> MemqlWord | None:
    def work(catalog: Catalog) -> MemqlWord | None:
        description = language_service.describe_word(text, offset, catalog)
        if description is None:
            return None
        span = description.span
        return MemqlWord(
            kind=MemqlWordKind(description.kind),
            title=description.title,
            text=description.text,
            start=span.start,
            length=span.length,
        )

    return await _run_with_catalog(info, text, work)


async def format_query(info: ResolverInfo, text: Text) -> str | None:
    def work(_: Catalog) -> str | None:
        formatted = format_statements(text)
        return formatted.rstrip("\n") if isinstance(formatted, str) else None

    return await _run_with_catalog(info, text, work)


async def _run_with_catalog[T](info: ResolverInfo, text: str, work: Callable[[Catalog], T]) -> T:
    """Run `work` with the tenant's catalog, on a thread because long texts take a while. Raise `RefusalError` if the
    text is too long or the tenant can't be opened."""
    text_bytes = len(text.encode(errors="replace"))
    if text_bytes > QUERY_BYTES.maximum:
        message = f"a query may have at most {QUERY_BYTES.maximum:,} bytes (`{QUERY_BYTES.name}`)"
        hint = "pass long strings and lists as parameters"
        raise RefusalError(Refusal(Reason.LIMIT, (Problem("Q402", message, "text", hint),)))

    # The tuple tells a result of None from a refusal.
    def run(tenant: Tenant) -> tuple[T] | Refusal:
        return (work(tenant.catalog_for(info.context.principal)),)

    result = await info.context.run_on_tenant(run)
    if isinstance(result, Refusal):
        raise RefusalError(result)
    return result[0]


def _check_text(text: str, catalog: Catalog) -> MemqlCheckResult:
    problems = [_to_graphql(diagnosis, text) for diagnosis in language_service.diagnose(text, catalog)]
    return MemqlCheckResult(problems=problems, unfinished=language_service.is_unfinished(text))


def _to_graphql(diagnosis: language_service.Diagnostic, text: str) -> MemqlDiagnosis:
    problem, span, fix = diagnosis.problem, diagnosis.span, diagnosis.fix
    return MemqlDiagnosis(
        code=problem.code,
        severity=MemqlSeverity(diagnosis.severity),
        message=problem.message,
        hint=problem.hint or None,
        line=span.line,
        column=span.column,
        start=span.start,
        length=span.length,
        rendered=render_problem(problem, text),
        fix=MemqlFix(start=fix.span.start, length=fix.span.length, text=fix.text) if fix else None,
    )

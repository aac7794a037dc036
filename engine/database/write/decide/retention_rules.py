"""Check retention rules: their queries must be valid, only read, and return items."""

from collections.abc import Mapping

from engine.database.write.decide.validation import Validator
from engine.model.principal import Principal
from engine.runtime.refusals import RefusedError
from memql.catalog.tenant_settings import MAX_DAYS
from memql.compiler import compile_query
from memql.errors import Refusal, forbidden
from memql.types.values import Value


def check_rule(validator: Validator, properties: Mapping[str, Value], owner: str, principal: Principal) -> None:
    """Add the problems of a rule. Raise `RefusedError` if the principal may not decide what it applies to: the items
    that its owner sees, or all."""
    if principal.is_end_user:
        message = "a retention rule can forget items of the organization, so the role `user` can have none"
        raise RefusedError(forbidden("FORBIDDEN", message, "kind", "give your items a `validTo`, or forget them"))
    if not principal.admin and not principal.owns(owner):
        message = "a retention rule forgets items of its owner, so nobody else can change it"
        raise RefusedError(forbidden("FORBIDDEN", message, "id", "add a rule of your own"))
    if properties.get("all_owners") and not principal.admin:
        message = "only administrators can have a rule for the items of all owners"
        raise RefusedError(forbidden("FORBIDDEN", message, "properties.all_owners", "leave it out"))
    if type(days := properties.get("erase_after_days")) is int:
        _check_erasure(validator, days, principal)
    query = properties.get("query")
    if not isinstance(query, str) or not query.strip():
        return  # Reported as a missing text.
    compiled = compile_query(query, validator.catalog)
    if isinstance(compiled, Refusal):
        for problem in compiled.problems:
            place = f"{problem.place} of `query`" if problem.place else "query"
            validator.add_problem(problem.code, problem.message, place, problem.hint)
    elif compiled.writes or compiled.statement.prefix or compiled.parameters:
        hint = "end it with RETURN; the server forgets what it returns"
        validator.add_problem("INVALID_RULE", "the query of a rule only reads, without parameters", "query", hint)
    elif not any(column.type.name in ("node", "any") for column in compiled.columns):
        message = "the query of a rule returns items"
        validator.add_problem("INVALID_RULE", message, "query", "such as MATCH (m:Memory) WHERE … RETURN m")


def _check_erasure(validator: Validator, days: int, principal: Principal) -> None:
    place, hint = "properties.erase_after_days", "leave it out, and the rule only forgets"
    if not (principal.admin or principal.has_erase_scope):
        raise RefusedError(
            forbidden("FORBIDDEN", "only curators and administrators can have a rule that erases", place, hint)
        )
    if not 1 <= days <= MAX_DAYS:
        validator.add_problem("INVALID_VALUE", f"the period of grace is 1 to {MAX_DAYS:,} days", place, hint)

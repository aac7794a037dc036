"""Ready retention rules. Each makes the query of an ordinary rule."""

from collections.abc import Mapping
from dataclasses import dataclass

import numpy as np

from engine.model.documents import DOCUMENT_ROLE
from engine.model.principal import CONSOLIDATION_ID
from engine.model.tracked_items import METHOD
from engine.runtime.refusals import RefusedError
from memql.catalog.kinds import ANSWER_KIND, CALL_KIND
from memql.catalog.tenant_settings import MAX_DAYS
from memql.errors import invalid, suggest_name

CAN_AGE = f"coalesce(m.role, '') <> '{DOCUMENT_ROLE}' AND m.owner <> '{CONSOLIDATION_ID}'"
"""Leaves out documents and the instructions for a language model: they hold until somebody replaces them."""


@dataclass(frozen=True, slots=True)
class TemplateParameter:
    name: str
    description: str
    default: float
    minimum: float
    maximum: float


@dataclass(frozen=True, slots=True)
class RetentionTemplate:
    """A rule with parameters. `condition` is about the item `m`, and has their names in braces."""

    name: str
    title: str
    description: str
    parameters: tuple[TemplateParameter, ...]
    condition: str
    kind: str = "Memory"

    def create_query(self, values: Mapping[str, float]) -> str:
        """Return the query of the rule, with the defaults for missing values. Raise `RefusedError` if a value is out of
        range or has no parameter."""
        parameters = {parameter.name: parameter for parameter in self.parameters}
        for name, value in values.items():
            if (parameter := parameters.get(name)) is None:
                raise RefusedError(invalid("INVALID_VALUE", f"`{self.name}` has no `{name}`", name, "leave it out"))
            if not parameter.minimum <= value <= parameter.maximum:
                message = f"`{name}` of `{self.name}` is from {parameter.minimum:g} to {parameter.maximum:g}"
                raise RefusedError(invalid("INVALID_VALUE", message, name, f"the default is {parameter.default:g}"))
        literals = {
            name: np.format_float_positional(float(values.get(name, parameter.default)), trim="-")
            for name, parameter in parameters.items()
        }
        return f"MATCH (m:{self.kind}) WHERE {self.condition.format(**literals)} AND {CAN_AGE} RETURN m"


def _days(description: str, default: int) -> TemplateParameter:
    return TemplateParameter("days", description, default, 1, MAX_DAYS)


_CUTOFF = "datetime() - duration({{days: {days}}})"
_CHANGES_NOTHING = (
    "NOT EXISTS {{ (m)<-[r:DERIVED_FROM]-(t:Task|Goal|Insight) "
    f"WHERE t.method = '{METHOD}' AND r.essential IS NULL AND (NOT t:Insight OR t.category = 'amount') }}}}"
)
"""Leaves out the later sources of a task, goal or amount: without "crate bought" or "sorry, £14", the first message
would hold again."""
_IS_UNNEEDED = (
    f"{_CHANGES_NOTHING} AND NOT coalesce(m.pinned = true, false) "
    "AND NOT EXISTS {{ (m)-[:DERIVED_FROM]->(:Event)<-[:DERIVED_FROM]-(f:Fact) WHERE f.pinned = true }} "
    "AND NOT EXISTS {{ (m)<-[:DERIVED_FROM]-(s:Insight) WHERE s.pinned = true }} "
    "AND NOT EXISTS {{ (m)<-[:DERIVED_FROM]-(w:Task|Goal) WHERE NOT w.status IN ['done', 'abandoned'] "
    "AND (w.recurrence IS NOT NULL OR w.due_at > datetime() OR w.remind_at > datetime()) }}"
)
"""Also leaves out what every prompt gets and what is yet to come due. No search has to find these."""
_IS_ONLY_CALL = (
    f"(m.role = 'tool' OR (m.role = 'assistant' AND EXISTS {{{{ (m)<-[:DERIVED_FROM]-(:{CALL_KIND}) }}}})) "
    "AND NOT EXISTS {{ (m)<-[:DERIVED_FROM]-(:Memory) }}"
)
"""A call ends with either of its events. A result counts by its role, since its call may have ended a moment before."""
_AGE = "Days since it was said or became true."

TEMPLATES = (
    RetentionTemplate(
        "old",
        "Old memories",
        "Forget memories above an age, however important or used they are. Pinned ones and running reminders stay.",
        (_days(_AGE, 365),),
        f"m.valid_from < {_CUTOFF} AND {_IS_UNNEEDED}",
    ),
    RetentionTemplate(
        "unimportant",
        "Unimportant memories",
        "Forget memories of low importance above an age. Those without an importance stay.",
        (_days(_AGE, 90), TemplateParameter("threshold", "Importance below which it is forgotten.", 0.3, 0, 1)),
        f"m.importance < {{threshold}} AND m.valid_from < {_CUTOFF} AND {_IS_UNNEEDED}",
    ),
    RetentionTemplate(
        "inactive",
        "Inactive memories",
        "Forget memories that searches and answers have hardly used lately, or never.",
        (
            # Not the age of what it says: a memory that was just imported has had no chance to be used.
            _days("Days since it was recorded or corrected. A new memory has no activation yet.", 90),
            TemplateParameter(
                "threshold", "Activation below which it is forgotten. A search adds 0.1, a citation 1.", 0.05, 0, 100
            ),
        ),
        f"m.activation < {{threshold}} AND m.recorded_at < {_CUTOFF} AND {_IS_UNNEEDED}",
    ),
    RetentionTemplate(
        "trivial",
        "Memories that seem unimportant",
        "Forget memories of low estimated importance above an age. The estimate reads English, and can be wrong.",
        (_days(_AGE, 90), TemplateParameter("threshold", "Estimate below which it is forgotten.", 0.1, 0, 1)),
        f"m.valid_from < {_CUTOFF} AND estimated_importance(m) < {{threshold}} AND {_IS_UNNEEDED}",
    ),
    RetentionTemplate(
        "chats",
        "Old chats",
        "Forget messages, other events and answers above an age, with the facts that only they tell. Documents stay.",
        (_days("Days since it was said.", 90),),
        f"m.valid_from < {_CUTOFF}",
        f"Event|{ANSWER_KIND}",
    ),
    RetentionTemplate(
        "calls",
        "Old calls of tools",
        "Forget the calls of tools and their results above an age, with their events. What was said in words stays.",
        (_days("Days since the tool was called.", 30),),
        f"m.valid_from < {_CUTOFF} AND {_IS_ONLY_CALL}",
        "Event",
    ),
)


def find_template(name: str) -> RetentionTemplate:
    """Return the ready rule with that name. Raise `RefusedError` if there is none."""
    templates = {template.name: template for template in TEMPLATES}
    if name not in templates:
        hint = suggest_name(name, templates) or f"one of {', '.join(templates)}"
        raise RefusedError(invalid("INVALID_VALUE", f"there is no ready rule `{name[:80]}`", "template", hint))
    return templates[name]

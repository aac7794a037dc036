"""Score the contexts of questions at a budget, and the answers that a language model gives from them."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing
from dataclasses import dataclass, replace
from statistics import fmean
from typing import TYPE_CHECKING, Any

from server.cli.data_directory import show_progress
from server.cli.evaluation_questions import Question
from server.cli.expected_hits import name_item, parse_item_reference
from server.cli.options import ConnectionOptions, ExitCode, exit_with_problems

if TYPE_CHECKING:
    from engine.memory.llm.answer_writer import Verdict
    from engine.memory.llm.language_model import LanguageModel
    from server.cli.connection import Client
    from server.config.settings import Settings

DEFAULT_TOKENS = 1_000
"""As in the clients."""
_CONTEXT_QUERY = """
    query ($input: SearchInput!, $maxTokens: Int!, $now: DateTime, $turns: [String!], $expected: [ItemReference!]) {
        promptContext(
            input: $input, maxTokens: $maxTokens, profile: true, now: $now, recentTurns: $turns, expected: $expected
        ) { text tokens lines { label } expected { label omission step advice } }
    }
"""


@dataclass(slots=True)
class Trial:
    """A question at one budget, with its `PromptContext`, and what the model has made of that."""

    question: Question
    max_tokens: int
    context: Mapping[str, Any]
    answer: str | None = None
    verdict: Verdict | None = None

    def find_missing(self) -> Iterator[dict[str, Any]]:
        """Yield the evidence that the context lacks. It doesn't lack what another of its lines says."""
        needs = [(field, item) for field, items in self.question.needs.items() for item in items]
        for (field, item), line in zip(needs, self.context["expected"], strict=True):
            if not line["label"] and line["omission"] != "REPEATED":
                yield {"field": field, "expected": name_item(item), "step": line["step"], "reason": line["advice"]}
        for words in self.question.evidence:
            if _normalize(words) not in _normalize(self.context["text"]):
                reason = "the context doesn't have these words"
                yield {"field": "evidence", "expected": words, "step": None, "reason": reason}


def _normalize(text: str) -> str:
    """Return a text without case, line breaks, and the marks with which a context continues a line."""
    return " ".join(word for word in text.casefold().split() if word != ">")


def _read_time() -> str:
    from engine.model.local_time import to_local
    from engine.runtime.clock import SystemClock

    return f"{to_local(SystemClock().now(), 0):%Y-%m-%dT%H:%M:%S.%fZ}"


async def read_contexts(
    client: Client, questions: Sequence[Question], search_input: Mapping[str, Any], budgets: Sequence[int]
) -> list[Trial]:
    """Return a trial for each budget and question. Exit if the server refuses one."""
    valid_at = _read_time()
    positions: dict[str | None, int] = {}
    trials: list[Trial] = []
    with show_progress("writing contexts") as on_progress:
        for question in questions:
            with client.act_for(question.user):
                if question.user not in positions:
                    positions[question.user] = (await _execute(client, question, "{ position }"))["position"]
                # A read at a position doesn't count as a use of its items.
                snapshot = {"asOf": {"position": positions[question.user]}, "validAt": valid_at}
                times = {} if "asOf" in question.search_input else snapshot
                trials += [await _read_trial(client, question, {**times, **search_input}, each) for each in budgets]
            on_progress(len(trials), len(questions) * len(budgets))
    return trials


async def _read_trial(client: Client, question: Question, search_input: Mapping[str, Any], budget: int) -> Trial:
    variables = {
        "input": {**search_input, **question.search_input, "text": question.text},
        "maxTokens": budget,
        "now": question.now,
        "turns": list(question.recent_turns),
        "expected": [parse_item_reference(item) for items in question.needs.values() for item in items],
    }
    response = await _execute(client, question, _CONTEXT_QUERY, **variables)
    return Trial(question, budget, response["promptContext"])


async def _execute(client: Client, question: Question, document: str, **variables: Any) -> dict[str, Any]:
    response = await client.execute(document, **variables)
    if not isinstance(response, dict):
        exit_with_problems([f"{question.location}: {problem}" for problem in response.problems])
    return response


def create_model(settings: Settings, questions: Sequence[Question]) -> LanguageModel:
    """Return the language model of the settings. Exit if there is none, or nothing for it to answer."""
    from engine.runtime.clock import SystemClock
    from server.config.fact_extractor_choice import create_language_model

    if all(question.answer is None for question in questions):
        exit_with_problems(['--answers needs lines with the right answer, such as "answer": "tea"'], ExitCode.USAGE)
    if not settings.has_language_model:
        message = (
            "--answers needs a language model: add --set language_model=openai, which uses `llm.base_url` and "
            "`llm.model` if they are set"
        )
        exit_with_problems([message], ExitCode.USAGE)
    return create_language_model(settings, SystemClock())


def remove_model_option(connection: ConnectionOptions) -> ConnectionOptions:
    """Return the options without `--set language_model`. That model is to answer: a server that the command starts
    would also send it the tenant's messages, and change what is measured."""
    overrides = [each for each in connection.overrides or () if each.partition("=")[0].strip() != "language_model"]
    return replace(connection, overrides=overrides)


def add_answers(model: LanguageModel, trials: Sequence[Trial]) -> list[str]:
    """Let the model answer and judge the trials. Stop at its first failure and return the problems, so that the calls
    that were paid for still count."""
    from engine.memory.llm.answer_writer import judge_answer, write_answer
    from memql.errors import Refusal

    with closing(model), show_progress("answering") as on_progress:
        for number, trial in enumerate(trials, 1):
            question = trial.question
            if question.answer is None:
                continue
            labels, today = {line["label"] for line in trial.context["lines"]}, (question.now or _read_time())[:10]
            written = write_answer(model, question.text, trial.context["text"], labels, today, question.recent_turns)
            if isinstance(written, Refusal):
                return [f"{question.location}: {problem}" for problem in written.problems]
            verdict = judge_answer(model, question.text, question.answer, written.text)
            if isinstance(verdict, Refusal):
                return [f"{question.location}: {problem}" for problem in verdict.problems]
            trial.answer, trial.verdict = written.text, verdict
            on_progress(number, len(trials))
    return []


def score_trials(trials: Sequence[Trial]) -> dict[str, Any]:
    """Return the scores of the trials of one budget, and their results. A share of nothing is None."""
    results: list[dict[str, Any]] = [
        {
            "question": trial.question.text,
            "context": trial.context["text"],
            "missing": list(trial.find_missing()),
            "reference": trial.question.answer,
            "answer": trial.answer,
            "isCorrect": trial.verdict and trial.verdict.is_correct,
            "verdict": trial.verdict and trial.verdict.reason,
        }
        for trial in trials
    ]
    sizes = [len(trial.context["expected"]) + len(trial.question.evidence) for trial in trials]
    gaps = [len(result["missing"]) for result, size in zip(results, sizes, strict=True) if size]
    verdicts = [trial.verdict.is_correct for trial in trials if trial.verdict]
    return {
        "tokens": round(fmean(trial.context["tokens"] for trial in trials)),
        "evidence": _divide(sum(sizes) - sum(gaps), sum(sizes)),
        "records": _score_field("records", trials, results),
        "sections": _score_field("sections", trials, results),
        "complete": _divide(gaps.count(0), len(gaps)),
        "answered": len(verdicts),
        "correct": _divide(sum(verdicts), len(verdicts)),
        "results": results,
    }


def _score_field(field: str, trials: Sequence[Trial], results: Sequence[Mapping[str, Any]]) -> float | None:
    """Return the share of the items in this field of the questions that their contexts have."""
    total = sum(len(trial.question.needs[field]) for trial in trials)
    missing_count = sum(each["field"] == field for result in results for each in result["missing"])
    return _divide(total - missing_count, total)


def _divide(count: int, total: int) -> float | None:
    return round(count / total, 4) if total else None


def list_failures(scores: Mapping[str, Any]) -> Iterator[dict[str, Any]]:
    """Yield a row for each missing piece of evidence and each wrong answer, given the scores by budget."""
    for budget, score in scores.items():
        for result in score["results"]:
            row = {"budget": int(budget), "question": result["question"]}
            for missing in result["missing"]:
                yield row | {"expected": missing["expected"], "reason": missing["reason"], "step": missing.get("step")}
            if result["isCorrect"] is False:
                reason = f"the model answered: {result['answer']}"
                yield row | {"expected": result["reference"], "reason": reason, "step": None}

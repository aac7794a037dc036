"""Measure whether the context for a customer's first message has the orders and the rules that an agent needs.

    python -m bench.shop FILE [--tokens 1000,2000]

`python -m bench.inputs shop` builds the file. A context passes if it names each needed order, and has a paragraph of
each needed section of the policy. One baseline ranks the customer's orders, as JSON, together with the sections of the
policy, as the well-made chunks of `bench/harness/chunks.py`. The other gives all of them, whatever the budget.
"""

import argparse
import json
import re
import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from statistics import mean

import memql
from bench.harness.chunks import WellMadeChunks
from bench.inputs.files import Entry, read_entries
from bench.shop.records import load_shop
from engine.memory.context.tokens import estimate_prompt_tokens
from memql.client import Database

TIMEOUT_SECONDS = 600
_LAGS = "{ operations { workers { lag } } }"


def split_sections(policy: str) -> dict[str, str]:
    """Return the text under each heading."""
    _, *parts = re.split(r"^#+ (.+)\n", policy, flags=re.MULTILINE)
    return dict(zip(parts[::2], parts[1::2], strict=True))


def format_caption(order_id: str) -> str:
    """Return the words with which a context names an order."""
    return f"Order “{order_id}”"


def has_orders(context: str, message: Entry) -> bool:
    return all(format_caption(order_id) in context for order_id in message["orders"])


def has_rules(context: str, message: Entry, policy: str) -> bool:
    """A paragraph that several sections have counts for none of them."""
    sections = split_sections(policy)
    text = _join_words(context)
    for heading in message["sections"]:
        paragraphs = [each.strip() for each in sections[heading].split("\n\n") if each.strip()]
        if not any(_join_words(each) in text for each in paragraphs if policy.count(each) == 1):
            return False
    return True


def _join_words(text: str) -> str:
    return " ".join(text.split())


def list_documents(shop: Entry, customer: str) -> list[Mapping[str, str]]:
    """Return the customer's orders and the sections of the policy, as the baselines get them."""
    orders = {format_caption(key): json.dumps(shop["orders"][key]) for key in shop["customers"][customer]["orders"]}
    texts = orders | split_sections(shop["policy"])
    return [{"key": title, "title": title, "text": text} for title, text in texts.items()]


def wait_for_workers(db: Database) -> None:
    while any(worker["lag"] for worker in db.graphql(_LAGS)["operations"]["workers"]):
        time.sleep(1)


def report(name: str, shop: Entry, contexts: Sequence[str]) -> None:
    """Print a row for the contexts, which are in the order of the shop's messages."""
    pairs = list(zip(contexts, shop["messages"], strict=True))
    with_orders = [has_orders(context, message) for context, message in pairs]
    with_rules = [has_rules(context, message, shop["policy"]) for context, message in pairs]
    passed = sum(map(all, zip(with_orders, with_rules, strict=True)))
    tokens = mean(map(estimate_prompt_tokens, contexts))
    print(f"{name:36}{passed:8}{sum(with_orders):8}{sum(with_rules):8}{tokens:13.0f}", flush=True)


def measure_memql(shop: Entry, budgets: Sequence[int], *, always: bool) -> None:
    with memql.open(timeout=TIMEOUT_SECONDS) as db:
        load_shop(db, shop, always=always)
        wait_for_workers(db)

        for tokens in budgets:
            contexts = [
                db.user(message["customer"]).context(message["text"], max_tokens=tokens).text
                for message in shop["messages"]
            ]
            report(f"MemQL {'with' if always else 'without'} always, {tokens} tokens", shop, contexts)


def measure_baselines(shop: Entry, budgets: Sequence[int]) -> None:
    ranked: dict[int, list[str]] = {tokens: [] for tokens in budgets}
    whole = []
    for message in shop["messages"]:
        documents = list_documents(shop, message["customer"])
        chunks = WellMadeChunks(documents)
        for tokens in budgets:
            ranked[tokens].append(chunks.write_context(message["text"], (), tokens))
        whole.append("\n".join(f"# {each['title']}\n{each['text']}" for each in documents))

    for tokens, contexts in ranked.items():
        report(f"well-made chunks, {tokens} tokens", shop, contexts)
    report("all orders and the whole policy", shop, whole)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("file", type=Path)
    parser.add_argument("--tokens", default="1000,2000")
    options = parser.parse_args()
    budgets = [int(each) for each in options.tokens.split(",")]
    [shop] = read_entries(options.file)

    heading = f"contexts of {len(shop['messages'])}"
    print(f"{heading:36}{'pass':>8}{'orders':>8}{'rules':>8}{'mean tokens':>13}")
    measure_memql(shop, budgets, always=True)
    measure_memql(shop, budgets, always=False)
    measure_baselines(shop, budgets)


if __name__ == "__main__":
    main()

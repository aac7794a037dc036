"""Reads the retail domain of tau2-bench (Sierra), for `bench.shop`: its products, customers, orders and policy.

The selection has 30 opening messages for evenly spaced tasks of that benchmark, each with its customer and with the
orders and sections of the policy that an agent needs. They are model-written and model-labelled.
"""

import json
from pathlib import Path

from bench.inputs.files import Entry, read_selection

FOLDER = Path("data", "tau2", "domains", "retail")


def build_shop(checkout: Path) -> list[Entry]:
    tables = json.loads((checkout / FOLDER / "db.json").read_bytes())
    return [
        {
            "products": tables["products"],
            "customers": tables["users"],
            "orders": tables["orders"],
            "policy": (checkout / FOLDER / "policy.md").read_text("utf-8"),
            "messages": read_selection("shop")["messages"],
        }
    ]

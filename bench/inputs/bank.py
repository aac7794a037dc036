"""Reads the knowledge base of the bank in tau2-bench (Sierra), for `bench.bank`.

The entry has `pages` (`id`, `title`, `content`), and every second task with its customer's opening `message` and the
IDs of the `needed` pages. The other tasks are left for tests of what was tuned on these.
"""

import json
import re
from pathlib import Path

from bench.inputs.files import Entry

FOLDER = Path("data", "tau2", "domains", "banking_knowledge")
_FIRST_TASK = "tasks/task_001.json"
_MIN_WORDS = 10
"""The instructions of a simulated customer quote what to say. Shorter quotations are names and single answers."""


def build_bank(checkout: Path) -> list[Entry]:
    (checkout / FOLDER / _FIRST_TASK).stat()  # In a wrong folder, the patterns below would just find nothing.
    pages = [json.loads(path.read_bytes()) for path in sorted((checkout / FOLDER).glob("documents/*.json"))]

    tasks = []
    for path in sorted((checkout / FOLDER).glob("tasks/*.json")):
        task = json.loads(path.read_bytes())
        quotations = re.findall(r'"([^"\n]+)"', task["user_scenario"]["instructions"])
        if messages := [quotation for quotation in quotations if len(quotation.split()) >= _MIN_WORDS]:
            tasks.append({"message": messages[0], "needed": task["required_documents"]})
    return [{"pages": pages, "tasks": tasks[::2]}]

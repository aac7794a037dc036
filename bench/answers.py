"""Benchmark recording an answer against recording an event with the same text.

    python -m bench.answers

The times are the CPU time of one write in the engine, until it is acknowledged.
"""

import numpy as np

from bench.harness.measure import median_cpu_ms, open_tenant, print_line, random_text, temporary_directory
from engine.model.commands import Command, EventInput, GivenItem, Principal, RecordAnswer, RecordEvents, Remember
from engine.model.references import ItemReference
from engine.runtime.refusals import unwrap

USER, STREAM = Principal("ann"), ItemReference(key="chat")
GIVEN_COUNTS = (0, 5, 30)
REPEATS = 300


def main() -> None:
    rng = np.random.default_rng(1)
    text = f"{random_text(rng)} [1]"
    with temporary_directory() as path:
        tenant = open_tenant(path)

        def measure(command: Command) -> float:
            return median_cpu_ms(lambda: unwrap(tenant.write_sync(command, USER)), REPEATS)

        receipts = [unwrap(tenant.write_sync(Remember(text=random_text(rng)), USER)) for _ in range(max(GIVEN_COUNTS))]
        items = tuple(GivenItem(id=each.ids[0], label=str(number)) for number, each in enumerate(receipts, 1))
        event_ms = measure(RecordEvents(stream=STREAM, events=(EventInput(content=text),)))
        print_line(f"an event: {event_ms:.2f} ms")
        for count in GIVEN_COUNTS:
            answer_ms = measure(RecordAnswer(content=text, stream=STREAM, given_items=items[:count]))
            print_line(f"an answer with {count} given items: {answer_ms:.2f} ms, ratio {answer_ms / event_ms:.1f}")
        tenant.close()


if __name__ == "__main__":
    main()

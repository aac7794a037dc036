"""Count what an import leaves out on purpose, and keep an example of each reason, so that a wrong one shows."""

from collections import Counter

from server.importers.lines import Skipped

EXAMPLE_CHARACTERS = 80
"""Characters of a skipped text that are shown."""


class SkipCounts(Counter[str]):
    """The counts by reason. `examples` has the first place of each, with its text if the reader gives one."""

    def __init__(self) -> None:
        super().__init__()
        self.examples: dict[str, str] = {}

    def add(self, skipped: Skipped) -> None:
        self[skipped.reason] += skipped.count
        if skipped.location and skipped.reason not in self.examples:
            text = " ".join(skipped.text[:EXAMPLE_CHARACTERS].split())
            self.examples[skipped.reason] = f"{skipped.location}: {text}" if text else str(skipped.location)

    def move_to(self, other: SkipCounts) -> None:
        other.update(self)
        other.examples = self.examples | other.examples
        self.clear()
        self.examples = {}

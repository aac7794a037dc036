"""The settings that the administrators of a tenant change while it runs. They are in its journal, so that every node,
backup and export has them, and the audit log says who changed them."""

from collections.abc import Mapping
from dataclasses import dataclass

MAX_DAYS = 36_500
"""The longest period that a setting or a retention rule can name."""
MAX_UNREAD_TOOLS = 500
MAX_TOOL_CHARACTERS = 200
DEFAULT_LABELS: Mapping[str, tuple[str, ...]] = {
    "ignored_labels": (),
    "pinned_labels": ("health", "instruction"),
    "withheld_labels": (),
}
"""The settings that name labels of sentences. Records and exports omit these values, so they can never change."""


@dataclass(frozen=True, slots=True)
class TenantSettings:
    """Each number is 0 if it is not set. Labels are acts and subjects of sentences, such as `health` and `@money`."""

    activation_half_life_days: int = 0
    default_ttl_days: int = 0
    ttl_since: int = 0
    """When the time to live was turned on. It doesn't apply to what was recorded before."""
    ignored_labels: tuple[str, ...] = ()
    """No fact, statement, task, goal or amount is derived from a sentence with one of these labels."""
    pinned_labels: tuple[str, ...] = DEFAULT_LABELS["pinned_labels"]
    """Facts and statements with one of these labels are in every prompt, unless a person unpins them."""
    withheld_labels: tuple[str, ...] = ()
    """Nothing with one of these labels reaches a prompt, even if it is pinned."""
    labels_since: int = 0
    """When the ignored or pinned labels last changed. What was derived before then is revised."""
    read_calls: bool | None = None
    """Whether calls of tools become items, and may reach prompts. None until it is set, which counts as true."""
    unread_tools: tuple[str, ...] = ()
    """The tools whose calls are left out, by their exact names."""

    @property
    def reads_calls(self) -> bool:
        return self.read_calls is not False

    def reads_tool(self, name: str) -> bool:
        """Return whether the calls of a tool become items, and may reach prompts."""
        return self.reads_calls and name not in self.unread_tools

    @property
    def changed_labels(self) -> dict[str, tuple[str, ...]]:
        """The lists of labels that differ from their defaults, by the names of their settings."""
        return {name: labels for name, default in DEFAULT_LABELS.items() if (labels := getattr(self, name)) != default}

    def describe(self) -> str:
        """Return the values for the audit log.

        >>> TenantSettings(default_ttl_days=90).describe()
        'settings: half-life of activation not set, time to live 90 days'
        """
        periods = {"half-life of activation": self.activation_half_life_days, "time to live": self.default_ttl_days}
        values = [f"{name} {days} days" if days else f"{name} not set" for name, days in periods.items()]
        values += (f"{name.replace('_', ' ')} [{', '.join(labels)}]" for name, labels in self.changed_labels.items())
        if self.read_calls is not None:
            values.append("calls of tools are read" if self.read_calls else "calls of tools are not read")
        if self.unread_tools:
            values.append(f"unread tools [{', '.join(self.unread_tools)}]")
        return "settings: " + ", ".join(values)

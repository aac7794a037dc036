"""The settings that the administrators of a tenant change while it runs. They are in its journal, so that every node,
backup and export has them, and the audit log says who changed them."""

from dataclasses import dataclass

MAX_DAYS = 36_500
"""The longest period that a setting or a retention rule can name."""


@dataclass(frozen=True, slots=True)
class TenantSettings:
    """Each value is 0 if it is not set."""

    activation_half_life_days: int = 0
    default_ttl_days: int = 0
    ttl_since: int = 0
    """When the time to live was turned on. It doesn't apply to what was recorded before."""

    def describe(self) -> str:
        """Return the values for the audit log.

        >>> TenantSettings(default_ttl_days=90).describe()
        'settings: half-life of activation not set, time to live 90 days'
        """
        periods = {"half-life of activation": self.activation_half_life_days, "time to live": self.default_ttl_days}
        return "settings: " + ", ".join(
            f"{name} {days} days" if days else f"{name} not set" for name, days in periods.items()
        )

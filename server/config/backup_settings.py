"""Settings of the backups that a server makes by itself."""

from pydantic import BaseModel, ConfigDict, Field

MIN_ROUND_SECONDS = 0.1
"""Shortest time between two rounds of a continuous backup."""


class BackupSettings(BaseModel):
    """Where and how often a server backs up its data directory."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    target: str = ""
    """Where the server backs up all tenants and the keys: an absolute path on another disk, or a bucket such as
    s3://bucket/folder. It is also the default of `memql backup` and `memql restore`. Empty: it makes no backups."""
    interval_minutes: float = Field(60, gt=0, le=525_600)
    """Time between two backups, and so the most that is lost with the disk. Each adds only what is new."""
    continuous_seconds: float = Field(0, ge=0, le=3_600)
    """Also copy new records to the target this often, such as every 5 seconds; 0 turns that off. A shorter time loses
    less with the disk, and sends more requests to the bucket."""

    @property
    def interval_seconds(self) -> float:
        """Time between two backups of either kind; 0 without a target."""
        if not self.target:
            return 0
        return (
            max(self.continuous_seconds, MIN_ROUND_SECONDS) if self.continuous_seconds else 60 * self.interval_minutes
        )

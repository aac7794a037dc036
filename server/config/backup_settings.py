"""Settings of the backups that a server makes by itself."""

from pydantic import BaseModel, ConfigDict, Field


class BackupSettings(BaseModel):
    """Where and how often a server backs up its data directory."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    target: str = ""
    """Where the server backs up all tenants and the keys: an absolute path on another disk, or a bucket such as
    s3://bucket/folder. It is also the default of `memql backup` and `memql restore`. Empty: it makes no backups."""
    interval_minutes: float = Field(60, gt=0, le=525_600)
    """Time between two backups, and so the most that is lost with the disk. Each adds only what is new."""

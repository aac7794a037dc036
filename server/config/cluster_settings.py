"""Settings of a cluster: the table `cluster`."""

from pathlib import Path

from pydantic import BaseModel, ConfigDict, Field


class ClusterSettings(BaseModel):
    """Several servers that share their tenants, coordinated by etcd."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    etcd: str = ""
    """Members of the etcd that coordinates the cluster, separated by commas, such as 10.0.0.1:2379, or
    https://10.0.0.1:2379 with TLS. With none, this server is alone."""
    name: str = Field("default", pattern=r"^[a-z0-9][a-z0-9_-]{0,62}$")
    """Name of the cluster. Several clusters can use the same etcd."""
    node: str = Field("", pattern=r"^([a-z0-9][a-z0-9_-]{0,62})?$")
    """Name of this server in the cluster; no other may have it. Default: a random one."""
    url: str = ""
    """URL at which clients of other servers reach this one. Default: its URL on this machine."""
    certificate_authority: Path | None = None
    """PEM file with the authorities that have signed the certificates of etcd and of the other servers. Default: those
    of the system."""
    certificate: Path | None = None
    """PEM file with the certificate by which this server authenticates to etcd."""
    key: Path | None = None
    """PEM file with the private key of that certificate."""
    secret_file: Path | None = None
    """File with 32 random bytes, the same for all servers of the cluster, such as a mounted secret. It is copied to
    keys.secret in a data directory that has none. Without it, copy that file from the first server yourself."""
    archive: str = ""
    """Directory that all servers of the cluster share, or a bucket such as s3://bucket/folder, gs:// or az://. It has
    the records of all tenants but the newest, which are in etcd, so it is as valuable as a database. A cluster needs
    it."""
    archive_bytes: int = Field(8_388_608, ge=1)
    """Size of a tenant's records in etcd at which they are moved to the archive. etcd is slow with many large
    values."""
    archive_seconds: float = Field(300, gt=0)
    """Longest time that records stay in etcd before they are moved to the archive."""
    etcd_quota_bytes: int = Field(2_147_483_648, ge=1)
    """Limit of etcd's database, its option --quota-backend-bytes. etcd 3.6 and later report it."""
    compact_etcd: bool = True
    """Compact etcd every 30 seconds, which needs its role root if its authentication is enabled. Turn it off only if
    etcd compacts itself (--auto-compaction-retention), or it fills up."""
    lease_seconds: int = Field(5, ge=2, le=60)
    """Time after which the other servers take over the tenants of one that has stopped responding."""

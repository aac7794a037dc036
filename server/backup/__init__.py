"""The backups that run beside a server: at intervals, or continuously."""

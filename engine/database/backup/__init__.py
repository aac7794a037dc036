"""Backups of journals in a directory or an object store, and how a tenant is restored from one."""

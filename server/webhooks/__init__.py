"""Webhooks: the changes of a tenant, sent to the URLs that its administrators choose."""

"""The figures for dashboards: the field `analytics`, and the performance of a tenant."""

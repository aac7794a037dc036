"""The table of what each root field does in a partitioned tenant."""

from server.graphql.merging.operations import TABLE, TYPED_RULES


def format_partition_rules() -> str:
    rows = [
        f"| {', '.join(f'`{name}`' for name in sorted(names.split()))} | {rule.description} |\n"
        for rule, names in TABLE.items()
    ]
    typed = " ".join(dict.fromkeys(rule.description for rule in TYPED_RULES.values()))
    return f"| fields | without a named journal |\n|---|---|\n{''.join(rows)}| those of `/graphql/app` | {typed} |\n"

"""The tests that `./run test` runs without arguments: each part of the product once. CI runs the others too."""

PARTS = {
    "functions without stores": ["unit/"],
    "journal and writes": ["stores/write/", "server/writes/", "stores/test_tenants.py", "stores/test_backup.py"],
    "projections": ["stores/projections/test_texts.py", "stores/projections/test_vectors.py"],
    "MemQL": [
        "stores/test_cases.py",
        "stores/query/test_updates.py",
        "stores/query/test_algorithms.py",
        "stores/query/test_search.py",
        "stores/test_live_queries.py",
        "laws/test_query_laws.py",
    ],
    "GraphQL": [
        "server/graphql/test_graphql.py",
        "server/graphql/test_typed_reads.py",
        "server/graphql/test_typed_writes.py",
        "server/graphql/test_audit.py",
        "server/subscriptions/test_channels.py",
        "server/exploration/test_graph.py",
    ],
    "access": ["server/auth/test_access.py", "server/auth/test_field_access.py", "server/graphql/test_grants.py"],
    "memory": [
        "client/test_user.py",
        "client/test_context_lines.py",
        "client/test_tracked_items.py",
        "client/test_pleas.py",
        "client/test_steering.py::test_note_is_pinned_and_unpinned",
        "client/test_statements.py::test_only_what_no_fact_tells_is_a_statement",
        "client/test_attribution.py::test_role_play_changes_nothing_about_the_real_person",
        "server/graphql/test_answers.py",
        "server/graphql/test_insights.py",
        "stores/llm/test_reply_facts.py",
        "stores/test_retention.py",
        "stores/test_erasure.py",
    ],
    "documents and named nodes": [
        "stores/test_documents.py",
        "client/test_second_hop.py::test_a_search_takes_the_hop_and_names_its_way",
        "client/test_named_nodes.py::test_messages_notes_and_documents_are_linked",
    ],
    "other interfaces": [
        "server/http/test_rest.py",
        "server/http/test_console.py",
        "server/cli/test_commands.py",
        "server/cli/test_mcp.py",
        "server/cli/test_codegen_graphql.py",
        "server/cli/test_import_chatgpt.py",
        "server/export/",
    ],
    "several processes and machines": [
        "server/processes/test_processes.py",
        "cluster/test_simulation.py",
        "partitions/test_writes.py::test_batch_is_divided_among_journals",
    ],
    "releases and generated files": [
        "releases/test_earlier_formats.py",
        "client/test_sync_modules.py",
        "test_manual.py",
    ],
}
"""Folders and files below `tests`, without their tests that are marked `slow`; and single tests, with any marker."""

_ENTRIES = tuple(f"tests/{entry}" for entries in PARTS.values() for entry in entries)


def is_quick(node_id: str, *, is_marked_slow: bool) -> bool:
    return node_id.partition("[")[0] in _ENTRIES or (not is_marked_slow and node_id.startswith(_ENTRIES))


def may_have_quick_tests(path: str) -> bool:
    """Return whether the file or folder at this path from the root of the repository has to be collected."""
    return path.startswith(_ENTRIES) or any(entry.startswith(path) for entry in _ENTRIES)

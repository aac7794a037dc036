"""All limits of the engine, with their defaults and the reason for each. Exceeding one is reported as a refusal."""

from typing import Literal

from pydantic import BaseModel, ConfigDict, Field


class Limits(BaseModel):
    """Limits on what one tenant, command or read may use."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    # Commands
    text_characters: int = Field(1_000_000, ge=1)
    """Longest text of one property: a thick book. To embed one takes a processor about two minutes."""
    payload_characters: int = Field(2_000_000, ge=1)
    """Longest payload of an event or memory: a message with a picture. Every read of the item loads it."""
    name_characters: int = Field(200, ge=1)
    """Longest name, role, tag or label: they are shown in lists and stored in indexes."""
    key_characters: int = Field(1_000, ge=1)
    """Longest external key: a path, or a namespace with a key in it."""
    properties_bytes: int = Field(4_194_304, ge=1)
    """Size of all properties of an item as JSON: a text of maximum length in any script. Every read of the item loads
    them completely."""
    write_bytes: int = Field(67_108_864, ge=1)
    """Size of all that one request writes, without vectors: four times the largest body. A value counts each time that
    it is used, and a changed item with all its properties. Other writers wait for it, a few seconds."""
    inherited_metadata_bytes: int = Field(4_096, ge=0)
    """Metadata, as JSON, that an event takes from its stream and a memory from its event: each stores a copy. Beyond
    this, the longest entries are left out."""
    list_members: int = Field(1_000, ge=1)
    """Longest list in a property: lists are read and compared as a whole."""
    events_per_command: int = Field(1_000, ge=1)
    """Events in one command: they form one record, which is written completely or not at all."""
    document_sections: int = Field(5_000, ge=1)
    """Sections of one document, about 500 pages: a version is one record, and other writers wait while it is
    appended."""
    foreground_characters: int = Field(100_000, ge=0)
    """New text of a put that is embedded before it returns, which takes a few seconds. The vectors of more text follow
    in the background."""
    relations_per_command: int = Field(1_000, ge=1)
    """Relations created together with one new item: they are part of the same record."""
    merged_relations: int = Field(10_000, ge=1)
    """Relations that an entity takes over when it supersedes another one: they are part of one record."""
    dependent_items: int = Field(20_000, ge=1)
    """Items that are forgotten because their stream or their source is: they are part of one record, and other writers
    wait for it."""
    state_per_command: int = Field(10_000, ge=1)
    """Items in one command that changes state values: they form one record."""
    erased_items: int = Field(2_000, ge=1)
    """Selected items that one command erases, with all that was derived from them: other writers wait for it. Repeat
    the command to erase the rest."""
    undone_records: int = Field(2_000, ge=1)
    """Records that one command undoes: other writers wait for it, about a second."""
    embedding_width: int = Field(8_192, ge=1)
    """Dimensions of an embedding: four times those of the largest models in use."""

    # Tenants: content
    kinds: int = Field(200, ge=1)
    """Labels, relation kinds, predicates or indexes of a tenant: each compiled query contains the catalog."""
    properties_per_kind: int = Field(200, ge=1)
    """Declared properties of one kind: each is a column in the graph store."""
    dependency_steps: int = Field(10_000, ge=1)
    """Items visited to check that a new relation does not create a cycle."""

    # The committer
    waiting_commands: int = Field(10_000, ge=1)
    """Commands in the committer's queue. Further ones are refused, so that memory use stays bounded."""
    group_commands: int = Field(1_000, ge=1)
    """Commands in one group commit: limits how long the first of them waits."""
    group_bytes: int = Field(16_777_216, ge=1)
    """Bytes of records in one group commit: limits how long the first command waits."""

    # Projections
    text_commit_ms: int = Field(250, ge=0)
    """Time for which a search by words may miss what others have written. While no search could see new private texts,
    the index buffers them for 40 times as long: each commit takes about 7 ms."""
    text_commit_documents: int = Field(50_000, ge=1)
    """Buffered documents after which the text index commits at once: a commit costs as much as indexing a thousand."""
    graph_gather_ms: int = Field(300_000, ge=0)
    """Longest time that the graph store lags behind the journal while no query could use it: each larger write rewrites
    much of a relation table. Until then queries match patterns in memory, with the same results."""
    graph_delay_ms: int = Field(1_000, ge=0)
    """Time from a query that could use the graph store until the store is created or written. A tenant that is closed
    before pays nothing, and queries between writes don't cause a transaction each."""
    graph_match_ms: int = Field(250, ge=1)
    """Time that the graph store gets for a pattern, or four times the estimate if that is more. Then the cache matches
    it: the store also follows relations that the caller can't see."""
    pattern_store: Literal["auto", "graph", "cache"] = "auto"
    """What matches patterns. `auto`: the graph store, unless its cache in memory is expected to be much faster.
    `graph`: the graph store, whenever it can. `cache`: always the cache. The rows are the same."""
    small_tenant_items: int = Field(500, ge=0)
    """Up to this many records and versions of items, a tenant has no graph file until a query could use it, and no
    vector files. Opening them would take more memory and time than applying the journal again."""
    graph_idle_ms: int = Field(30_000, ge=0)
    """Time after which an unused graph store is closed, which frees most of an idle tenant's memory."""
    apply_records: int = Field(2_000, ge=1)
    """Records that a projection applies in one step: limits its memory, and how long a step blocks the store."""
    seal_records: int = Field(20_000, ge=1)
    """Records after which a store is sealed again: after a crash, at most these are applied again."""
    vector_memory: int = Field(268_435_456, ge=0)
    """Bytes of vectors that a tenant keeps mapped in memory. Others come from the system's file cache or the disk."""
    vector_index_rows: int = Field(50_000, ge=1)
    """Vectors that a search may return from which it uses LanceDB's index although they are in memory: it is then
    faster than comparing all of them, and misses few of the nearest."""
    purge_delay_ms: int = Field(1_000, ge=0)
    """Shortest time from an erasure until the stores remove its content from their files, unless somebody waits for
    that: erasures that follow are purged with it. After a slow purge the next one waits longer, up to a minute."""
    property_memory: int = Field(536_870_912, ge=0)
    """Bytes of property values that a tenant keeps in memory for filters over all items. Beyond this, filters on the
    least recently used property read the items instead."""
    item_memory: int = Field(33_554_432, ge=0)
    """Bytes of items that a tenant keeps in memory after a read: some thirty thousand. To read an item again then takes
    a tenth of the time. What contexts have computed from them takes up to two and a half times as much."""
    relation_memory: int = Field(16_777_216, ge=0)
    """Bytes of relations that a tenant keeps in memory after a read: some twenty thousand. The graphs and weights of
    graph algorithms take up to four times as much."""
    graph_buffer: int = Field(268_435_456, ge=67_108_864)
    """Bytes of the graph store's page cache for each tenant. Joins fail with less than 64 MiB."""
    graph_versions: int = Field(67_108_864, ge=0)
    """Bytes of old versions that the graph store keeps before a checkpoint, which takes about 30 ms. Until then one
    revision takes 300 KB, and a thousand scattered ones 300 MB."""
    graph_size: int = Field(68_719_476_736, ge=1_073_741_824)
    """Address space reserved for a tenant's graph. It uses no memory, but with the graph store's own default the
    sixteenth tenant cannot be opened."""

    # Consolidation
    consolidation_events: int = Field(128, ge=1)
    """Events consolidated at once: limits the work repeated after a crash, and the time needed to shut down."""
    consolidation_characters: int = Field(50_000, ge=1)
    """Characters of the events consolidated at once, unless a single one has more: limits the memory for their
    embeddings, and how long other owners wait while their memories are written."""
    consolidation_gather_ms: int = Field(50, ge=0)
    """Longest time that a new event waits for others before it is consolidated: a commit for each event would slow down
    writers."""
    model_gather_ms: int = Field(15_000, ge=0, le=86_400_000)
    """Time after a language model has begun to read a conversation in which its next messages are collected, to be read
    in one call. More saves calls, each of which repeats the instructions, and delays facts."""
    model_concurrency: int = Field(4, ge=1, le=16)
    """Calls that a language model gets at once for a tenant's texts; `memql consolidate` makes as many again. Raise
    it if texts wait, and lower it if the provider limits the rate of calls."""
    similar_relations: int = Field(8, ge=0)
    """SIMILAR_TO relations from a new memory to the most similar earlier ones. More would add little information."""
    mentions_per_memory: int = Field(16, ge=0)
    """MENTIONS relations of a new memory, and entities created for it. A text with more names is usually a list. A
    section of a document may have four times as many."""
    facts_per_event: int = Field(64, ge=0)
    """Facts that consolidation finds in one event: each is a record. A longer text is a document rather than speech."""
    read_attachments: int = Field(10, ge=1)
    """Pictures of one message that a model describes, and recordings that it transcribes: each takes a call."""
    tracked_memories: int = Field(20_000, ge=1)
    """Memories of one owner and domain, the newest ones, that are read again for tasks, goals, amounts and threads
    after an older one has arrived or changed. That takes about half a second for each thousand."""
    tracking: bool = True
    """Whether consolidation derives tasks, goals, amounts, threads and statements from what people say. Turn it off
    if your agents act on every task, whoever wrote it."""
    pleas_to_forget: bool = True
    """Whether a user's "please forget that" hides what it is about, and proposes its erasure. Turn it off if you must
    keep all that is said at hand, or if your agent forgets by a tool."""

    # Themes
    theme_memories: int = Field(5, ge=2)
    """Fewest memories of a theme: what is said less often is no theme."""
    theme_evidence: int = Field(20, ge=1, le=500)
    """SUPPORTS relations to a theme, from its most central memories. More would add little information."""
    theme_new_memories: int = Field(50, ge=1)
    """New memories of one owner and domain after which their themes are updated. Each update reads all of them."""
    theme_quiet_ms: int = Field(30_000, ge=0)
    """Time without new memories before themes are updated, so that an import is not slowed down."""
    theme_group_memories: int = Field(20_000, ge=2)
    """Memories of one owner and domain, the newest ones, in which themes are found: each is compared with all others,
    which takes about 20 s and 400 MB."""
    summaries: bool = True
    """Whether quiet conversations get summaries, and long logs procedures. With a language model, each takes a call."""
    summary_quiet_ms: int = Field(1_800_000, ge=0)
    """Time after its last message from which a conversation is summarized."""
    summary_messages: int = Field(6, ge=1, le=60)
    """Fewest messages of a conversation that gets a summary, without greetings and logs."""

    # Profiles
    pinned_lines: int = Field(50, ge=1)
    """Lines that are in every prompt of one user. More would leave no room for what a request needs."""
    profile_essential_lines: int = Field(30, ge=1)
    """Essential facts in each section of a profile, such as allergies, instructions or relatives: more than people
    usually have."""
    profile_section_lines: int = Field(6, ge=0)
    """Other lasting facts in each section of a profile. A search finds the rest."""
    profile_dated_lines: int = Field(4, ge=0)
    """The latest events in a profile, and the latest plans and decisions."""
    profile_line_characters: int = Field(300, ge=20)
    """Longest line of a profile: a long sentence."""
    profile_facts: int = Field(10_000, ge=1)
    """Facts of an entity, the newest ones, among which its profile chooses: each is read."""
    profile_authors: int = Field(20, ge=1)
    """Authors of a principal's events, assistants and tools included, among which its own entity is searched. With more
    of them, none is clearly the principal."""

    # Forgetting
    usage_gather_ms: int = Field(60_000, ge=0)
    """Time between two records of how often searches found each item and answers cited it: a record for each search
    would cost more than the search."""
    activation_half_life_days: int = Field(30, ge=1)
    """Time in which the activation of an item that isn't used falls to half."""
    recency_half_life_days: int = Field(30, ge=1)
    """Age at which an item gets half of a search's weight for recency."""
    retention_interval_ms: int = Field(3_600_000, ge=1_000)
    """Time between two runs of the retention rules: each runs a query over all items."""
    retention_items: int = Field(1_000, ge=1)
    """Items that a retention rule forgets in one record: other writers wait for it. Further ones follow in others."""

    # Sharing
    grants_per_owner: int = Field(1_000, ge=1)
    """Grants in force of one owner: they are evaluated again after each change of the owner's items."""
    user_sharing: Literal["none", "principals", "organization"] = "principals"
    """With whom the role `user` can share: nobody, single users and agents, or also the whole organization. What is
    shared reaches the prompts of its recipients."""
    grant_acceptance: Literal["automatic", "from_users", "required"] = "from_users"
    """Which grants share nothing until their recipient accepts them: none, those that anybody but the staff has made,
    or all. What is shared reaches the recipient's prompts, so `automatic` is only for users who trust each other."""

    # Analytics
    analytics_intervals: int = Field(1_000, ge=1)
    """Hours, days, weeks or months in the period of `analytics`: more than a chart can show."""
    search_count_days: int = Field(400, ge=0, le=36_500)
    """Days for which the numbers of searches are kept: enough to compare with the year before. 0 counts none."""
    search_count_rows: int = Field(200_000, ge=1)
    """Counts of searches that a tenant keeps, the newest ones: one for each principal and quarter of an hour in which
    it searched. They take about 15 MB, and `analytics` may add up all of them."""

    # Tenants: number
    open_tenants: int = Field(64, ge=1)
    """Tenants open at the same time. The least recently used one is closed to open another."""

    # Reads
    read_rows: int = Field(1_000, ge=1)
    """Rows in one response. Use paging for more."""
    screened_characters: int = Field(500_000, ge=1)
    """Characters that one read classifies for withheld labels; each text is classified once while its tenant is open.
    The rest stays out of prompts until later reads have got to it. It also bounds a preview of labels."""
    previewed_items: int = Field(2_000, ge=1)
    """Derived items and ignored messages, the newest ones, that a preview of a tenant's labels examines."""
    read_ms: int = Field(10_000, ge=1)
    """Longest time that a read may take before it is stopped."""
    wait_ms: int = Field(5_000, ge=0)
    """Longest time that a read waits for a position, and for the stores to reach it."""
    memory_wait_ms: int = Field(50_000, ge=0)
    """Longest time that a read waits for memories with `waitForMemories`: some thousand events. Many proxies end a
    request after a minute."""
    recent_memory_wait_ms: int = Field(1_000, ge=0)
    """Longest time that a search waits for the memories of the caller's own last events: usually they take 0.1 s. After
    that it returns the memories that exist, with a notice."""
    expand_relations: int = Field(5_000_000, ge=1)
    """Relations that one expansion may follow: two hops through an item with very many relations can need this many."""

    path_hops: int = Field(20, ge=1)
    """Relations of a path that `shortestPaths` finds. Items farther apart have little to do with each other."""
    graph_layouts: int = Field(32, ge=1)
    """Graphs whose positions a tenant keeps in memory, so that they look the same at the next visit. The largest takes
    one megabyte."""

    # Queries in MemQL
    answer_rows: int = Field(100, ge=0)
    """Rows that the language model of `ask` gets from its query. With 0, it writes no query."""
    repeated_queries: int = Field(25, ge=1)
    """Queries of answers that one read repeats, the newest first, to tell whether their rows have changed. They share
    `query_steps`. The other answers count as outdated after any change of the types that they have read."""
    query_rows: int = Field(10_000, ge=1)
    """Rows in the result of a query. Use LIMIT and SKIP for paging."""
    query_result_characters: int = Field(16_777_216, ge=1)
    """Characters of text, plus list members, in the result of a query. It complements `query_rows`, because rows can
    contain long texts."""
    query_steps: int = Field(5_000_000, ge=1)
    """Steps of a query: the rows that its scans, expansions and UNWINDs produce, and for each row the parts of the
    expressions that are evaluated. Sixteen rows that are processed as arrays are one step, and so are 64 values that
    are computed or copied for them. This takes a few seconds."""
    query_characters_held: int = Field(200_000_000, ge=1)
    """Characters of text, plus list members, that a query may hold in memory to sort or group. It complements
    `query_rows_held`, because rows can contain long texts."""
    query_rows_held: int = Field(1_000_000, ge=1)
    """Rows that a query may hold in memory to sort, group or remove duplicates: a few hundred megabytes. Eight groups
    whose keys are in columns count as one."""
    live_queries: int = Field(1_000, ge=1)
    """Subscriptions to live queries of a tenant: each different query runs again when data that it reads changes."""
    live_rows: int = Field(2_000, ge=1)
    """Rows of a live query: they are kept in memory and compared after each change."""
    live_deltas: int = Field(64, ge=1)
    """Deltas buffered for one subscriber. A slower subscriber is disconnected and receives a cursor to resume from."""
    live_gather_ms: int = Field(200, ge=0)
    """Shortest time between two results of a live query: people do not need faster updates."""
    live_resume: int = Field(50_000, ge=0)
    """Records since a cursor up to which a live query resumes with the changes only. Beyond this it sends all rows."""
    slow_query_ms: int = Field(500, ge=0)
    """Time from which a query counts as slow, and is listed for administrators."""
    slow_queries: int = Field(100, ge=1)
    """Slow queries that are listed, the last ones: more than anybody reads."""
    query_path_relations: int = Field(5_000_000, ge=1)
    """Relations in all paths that a pattern may hold in memory: a few hundred megabytes."""
    search_characters: int = Field(100_000, ge=1)
    """Longest text to search for: a question, or a few pages to find similar ones."""
    search_rows: int = Field(1_000, ge=1)
    """Largest LIMIT of a SEARCH: every signal scores each candidate."""
    near_hops: int = Field(6, ge=1)
    """Largest number of hops in WITHIN: six hops connect nearly all items."""
    search_texts: int = Field(1_000, ge=1)
    """Different texts that a query may embed: about seven seconds of work for a local model."""
    linked_hits: int = Field(0, ge=0, le=8)
    """First hits of a search that get RETRIEVED_WITH relations to each other, which grow with each search. 0 links
    none: being retrieved doesn't show that a memory was useful."""
    named_words: int = Field(5_000_000, ge=1)
    """Words of searched properties that a tenant keeps in memory: a few hundred megabytes."""

    # Imports
    import_zip_depth: int = Field(3, ge=1, le=100)
    """Archives inside each other that `memql import` opens: the export of OpenAI's privacy portal has two, and a user
    may pack it again."""
    import_zip_bytes: int = Field(21_474_836_480, ge=1)
    """Bytes that `memql import` unpacks from one .zip: years of conversations with their pictures. Archives inside it
    take this space in the folder for temporary files."""

    # Writes in MemQL
    plain_nodes: Literal["anyone", "admins", "nobody"] = "anyone"
    """Who may create nodes with undeclared labels and properties, and relations with undeclared types, as CREATE and
    MERGE do. For the others, an unknown name in a query is an error as long as they see no such node."""
    curated_rows: int = Field(1_000, ge=1)
    """Rows that a verb may write for, and matched items and relations that SET, REMOVE and DELETE may change in one
    statement: a mistake in a pattern should not retire all items."""
    curated_steps: int = Field(10_000, ge=1)
    """Items and relations that one statement may create, change or retire: they form one record, and other writers wait
    for it."""

    def allows_plain_nodes(self, *, is_admin: bool) -> bool:
        return self.plain_nodes == "anyone" or (self.plain_nodes == "admins" and is_admin)

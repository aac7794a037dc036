# Alerts for MemQL. A server with several processes reports each metric with the label `process`; the rules remove it,
# so that one cause gives one alert. `promtool test rules memql-alerts.test.yml` tests them.
groups:
  - name: memql
    rules:
      - alert: MemqlDown
        expr: up{job="memql"} == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: Prometheus can't read the metrics of {{ $labels.instance }}.
          action: >-
            Read the error on Prometheus's page Targets. With status 401, give it the token in
            `auth.metrics_token_file`. Otherwise read the server's log, and start it.

      # A tenant's counter appears when the tenant is opened. `increase` misses failures before its first scrape.
      - alert: MemqlWritesFail
        expr: |
          sum without (process) (
            increase(memql_write_failures_total[10m]) > 0
            or (memql_write_failures_total > 0 unless last_over_time(memql_write_failures_total[1h] offset 10m))
          )
        labels: { severity: critical }
        annotations:
          summary: Writes to the tenant {{ $labels.tenant }} fail on {{ $labels.instance }}.
          action: >-
            Run `memql doctor`, and in a cluster `memql cluster status`. Usual causes are a full disk, a damaged
            journal, and an etcd that is full or down.

      - alert: MemqlTenantFailed
        expr: sum without (process) (memql_failed_tenants) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: A tenant can't be opened on {{ $labels.instance }}.
          action: >-
            Read /readyz with the administrator's key: it names the tenant and the reason. Run `memql verify`, and for a
            damaged journal `memql restore` or `memql recover`.

      - alert: MemqlWorkerFailed
        expr: max without (process) (memql_worker_failed) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: The store {{ $labels.worker }} of the tenant {{ $labels.tenant }} has stopped on {{ $labels.instance }}.
          action: >-
            Read the reason in /readyz with the administrator's key, and remove it. Then run `memql rebuild` for the
            tenant, which loses nothing.

      # A worker that lacks more records than were written in 15 minutes is at least that far behind, however busy the
      # tenant is. The worker `embedding` is left out: after a change of the model, it starts from the first record.
      - alert: MemqlWorkerBehind
        expr: |
          max without (process) (memql_worker_lag_records{worker!~"embedding|facts"})
          > ignoring (worker) group_left ()
          clamp_min(
            max without (process) (memql_journal_position) - max without (process) (memql_journal_position offset 15m),
            0
          )
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: The worker {{ $labels.worker }} of the tenant {{ $labels.tenant }} is over 15 minutes behind on {{ $labels.instance }}.
          action: >-
            If its lag falls, as after an import or a rebuild, wait. Otherwise read its problem in /readyz with the
            administrator's key, and run `memql doctor`, which tries the models.

      # As above: the partition lacks more records than its home has written in 5 minutes.
      - alert: MemqlCopiesBehind
        expr: |
          max without (process) (memql_copy_lag_records)
          > ignoring (partition) group_left ()
          clamp_min(
            max without (process) (memql_journal_position{partition="home"})
            - max without (process) (memql_journal_position{partition="home"} offset 5m),
            0
          )
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: Partition {{ $labels.partition }} of the tenant {{ $labels.tenant }} lacks changes of the organization.
          action: Read its problem on the console's page Operate. Run `memql doctor`, or `memql cluster status`.

      # This is the worker `facts`. Writes, searches and contexts work without it.
      - alert: MemqlModelBehind
        expr: max without (process) (memql_model_waiting_seconds) > 900
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Messages of the tenant {{ $labels.tenant }} have waited over 15 minutes for the language model.
          action: >-
            Read the problem of `facts` in /readyz with the administrator's key, and run `memql doctor`. If there
            is none and the backlog grows, raise `limits.model_concurrency`.

      # A single peak passes: its refusals leave the window before the alert fires.
      - alert: MemqlOverloaded
        expr: sum without (process) (rate(memql_refused_contexts_total[2m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The server {{ $labels.instance }} is overloaded, and refuses requests for contexts.
          action: >-
            Run `memql doctor`. Spread the users over more partitions and processes, or use faster processors. If no person
            waits for these contexts, raise `requests.context_queue_ms`.

      - alert: MemqlDiskLow
        expr: min without (process) (memql_disk_free_bytes / memql_disk_total_bytes) < 0.1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: Less than 10 % of the disk of {{ $labels.instance }} is free.
          action: Enlarge the disk of the data directory, or free some space. An erasure needs room to copy stores.

      - alert: MemqlDiskFull
        expr: min without (process) (memql_disk_free_bytes) < 500e6
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Less than 500 MB of the disk of {{ $labels.instance }} is free.
          action: Enlarge the disk or free some space now, before writes fail. Delete no files of tenants by hand.

      # The interval is 0 without `backup.target`, as on the nodes of a cluster. That of a continuous backup counts as
      # a minute, since a round can take longer than a few seconds.
      - alert: MemqlBackupOld
        expr: max without (process) (memql_backup_age_seconds > 3 * clamp_min(memql_backup_interval_seconds > 0, 60))
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: The last backup of {{ $labels.instance }} is older than three intervals.
          action: >-
            Find "backup failed" in the server's log, which has the reason. Remove it, and run `memql backup` as the
            server's user.

      # All nodes report the same shards. After a crash, the others take over within seconds.
      - alert: MemqlShardsUnowned
        expr: max without (instance, pod) (memql_cluster_unowned_shards) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Shards of the cluster have no owner, so their tenants are not served.
          action: Run `memql cluster status`, which says what is wrong. Start or resume nodes, and check etcd.

      # A node that is cut off from etcd can't see whether shards have owners.
      - alert: MemqlNodeWithoutLease
        expr: memql_cluster_has_lease == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The node {{ $labels.instance }} has no lease in etcd, and serves no tenant.
          action: Run `memql doctor` beside the node. Start the members of etcd that are down, or repair the network.

# Tests of the alerts, for `promtool test rules`. Each has series that must fire, and similar ones that must not.
# Values are a minute apart: `0x9` is ten times 0, and `5+2x2` is 5, 7, 9.
rule_files: [memql-alerts.yml]

tests:
  - name: a server is down for longer than a restart
    interval: 1m
    input_series:
      - series: up{job="memql", instance="a"}
        values: 1 0x9
      - series: up{job="memql", instance="b"}
        values: 1 1 1 1 0 0 1x5
      - series: up{job="other", instance="c"}
        values: 0x10
    alert_rule_test:
      - { alertname: MemqlDown, eval_time: 2m, exp_alerts: [] }
      - alertname: MemqlDown
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: critical, job: memql, instance: a }
            exp_annotations:
              summary: Prometheus can't read the metrics of a.
              action: >-
                Read the error on Prometheus's page Targets. With status 401, give it the token in
                `auth.metrics_token_file`. Otherwise read the server's log, and start it.

  - name: writes fail, and then work again
    interval: 1m
    input_series:
      - series: memql_write_failures_total{instance="a", tenant="t", process="1"}
        values: 0x19 3x30
      - series: memql_write_failures_total{instance="a", tenant="u", process="0"}
        values: 0x50
    alert_rule_test:
      - { alertname: MemqlWritesFail, eval_time: 19m, exp_alerts: [] }
      - alertname: MemqlWritesFail
        eval_time: 21m
        exp_alerts:
          - exp_labels: { severity: critical, instance: a, tenant: t }
            exp_annotations:
              summary: Writes to the tenant t fail on a.
              action: >-
                Run `memql doctor`, and in a cluster `memql cluster status`. Usual causes are a full disk, a damaged
                journal, and an etcd that is full or down.
      - { alertname: MemqlWritesFail, eval_time: 35m, exp_alerts: [] }

  - name: writes fail before the first scrape of a tenant
    interval: 1m
    input_series:
      - series: memql_write_failures_total{instance="a", tenant="t"}
        values: _x20 2x30
    alert_rule_test:
      - alertname: MemqlWritesFail
        eval_time: 21m
        exp_alerts:
          - exp_labels: { severity: critical, instance: a, tenant: t }
            exp_annotations:
              summary: Writes to the tenant t fail on a.
              action: >-
                Run `memql doctor`, and in a cluster `memql cluster status`. Usual causes are a full disk, a damaged
                journal, and an etcd that is full or down.
      - { alertname: MemqlWritesFail, eval_time: 35m, exp_alerts: [] }

  - name: a tenant can't be opened
    interval: 1m
    input_series:
      - series: memql_failed_tenants{instance="a", process="0"}
        values: 0 1x9
      - series: memql_failed_tenants{instance="a", process="1"}
        values: 0 1x9
      - series: memql_failed_tenants{instance="b"}
        values: 0x10
    alert_rule_test:
      - { alertname: MemqlTenantFailed, eval_time: 2m, exp_alerts: [] }
      - alertname: MemqlTenantFailed
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: critical, instance: a }
            exp_annotations:
              summary: A tenant can't be opened on a.
              action: >-
                Read /readyz with the administrator's key: it names the tenant and the reason. Run `memql verify`, and
                for a damaged journal `memql restore` or `memql recover`.

  - name: a store has stopped
    interval: 1m
    input_series:
      - series: memql_worker_failed{instance="a", tenant="t", worker="graph", process="0"}
        values: 0 1x9
      - series: memql_worker_failed{instance="a", tenant="t", worker="texts", process="0"}
        values: 0x10
    alert_rule_test:
      - { alertname: MemqlWorkerFailed, eval_time: 2m, exp_alerts: [] }
      - alertname: MemqlWorkerFailed
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: critical, instance: a, tenant: t, worker: graph }
            exp_annotations:
              summary: The store graph of the tenant t has stopped on a.
              action: >-
                Read the reason in /readyz with the administrator's key, and remove it. Then run `memql rebuild` for the
                tenant, which loses nothing.

  - name: consolidation is stuck in a quiet tenant, while a busy one keeps up
    interval: 1m
    input_series:
      - series: memql_journal_position{instance="a", tenant="t", process="0"}
        values: 100x9 102x30
      - series: memql_worker_lag_records{instance="a", tenant="t", worker="consolidation", process="0"}
        values: 0x9 2x30
      - series: memql_worker_lag_records{instance="a", tenant="t", worker="graph", process="0"}
        values: 0x40
      - series: memql_worker_lag_records{instance="a", tenant="t", worker="embedding", process="0"}
        values: 90x40
      - series: memql_journal_position{instance="a", tenant="busy", process="1"}
        values: 5000+1000x40
      - series: memql_worker_lag_records{instance="a", tenant="busy", worker="consolidation", process="1"}
        values: 3000x40
    alert_rule_test:
      - { alertname: MemqlWorkerBehind, eval_time: 24m, exp_alerts: [] }
      - alertname: MemqlWorkerBehind
        eval_time: 31m
        exp_alerts:
          - exp_labels: { severity: critical, instance: a, tenant: t, worker: consolidation }
            exp_annotations:
              summary: The worker consolidation of the tenant t is over 15 minutes behind on a.
              action: >-
                If its lag falls, as after an import or a rebuild, wait. Otherwise read its problem in /readyz with the
                administrator's key, and run `memql doctor`, which tries the models.

  - name: a peak of load, and later an overload that lasts
    interval: 1m
    input_series:
      - series: memql_refused_contexts_total{instance="a", process="0"}
        values: 0x4 50x14 100+50x15
    alert_rule_test:
      - { alertname: MemqlOverloaded, eval_time: 11m, exp_alerts: [] }
      - alertname: MemqlOverloaded
        eval_time: 28m
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations:
              summary: The server a is overloaded, and refuses requests for contexts.
              action: >-
                Run `memql doctor`. Spread the users over more partitions and processes, or use faster processors. If no
                person waits for these contexts, raise `requests.context_queue_ms`.

  - name: a tenant was restored to an earlier position
    interval: 1m
    input_series:
      - series: memql_journal_position{instance="a", tenant="t"}
        values: 100x19 50x20
      - series: memql_worker_lag_records{instance="a", tenant="t", worker="graph"}
        values: 0x40
    alert_rule_test:
      - { alertname: MemqlWorkerBehind, eval_time: 30m, exp_alerts: [] }

  - name: a disk gets low
    interval: 1m
    input_series:
      - series: memql_disk_free_bytes{instance="a", process="0"}
        values: 9e9x20
      - series: memql_disk_total_bytes{instance="a", process="0"}
        values: 100e9x20
      - series: memql_disk_free_bytes{instance="a", process="1"}
        values: 9e9x20
      - series: memql_disk_total_bytes{instance="a", process="1"}
        values: 100e9x20
      - series: memql_disk_free_bytes{instance="b"}
        values: 11e9x20
      - series: memql_disk_total_bytes{instance="b"}
        values: 100e9x20
    alert_rule_test:
      - { alertname: MemqlDiskLow, eval_time: 14m, exp_alerts: [] }
      - alertname: MemqlDiskLow
        eval_time: 16m
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations:
              summary: Less than 10 % of the disk of a is free.
              action: >-
                Enlarge the disk of the data directory, or free some space. An erasure needs room to copy stores.

  - name: a disk is almost full
    interval: 1m
    input_series:
      - series: memql_disk_free_bytes{instance="a", process="0"}
        values: 600e6x4 400e6x5
      - series: memql_disk_free_bytes{instance="a", process="1"}
        values: 600e6x4 400e6x5
    alert_rule_test:
      - { alertname: MemqlDiskFull, eval_time: 4m, exp_alerts: [] }
      - alertname: MemqlDiskFull
        eval_time: 7m
        exp_alerts:
          - exp_labels: { severity: critical, instance: a }
            exp_annotations:
              summary: Less than 500 MB of the disk of a is free.
              action: >-
                Enlarge the disk or free some space now, before writes fail. Delete no files of tenants by hand.

  - name: backups fail on one server, and another one makes none
    interval: 1m
    input_series:
      - series: memql_backup_age_seconds{instance="a", process="0"}
        values: 10500+60x30
      - series: memql_backup_interval_seconds{instance="a", process="0"}
        values: 3600x30
      - series: memql_backup_age_seconds{instance="a", process="1"}
        values: 10500+60x30
      - series: memql_backup_interval_seconds{instance="a", process="1"}
        values: 3600x30
      - series: memql_backup_age_seconds{instance="b"}
        values: 90000+60x30
      - series: memql_backup_interval_seconds{instance="b"}
        values: 0x30
    alert_rule_test:
      - { alertname: MemqlBackupOld, eval_time: 12m, exp_alerts: [] }
      - alertname: MemqlBackupOld
        eval_time: 17m
        exp_alerts:
          - exp_labels: { severity: critical, instance: a }
            exp_annotations:
              summary: The last backup of a is older than three intervals.
              action: >-
                Find "backup failed" in the server's log, which has the reason. Remove it, and run `memql backup` as the
                server's user.

  - name: shards stay without an owner for longer than a takeover
    interval: 1m
    input_series:
      - series: memql_cluster_unowned_shards{job="memql", instance="a", pod="a"}
        values: 0 21 0 0 21x5
      - series: memql_cluster_unowned_shards{job="memql", instance="b", pod="b"}
        values: 0 21 0 0 21x5
    alert_rule_test:
      - { alertname: MemqlShardsUnowned, eval_time: 1m, exp_alerts: [] }
      - alertname: MemqlShardsUnowned
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: critical, job: memql }
            exp_annotations:
              summary: Shards of the cluster have no owner, so their tenants are not served.
              action: Run `memql cluster status`, which says what is wrong. Start or resume nodes, and check etcd.

  - name: one partition gets no copies, while another keeps up with a busy home
    interval: 1m
    input_series:
      - series: memql_journal_position{instance="a", tenant="t", partition="home", process="0"}
        values: 0+10x20
      - series: memql_copy_lag_records{instance="a", tenant="t", partition="0", process="0"}
        values: 2x20
      - series: memql_copy_lag_records{instance="a", tenant="t", partition="1", process="0"}
        values: 0+10x20
    alert_rule_test:
      - { alertname: MemqlCopiesBehind, eval_time: 5m, exp_alerts: [] }
      - alertname: MemqlCopiesBehind
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: critical, instance: a, tenant: t, partition: "1" }
            exp_annotations:
              summary: Partition 1 of the tenant t lacks changes of the organization.
              action: Read its problem on the console's page Operate. Run `memql doctor`, or `memql cluster status`.

  - name: the language model is down
    interval: 1m
    input_series:
      - series: memql_model_waiting_seconds{instance="a", tenant="t", process="0"}
        values: 0+60x30
      - series: memql_journal_position{instance="a", tenant="t", process="0"}
        values: 9x30
      - series: memql_worker_lag_records{instance="a", tenant="t", worker="facts", process="0"}
        values: 5x30
    alert_rule_test:
      - { alertname: MemqlWorkerBehind, eval_time: 25m, exp_alerts: [] }
      - { alertname: MemqlModelBehind, eval_time: 15m, exp_alerts: [] }
      - alertname: MemqlModelBehind
        eval_time: 25m
        exp_alerts:
          - exp_labels: { severity: warning, instance: a, tenant: t }
            exp_annotations:
              summary: Messages of the tenant t have waited over 15 minutes for the language model.
              action: >-
                Read the problem of `facts` in /readyz with the administrator's key, and run `memql doctor`. If there
                is none and the backlog grows, raise `limits.model_concurrency`.

  - name: a node is cut off from etcd
    interval: 1m
    input_series:
      - series: memql_cluster_has_lease{instance="a"}
        values: 1 0 1 1 0x5
      - series: memql_cluster_has_lease{instance="b"}
        values: 1x9
    alert_rule_test:
      - { alertname: MemqlNodeWithoutLease, eval_time: 1m, exp_alerts: [] }
      - alertname: MemqlNodeWithoutLease
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: critical, instance: a }
            exp_annotations:
              summary: The node a has no lease in etcd, and serves no tenant.
              action: >-
                Run `memql doctor` beside the node. Start the members of etcd that are down, or repair the network.

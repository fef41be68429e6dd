# Prometheus alert rules. They expect the status address of every store as a target of the job "orrery".
# For a second cluster, load a copy in which that name is replaced by the name of its job.
groups:
  - name: orrery
    rules:
      - alert: OrreryStoreDown
        expr: 'up{job="orrery"} == 0'
        for: 1m
        labels: {severity: critical}
        annotations: {summary: '{{ $labels.instance }} does not answer'}
      - alert: OrreryNoStores
        expr: 'absent(up{job="orrery"})'
        for: 5m
        labels: {severity: critical}
        annotations: {summary: 'No store of {{ $labels.job }} is a target of Prometheus, so no other alert can fire'}
      - alert: OrreryStoreRestarts
        expr: 'changes(orrery_start_time_seconds{job="orrery"}[30m]) >= 3'
        labels: {severity: warning}
        annotations: {summary: '{{ $labels.instance }} keeps restarting; its log names the cause'}
      - alert: OrreryUnhealthy
        expr: 'orrery_health_problems{job="orrery", severity="critical"} > 0'
        for: 1m
        labels: {severity: critical}
        annotations: {summary: 'Requests fail ({{ $labels.kind }}); ctl health names the remedy'}
      - alert: OrreryDegraded
        expr: 'orrery_health_problems{job="orrery", severity="warning"} > 0'
        for: 5m
        labels: {severity: warning}
        annotations: {summary: 'The cluster is degraded ({{ $labels.kind }}); ctl health names the remedy'}
      - alert: OrreryNoPlacementLeader
        expr: 'max by (job) (orrery_pd_leads{job="orrery"}) == 0'
        for: 1m
        labels: {severity: critical}
        annotations: {summary: 'Nobody leads the placement driver: no transaction can begin'}
      - alert: OrreryRegionsWithoutLeader
        expr: 'orrery_regions{job="orrery", role="leaderless"} > 0'
        for: 2m
        labels: {severity: critical}
        annotations: {summary: '{{ $labels.instance }} has regions without a leader; see ctl region list'}
      - alert: OrreryDiskSlow
        expr: 'orrery_disk_slow{job="orrery"} == 1'
        for: 30s
        labels: {severity: critical}
        annotations: {summary: 'The disk of {{ $labels.instance }} hangs or is slow'}
      - alert: OrreryDiskFull
        expr: 'orrery_disk_space_level{job="orrery"} > 0'
        for: 30s
        labels: {severity: critical}
        annotations: {summary: '{{ $labels.instance }} is using its disk reserve: delete data or add a store'}
      - alert: OrreryDiskFilling
        expr: >-
          predict_linear(orrery_disk_bytes{job="orrery", kind="free"}[1h], 6 * 3600)
          < ignoring (kind) orrery_disk_bytes{job="orrery", kind="reserve"}
        for: 30m
        labels: {severity: warning}
        annotations: {summary: 'The disk of {{ $labels.instance }} will be full within six hours'}
      - alert: OrreryWrongClock
        expr: 'orrery_pd_wrong_clocks{job="orrery"} > 0'
        for: 2m
        labels: {severity: warning}
        annotations: {summary: 'A member of the placement driver has a wrong clock; the log of {{ $labels.instance }} names it'}
      - alert: OrreryTimeAhead
        expr: 'orrery_pd_time_lead_seconds{job="orrery"} > 10'
        for: 2m
        labels: {severity: warning}
        annotations: {summary: 'The time of the cluster is ahead of its clocks: keys with absolute expiry times expire early'}
      - alert: OrreryOverloaded
        expr: 'sum by (job, instance) (rate(orrery_requests_refused_total{job="orrery", why=~"busy|overload"}[5m])) > 1'
        for: 10m
        labels: {severity: warning}
        annotations: {summary: '{{ $labels.instance }} refuses requests for overload'}
      - alert: OrrerySlowRequests
        expr: 'rate(orrery_slow_requests_total{job="orrery"}[5m]) > 1'
        for: 10m
        labels: {severity: warning}
        annotations: {summary: 'Requests are slow at {{ $labels.instance }}; its log has their stages'}
      - alert: OrreryMergeStuck
        expr: 'min_over_time(orrery_regions{job="orrery", role="merging"}[10m]) > 0'
        for: 20m
        labels: {severity: warning}
        annotations: {summary: '{{ $labels.instance }} has been merging regions for half an hour'}
      - alert: OrreryGarbageCollectionBlocked
        expr: 'orrery_gc_blocked_regions{job="orrery"} > 0'
        for: 30m
        labels: {severity: warning}
        annotations: {summary: '{{ $labels.instance }} cannot remove old versions'}
      - alert: OrreryCleanupBehind
        expr: 'orrery_cleanup_backlog_seconds{job="orrery"} > 3600'
        labels: {severity: warning}
        annotations: {summary: '{{ $labels.instance }} has not finished cleaning up ({{ $labels.task }}) for an hour'}
      - alert: OrreryMemoryRefusals
        expr: 'increase(orrery_memory_refusals_total{job="orrery"}[5m]) > 0'
        for: 15m
        labels: {severity: warning}
        annotations: {summary: '{{ $labels.instance }} keeps refusing requests at limits.memory_bytes'}
      - alert: OrreryCertificateExpires
        expr: 'orrery_certificate_expiry_timestamp_seconds{job="orrery"} - time() < 14 * 86400'
        labels: {severity: warning}
        annotations: {summary: '{{ $labels.file }} of {{ $labels.instance }} expires within two weeks'}
      - alert: OrreryFollowerBehind
        expr: 'time() - max by (job) (orrery_restorable_timestamp_seconds{job="orrery"}) > 900'
        labels: {severity: warning}
        annotations: {summary: 'The newest restorable moment of {{ $labels.job }} is too old; check backup follow'}
  # These series come from `orrery backup list --metrics`, and belong to a location instead of a job.
  - name: orrery-backups
    rules:
      - alert: OrreryBackupOld
        expr: 'time() - orrery_backup_newest_timestamp_seconds > 26 * 3600'
        labels: {severity: warning}
        annotations: {summary: '{{ $labels.location }} has no backup of the last day'}
      - alert: OrreryRestorableMomentOld
        expr: 'time() - orrery_backup_restorable_timestamp_seconds > 3600'
        labels: {severity: warning}
        annotations: {summary: '{{ $labels.location }} has no changes of the last hour; check backup follow'}

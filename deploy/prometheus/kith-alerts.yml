# Alert rules for a Kith cluster whose hosts are scraped as job "kith" (docs/guides/integrate/prometheus.md shows the configuration).
# Each host reports its own view of the others, so rules about the cluster take the worst of all views.
groups:
  - name: kith
    rules:
      - alert: KithPeerDown
        expr: up{job="kith"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not respond on /metrics"
          description: "Its services keep running without the daemon, but lookups become stale. See `journalctl -u kithd` there, and `kith host probe` from another host."

      - alert: KithMembersDead
        expr: max(kith_members{state="dead"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} members are dead"
          description: "`kith members` lists them. Remove a host that will not come back with `kith host rm`, so that it no longer counts towards the quorum."

      - alert: KithViewsDiffer
        expr: max(kith_members{state="alive"}) - min(kith_members{state="alive"}) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "hosts disagree about which members are alive, by up to {{ $value }} members"
          description: "The network is partitioned, or a host reaches only some of the others. `kith host probe ADDR ADDR` shows the differences between their views."

      - alert: KithRowsDiffer
        expr: max(kith_rows) - min(kith_rows) > 0.05 * max(kith_rows)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "the cluster state of one host has {{ $value }} rows fewer than another's"
          description: "Rows are repaired within seconds. Look for hosts that are partitioned or have a growing kith_lane_queued."

      - alert: KithWronglyHeldForDead
        expr: sum by (instance) (increase(kith_gossip_verdicts_refuted_total[15m])) > 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} saw {{ $value }} members come back that had been running"
          description: "Hosts stall (memory pressure, virtual machine migration), or the network fails for longer than the timeouts."

      - alert: KithProbesLate
        expr: kith_gossip_probe_late_seconds > 0.5 and delta(kith_gossip_probe_late_seconds[15m]) > 0  # the longest since its start
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} sent probes {{ $value }} s late"
          description: "Its host gives the daemon too little CPU time, or is out of memory."

      - alert: KithStoreFails
        expr: increase(kith_store_failures_total[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot write to its disk"
          description: "It stays a member and answers reads; changes are refused there until space is freed."

      - alert: KithDiskStandsStill
        expr: kith_store_unstored > 0 and increase(kith_store_syncs_total[3m]) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "the disk of {{ $labels.instance }} has stalled: {{ $value }} write batches are waiting"
          description: "It stays a member and answers reads; changes are refused there until the disk recovers. See `dmesg` there."

      - alert: KithInstancesEnd
        expr: sum by (instance) (increase(kith_instances_ended_total[10m])) > 5
        labels: {severity: warning}
        annotations:
          summary: "instances on {{ $labels.instance }} exited unexpectedly {{ $value }} times in ten minutes"
          description: "`kith instance ls` shows which, with their last output; `kith logs` shows their logs."

      - alert: KithPlacementsChurn
        expr: sum(increase(kith_placements_written_total[10m])) > 10 * count(kith_info)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} placements in ten minutes"
          description: "Instances are rescheduled repeatedly. `kith events` shows the reason for each move, and `kith why SERVICE` explains the placement."

      - alert: KithSlowConvergence
        expr: sum by (instance) (rate(kith_gossip_convergence_late_total[5m])) / sum by (instance) (rate(kith_gossip_convergence_rows_total[5m])) > 0.01
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the changes reach {{ $labels.instance }} after more than 5 s"
          description: "This also fires when a host's clock is wrong: the time is measured from the writer's clock."

      - alert: KithFramesDropped
        expr: sum by (instance, lane) (rate(kith_lane_dropped_full_total[5m]) + rate(kith_lane_dropped_stale_total[5m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} drops {{ $value }} frames per second on the lane {{ $labels.lane }}"
          description: "A host reads more slowly than data is sent to it. Membership has its own lane and is not affected."

      - alert: KithEndpointsCritical
        expr: max(kith_endpoints{health="critical"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} endpoints fail their checks"
          description: "`kith why SERVICE` shows the reason."

      - alert: KithKeysRefused
        expr: sum(increase(kith_keys_refusals_total[5m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "conditional changes of keys were refused"
          description: "No majority of the known members responded: the network is partitioned, or dead members were not forgotten."

      - alert: KithVolumesDegraded
        expr: max(kith_volumes_degraded) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} volumes have a standby copy that is missing or behind"
          description: "`kith volumes` shows the age of each copy, and the reason."

      - alert: KithVolumesUnavailable
        expr: max(kith_volumes_unavailable) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} volumes are on a host that is down, and have not failed over"
          description: "`kith debug exposure` shows the copies and backups that are left. `kith volume promote` continues with a copy."

      - alert: KithBackupsFailed
        expr: max(kith_backups_failed) > 0
        labels: {severity: warning}
        annotations:
          summary: "the last backup of {{ $value }} services has failed"
          description: "`kith backups` shows the reason."

      - alert: KithBackupsOverdue
        expr: max(kith_backups_overdue) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} services have missed two backups in a row"
          description: "`kith backups` shows the age of the last one, and the reason."

  # Every host reports the services, jobs, volumes and certificates of the whole cluster. An alert appears once.
  # Healthy instances are counted by the median. Of three hosts or more, an isolated one can neither hide an outage nor invent one.
  - name: kith-workloads
    rules:
      - alert: KithServiceDown
        expr: >-
          quantile by (service, stack) (0.5, kith_service_instances_healthy) == 0
          and max by (service, stack) (kith_service_instances_desired - kith_service_instances_completed) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.service }} has no healthy instance"
          description: "`kith why {{ $labels.service }}` shows the reason."

      - alert: KithServiceDegraded
        expr: >-
          quantile by (service, stack) (0.5, kith_service_instances_desired - kith_service_instances_completed - kith_service_instances_healthy) >= 1
          and quantile by (service, stack) (0.5, kith_service_instances_healthy) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.service }} lacks {{ $value }} healthy instances"
          description: "`kith why {{ $labels.service }}` shows the reason."

      - alert: KithServiceRestarting
        expr: max by (service, stack) (increase(kith_instance_restarts_total[10m])) > 3
        labels: {severity: warning}
        annotations:
          summary: "an instance of {{ $labels.service }} keeps restarting"
          description: "`kith logs {{ $labels.service }}` shows its output."

      - alert: KithMemoryNearLimit
        expr: max by (service, stack) (kith_instance_memory_bytes / kith_instance_memory_limit_bytes) > 0.9
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "an instance of {{ $labels.service }} uses {{ $value | humanizePercentage }} of its memory limit"
          description: "The kernel kills it at the limit."

      - alert: KithIngressErrors
        expr: >-
          sum by (service, stack) (rate(kith_ingress_errors_total[5m]))
          / sum by (service, stack) (rate(kith_ingress_requests_total[5m])) > 0.05
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests from outside to {{ $labels.service }} fail"
          description: "`kith mesh` shows its endpoints."

      - alert: KithMeshErrors
        expr: >-
          sum by (service, stack) (rate(kith_mesh_errors_total[5m]))
          / sum by (service, stack) (rate(kith_mesh_requests_total[5m])) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests from other services to {{ $labels.service }} fail"
          description: "`kith mesh` shows its endpoints."

      - alert: KithJobFailed
        expr: max by (service, stack) (kith_job_last_run_failed) == 1
        labels: {severity: warning}
        annotations:
          summary: "the last run of {{ $labels.service }} has failed"
          description: "`kith jobs {{ $labels.service }}` lists its runs."

      - alert: KithCertificateExpiring
        expr: max by (service, stack, name) (kith_certificate_expiry_timestamp_seconds) - time() < 2 * 86400
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "the certificate of {{ $labels.name }} for {{ $labels.service }} expires in less than two days"
          description: "`kith certs` shows why it was not renewed."

      - alert: KithCertificateFailing
        expr: max by (service, stack, name) (kith_certificate_failing) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "the certificate of {{ $labels.name }} for {{ $labels.service }} cannot be obtained"
          description: "`kith certs` shows the reason."

      - alert: KithDeadLetters
        expr: max by (queue) (delta(kith_queue_dead_letters[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "the queue {{ $labels.queue }} has new dead letters"
          description: "Its consumers have failed to process these messages."

      - alert: KithExportFailing
        expr: kith_telemetry_failing == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot export to {{ $labels.sink }}"
          description: "`kith cluster telemetry` shows the error."

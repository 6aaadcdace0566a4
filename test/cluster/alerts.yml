# What the alert rules of deploy/ do, for `promtool test rules` (test_http.py runs it).
rule_files: [../../deploy/prometheus/kith-alerts.yml]
evaluation_interval: 1m
tests:
  # A tenth of the changes is late for half an hour, at one of two peers: the alert is about that one, and clears.
  - interval: 1m
    input_series:
      - {series: 'kith_gossip_convergence_rows_total{instance="a"}', values: '0+10x90'}
      - {series: 'kith_gossip_convergence_late_total{instance="a"}', values: '0x10 1+1x29 30x50'}
      - {series: 'kith_gossip_convergence_rows_total{instance="b"}', values: '0+10x90'}
      - {series: 'kith_gossip_convergence_late_total{instance="b"}', values: '7x90'}
    alert_rule_test:
      - {eval_time: 10m, alertname: KithSlowConvergence, exp_alerts: []}
      - eval_time: 30m
        alertname: KithSlowConvergence
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "10% of the changes reach a after more than 5 s"
              description: "This also fires when a host's clock is wrong: the time is measured from the writer's clock."
      - {eval_time: 50m, alertname: KithSlowConvergence, exp_alerts: []}
  # One late change, and then none at all: nobody is woken.
  - interval: 1m
    input_series:
      - {series: 'kith_gossip_convergence_rows_total{instance="a"}', values: '0x10 1x60'}
      - {series: 'kith_gossip_convergence_late_total{instance="a"}', values: '0x10 1x60'}
    alert_rule_test:
      - {eval_time: 14m, alertname: KithSlowConvergence, exp_alerts: []}
      - {eval_time: 30m, alertname: KithSlowConvergence, exp_alerts: []}
  # A disk that stands still for five minutes with work to do, and one that is idle.
  - interval: 30s
    input_series:
      - {series: 'kith_store_syncs_total{instance="a"}', values: '0+5x9 50x10 50+5x20'}
      - {series: 'kith_store_unstored{instance="a"}', values: '1x9 3+10x10 0x20'}
      - {series: 'kith_store_syncs_total{instance="b"}', values: '50x40'}
      - {series: 'kith_store_unstored{instance="b"}', values: '0x40'}
    alert_rule_test:
      - {eval_time: 4m, alertname: KithDiskStandsStill, exp_alerts: []}
      - eval_time: 9m30s
        alertname: KithDiskStandsStill
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: "the disk of a has stalled: 83 write batches are waiting"
              description: "It stays a member and answers reads; changes are refused there until the disk recovers. See `dmesg` there."
      - {eval_time: 14m, alertname: KithDiskStandsStill, exp_alerts: []}
  # A host dies. One volume fails over within a minute, and another one does not. Then the backups fail.
  - interval: 30s
    input_series:
      - {series: 'kith_volumes_unavailable{instance="a"}', values: '0 2 1x8 0x20'}
      - {series: 'kith_volumes_degraded{instance="a"}', values: '0 0 1x8 0x20'}
      - {series: 'kith_backups_failed{instance="a"}', values: '0x3 1x6 0x20'}
      - {series: 'kith_backups_overdue{instance="a"}', values: '0x3 1x6 0x20'}
    alert_rule_test:
      - {eval_time: 1m, alertname: KithVolumesUnavailable, exp_alerts: []}
      - eval_time: 4m
        alertname: KithVolumesDegraded
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "1 volumes have a standby copy that is missing or behind"
              description: "`kith volumes` shows the age of each copy, and the reason."
      - {eval_time: 8m, alertname: KithVolumesDegraded, exp_alerts: []}
      - eval_time: 4m
        alertname: KithVolumesUnavailable
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: "1 volumes are on a host that is down, and have not failed over"
              description: "`kith debug exposure` shows the copies and backups that are left. `kith volume promote` continues with a copy."
      - {eval_time: 8m, alertname: KithVolumesUnavailable, exp_alerts: []}
      - eval_time: 4m
        alertname: KithBackupsFailed
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "the last backup of 1 services has failed"
              description: "`kith backups` shows the reason."
      - {eval_time: 8m, alertname: KithBackupsFailed, exp_alerts: []}
      - eval_time: 4m
        alertname: KithBackupsOverdue
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: "1 services have missed two backups in a row"
              description: "`kith backups` shows the age of the last one, and the reason."
      - {eval_time: 8m, alertname: KithBackupsOverdue, exp_alerts: []}
  # web loses one instance and then all, as two hosts see it. A stopped service and a completed one raise nothing.
  - interval: 1m
    input_series:
      - {series: 'kith_service_instances_desired{instance="a",service="web"}', values: '3x40'}
      - {series: 'kith_service_instances_healthy{instance="a",service="web"}', values: '2x19 0x9 3x10'}
      - {series: 'kith_service_instances_completed{instance="a",service="web"}', values: '0x40'}
      - {series: 'kith_service_instances_desired{instance="b",service="web"}', values: '3x40'}
      - {series: 'kith_service_instances_healthy{instance="b",service="web"}', values: '2x19 0x9 3x10'}
      - {series: 'kith_service_instances_completed{instance="b",service="web"}', values: '0x40'}
      - {series: 'kith_service_instances_desired{instance="a",service="stopped"}', values: '0x40'}
      - {series: 'kith_service_instances_healthy{instance="a",service="stopped"}', values: '0x40'}
      - {series: 'kith_service_instances_completed{instance="a",service="stopped"}', values: '0x40'}
      - {series: 'kith_service_instances_desired{instance="a",service="migrate"}', values: '1x40'}
      - {series: 'kith_service_instances_healthy{instance="a",service="migrate"}', values: '0x40'}
      - {series: 'kith_service_instances_completed{instance="a",service="migrate"}', values: '1x40'}
    alert_rule_test:
      - eval_time: 15m
        alertname: KithServiceDegraded
        exp_alerts:
          - exp_labels: {severity: warning, service: web}
            exp_annotations:
              summary: "web lacks 1 healthy instances"
              description: "`kith why web` shows the reason."
      - {eval_time: 15m, alertname: KithServiceDown, exp_alerts: []}
      - eval_time: 25m
        alertname: KithServiceDown
        exp_alerts:
          - exp_labels: {severity: critical, service: web}
            exp_annotations:
              summary: "web has no healthy instance"
              description: "`kith why web` shows the reason."
      - {eval_time: 25m, alertname: KithServiceDegraded, exp_alerts: []}
      - {eval_time: 35m, alertname: KithServiceDown, exp_alerts: []}
  # Host c is isolated. It has started a healthy web of its own, and cannot see db.
  - interval: 1m
    input_series:
      - {series: 'kith_service_instances_desired{instance="a",service="web"}', values: '1x20'}
      - {series: 'kith_service_instances_healthy{instance="a",service="web"}', values: '0x20'}
      - {series: 'kith_service_instances_completed{instance="a",service="web"}', values: '0x20'}
      - {series: 'kith_service_instances_desired{instance="b",service="web"}', values: '1x20'}
      - {series: 'kith_service_instances_healthy{instance="b",service="web"}', values: '0x20'}
      - {series: 'kith_service_instances_completed{instance="b",service="web"}', values: '0x20'}
      - {series: 'kith_service_instances_desired{instance="c",service="web"}', values: '1x20'}
      - {series: 'kith_service_instances_healthy{instance="c",service="web"}', values: '1x20'}
      - {series: 'kith_service_instances_completed{instance="c",service="web"}', values: '0x20'}
      - {series: 'kith_service_instances_desired{instance="a",service="db"}', values: '1x20'}
      - {series: 'kith_service_instances_healthy{instance="a",service="db"}', values: '1x20'}
      - {series: 'kith_service_instances_completed{instance="a",service="db"}', values: '0x20'}
      - {series: 'kith_service_instances_desired{instance="b",service="db"}', values: '1x20'}
      - {series: 'kith_service_instances_healthy{instance="b",service="db"}', values: '1x20'}
      - {series: 'kith_service_instances_completed{instance="b",service="db"}', values: '0x20'}
      - {series: 'kith_service_instances_desired{instance="c",service="db"}', values: '1x20'}
      - {series: 'kith_service_instances_healthy{instance="c",service="db"}', values: '0x20'}
      - {series: 'kith_service_instances_completed{instance="c",service="db"}', values: '0x20'}
    alert_rule_test:
      - eval_time: 15m
        alertname: KithServiceDown
        exp_alerts:
          - exp_labels: {severity: critical, service: web}
            exp_annotations:
              summary: "web has no healthy instance"
              description: "`kith why web` shows the reason."
      - {eval_time: 15m, alertname: KithServiceDegraded, exp_alerts: []}
  # One instance restarts every minute, and is near its memory limit.
  - interval: 1m
    input_series:
      - {series: 'kith_instance_restarts_total{service="web",slot="0"}', values: '0+1x20'}
      - {series: 'kith_instance_memory_bytes{service="web",slot="0"}', values: '95x20'}
      - {series: 'kith_instance_memory_limit_bytes{service="web",slot="0"}', values: '100x20'}
      - {series: 'kith_instance_memory_bytes{service="unlimited",slot="0"}', values: '999x20'}
    alert_rule_test:
      - {eval_time: 2m, alertname: KithServiceRestarting, exp_alerts: []}
      - eval_time: 15m
        alertname: KithServiceRestarting
        exp_alerts:
          - exp_labels: {severity: warning, service: web}
            exp_annotations:
              summary: "an instance of web keeps restarting"
              description: "`kith logs web` shows its output."
      - eval_time: 15m
        alertname: KithMemoryNearLimit
        exp_alerts:
          - exp_labels: {severity: warning, service: web}
            exp_annotations:
              summary: "an instance of web uses 95% of its memory limit"
              description: "The kernel kills it at the limit."
  # A tenth of the requests fails.
  - interval: 1m
    input_series:
      - {series: 'kith_ingress_errors_total{service="web"}', values: '0+10x20'}
      - {series: 'kith_ingress_requests_total{service="web",class="2xx"}', values: '0+90x20'}
      - {series: 'kith_ingress_requests_total{service="web",class="5xx"}', values: '0+10x20'}
      - {series: 'kith_mesh_errors_total{service="web"}', values: '0+10x20'}
      - {series: 'kith_mesh_requests_total{service="web",class="2xx"}', values: '0+90x20'}
      - {series: 'kith_mesh_requests_total{service="web",class="5xx"}', values: '0+10x20'}
    alert_rule_test:
      - eval_time: 15m
        alertname: KithIngressErrors
        exp_alerts:
          - exp_labels: {severity: critical, service: web}
            exp_annotations:
              summary: "10% of the requests from outside to web fail"
              description: "`kith mesh` shows its endpoints."
      - eval_time: 15m
        alertname: KithMeshErrors
        exp_alerts:
          - exp_labels: {severity: warning, service: web}
            exp_annotations:
              summary: "10% of the requests from other services to web fail"
              description: "`kith mesh` shows its endpoints."
  # A certificate that cannot be renewed expires after 49 hours. A queue gets a dead letter, and an export fails.
  - interval: 1m
    input_series:
      - {series: 'kith_certificate_expiry_timestamp_seconds{service="web",name="shop.example"}', values: '176400x90'}
      - {series: 'kith_certificate_failing{service="web",name="shop.example"}', values: '1x90'}
      - {series: 'kith_queue_dead_letters{queue="mail"}', values: '4x19 5x70'}
      - {series: 'kith_telemetry_failing{instance="a",sink="syslog"}', values: '1x90'}
    alert_rule_test:
      - {eval_time: 30m, alertname: KithCertificateExpiring, exp_alerts: []}
      - eval_time: 80m
        alertname: KithCertificateExpiring
        exp_alerts:
          - exp_labels: {severity: critical, service: web, name: shop.example}
            exp_annotations:
              summary: "the certificate of shop.example for web expires in less than two days"
              description: "`kith certs` shows why it was not renewed."
      - eval_time: 80m
        alertname: KithCertificateFailing
        exp_alerts:
          - exp_labels: {severity: warning, service: web, name: shop.example}
            exp_annotations:
              summary: "the certificate of shop.example for web cannot be obtained"
              description: "`kith certs` shows the reason."
      - eval_time: 25m
        alertname: KithDeadLetters
        exp_alerts:
          - exp_labels: {severity: warning, queue: mail}
            exp_annotations:
              summary: "the queue mail has new dead letters"
              description: "Its consumers have failed to process these messages."
      - {eval_time: 60m, alertname: KithDeadLetters, exp_alerts: []}
      - eval_time: 15m
        alertname: KithExportFailing
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, sink: syslog}
            exp_annotations:
              summary: "a cannot export to syslog"
              description: "`kith cluster telemetry` shows the error."

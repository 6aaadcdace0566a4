#include "core/control/alerts/rule_set.h"

#include "core/wire/wire_metric.h"

#define COUNT(array) ((uint32_t)(sizeof(array) / sizeof((array)[0])))
#define TEXT(text)                                                                                 \
    {                                                                                              \
        (const uint8_t *)(text), sizeof(text) - 1                                                  \
    }
#define SCALE     1000ull /* counts, percentages and milliseconds are in thousandths */
#define DAY_MS    (24ull * 3600 * 1000)
#define MINUTE_MS (60u * 1000)
/* `kith status` learns of another host's proxy and tunnel from alerts, and has to report an outage within 30 s. */
#define OUTAGE_MS 10000u

/* The built-in rules. */
static const struct alert_rule defaults[] = {
    {.name = TEXT("host-gone"),
     .series = TEXT("member/*/gone"),
     .condition = TEXT("member/*/gone > 0 for 1m"),
     .for_ms = 1 * MINUTE_MS,
     .severity = ALERT_SEVERITY_CRITICAL,
     .summary = TEXT("host {subject} does not respond"),
     .advice = TEXT(
         "Check its power and network, and whether kithd runs there: `kith host probe`. If it will not come back: `kith host rm {subject}`.")},
    {.name = TEXT("no-majority"),
     .series = TEXT("kith/no_majority"),
     .condition = TEXT("kith/no_majority > 0 for 1m"),
     .for_ms = 1 * MINUTE_MS,
     .severity = ALERT_SEVERITY_CRITICAL,
     .summary =
         TEXT("{subject} sees no majority of the voters: locks, jobs and leases are not granted"),
     .advice = TEXT("`kith members -o wide` lists the voters. Bring the missing ones back. If they "
                    "are permanently lost: `kith cluster voters reset`.")},
    {.name = TEXT("service-short"),
     .series = TEXT("service/*/missing"),
     .condition = TEXT("service/*/missing > 0 for 2m"),
     .for_ms = 2 * MINUTE_MS,
     .severity = ALERT_SEVERITY_CRITICAL,
     .summary = TEXT("service {subject} has fewer healthy instances than desired"),
     .advice = TEXT(
         "`kith why {subject}` shows what they wait for, and `kith logs {subject}` shows their output.")},
    {.name = TEXT("crash-loop"),
     .series = TEXT("service/*/crash_loop"),
     .condition = TEXT("service/*/crash_loop > 0"),
     .severity = ALERT_SEVERITY_CRITICAL,
     .summary = TEXT("service {subject} keeps exiting"),
     .advice = TEXT("`kith logs {subject}` shows its output.")},
    {.name = TEXT("requests-failing"),
     .series = TEXT("service/*/errors"),
     .condition = TEXT("service/*/errors > 90 % for 30s"),
     .threshold = 90 * SCALE,
     .unit = METRIC_UNIT_PERCENT,
     .for_ms = MINUTE_MS / 2,
     .summary = TEXT("nearly all requests to {subject} fail"),
     .advice = TEXT(
         "See `kith logs {subject}`, and check that it listens on the port that its route names.")},
    {.name = TEXT("no-room"),
     .series = TEXT("service/*/unplaced"),
     .condition = TEXT("service/*/unplaced > 0 for 2m"),
     .for_ms = 2 * MINUTE_MS,
     .summary = TEXT("service {subject} needs more instances, and no host has capacity"),
     .advice = TEXT(
         "Add a host, or see what uses the capacity: `kith metrics advise`, `kith why {subject}`.")},
    {.name = TEXT("job-failed"),
     .series = TEXT("service/*/failed"),
     .condition = TEXT("service/*/failed > 0"),
     .summary = TEXT("the last run of job {subject} failed"),
     .advice = TEXT(
         "`kith jobs {subject}` shows the result, and `kith logs RUN` the output. `kith run {subject}` runs it again.")},
    {.name = TEXT("release-failed"),
     .series = TEXT("service/*/release_failed"),
     .condition = TEXT("service/*/release_failed > 0"),
     .summary = TEXT("the last deploy of {subject} failed"),
     .advice = TEXT(
         "`kith releases` shows the cause, and which release is live. Fix it, and deploy again.")},
    {.name = TEXT("migration-slow"),
     .series = TEXT("service/*/migrating"),
     .condition = TEXT("service/*/migrating > 0 for 5m"),
     .for_ms = 5 * MINUTE_MS,
     .summary = TEXT("the migration {subject} is still running, and its deploy waits for it"),
     .advice = TEXT("`kith logs {subject}` shows its output. If it hangs: `kith release cancel`.")},
    {.name = TEXT("trial-withdrawn"),
     .series = TEXT("service/*/trial_withdrawn"),
     .condition = TEXT("service/*/trial_withdrawn > 0"),
     .summary = TEXT("a canary of {subject} failed and no longer gets requests"),
     .advice = TEXT(
         "`kith why {subject}` shows which one, and why. Apply {subject} without it in `traffic:`, or with another percentage to try it again.")},
    {.name = TEXT("receiver-failing"),
     .series = TEXT("receiver/*/failing"),
     .condition = TEXT("receiver/*/failing > 0 for 1m"),
     .for_ms = 1 * MINUTE_MS,
     .severity = ALERT_SEVERITY_CRITICAL,
     .summary = TEXT("notifications do not reach the receiver {subject}"),
     .advice = TEXT(
         "Check that the hosts can reach it. `kith alerts rules` shows its address and the last error.")},
    {.name = TEXT("not-mended"),
     .series = TEXT("*/*/unmended"),
     .condition = TEXT("*/*/unmended > 0"),
     .summary = TEXT("auto-remediation could not fix {subject}"),
     .advice = TEXT("`kith cluster heal` shows what was tried.")},
    {.name = TEXT("disk-full"),
     .series = TEXT("host/disk"),
     .condition = TEXT("host/disk > 95 % for 1m"),
     .threshold = 95 * SCALE,
     .unit = METRIC_UNIT_PERCENT,
     .for_ms = 1 * MINUTE_MS,
     .severity = ALERT_SEVERITY_CRITICAL,
     .summary = TEXT("the disk of {subject} is nearly full"),
     .advice = TEXT(
         "Free space on the file system of kithd's data directory, or `kith host drain {subject}`: a host with a full disk refuses changes.")},
    {.name = TEXT("disk-full-soon"),
     .series = TEXT("host/disk_full_in"),
     .condition = TEXT("host/disk_full_in < 3d for 30m"),
     .below = true,
     .threshold = 3 * DAY_MS * SCALE,
     .unit = METRIC_UNIT_MS,
     .for_ms = 30 * MINUTE_MS,
     .summary = TEXT("the disk of {subject} will be full within three days at this rate"),
     .advice = TEXT("`kith metrics plot {subject} disk --since 7d` shows when the growth began.")},
    {.name = TEXT("memory-full-soon"),
     .series = TEXT("instance/*/*/memory_full_in"),
     .condition = TEXT("instance/*/*/memory_full_in < 3d"),
     .below = true,
     .threshold = 3 * DAY_MS * SCALE,
     .unit = METRIC_UNIT_MS,
     .summary = TEXT("{subject} will reach its memory limit at this rate"),
     .advice = TEXT(
         "`kith metrics plot {subject} memory_held --since 7d` shows when the growth began. Raise the limit, or gain time with `kith restart {subject}`.")},
    {.name = TEXT("memory-short"),
     .series = TEXT("host/memory"),
     .condition = TEXT("host/memory > 95 % for 10m"),
     .threshold = 95 * SCALE,
     .unit = METRIC_UNIT_PERCENT,
     .for_ms = 10 * MINUTE_MS,
     .summary = TEXT("{subject} is nearly out of memory"),
     .advice = TEXT(
         "`kith top` shows what uses it. Set resources.limits, or move a service with `kith instance move`.")},
    {.name = TEXT("out-of-memory"),
     .series = TEXT("kith/out_of_memory"),
     .condition = TEXT("kith/out_of_memory > 0"),
     .summary = TEXT("{subject} ran out of memory"),
     .advice = TEXT("Give the service that grows a memory limit, and reserve memory for those that "
                    "must keep running.")},
    {.name = TEXT("disk-pressure"),
     .series = TEXT("kith/disk_pressure"),
     .condition = TEXT("kith/disk_pressure > 0"),
     .summary = TEXT("{subject} is running out of disk space"),
     .advice = TEXT(
         "Free space, or limit what grows. With `kith cluster eviction on`, a container without "
         "data is stopped before its writable layer fills the disk.")},
    {.name = TEXT("container-evicted"),
     .series = TEXT("kith/evicted"),
     .condition = TEXT("kith/evicted > 0"),
     .summary = TEXT("{subject} ran out of disk space, and evicted a container"),
     .advice = TEXT("Make the service write less, or give it a volume with a `size`. It restarts "
                    "after a delay, which `kith restart SERVICE` ends.")},
    {.name = TEXT("volume-full"),
     .series = TEXT("kith/volume_used"),
     .condition = TEXT("kith/volume_used > 90 %"),
     .threshold = 90 * SCALE,
     .unit = METRIC_UNIT_PERCENT,
     .summary = TEXT("a volume on {subject} is near or above its size limit"),
     .advice =
         TEXT("Raise its `size`, or delete files. Above the limit, its writers are stopped.")},
    {.name = TEXT("certificate-ends"),
     .series = TEXT("kith/certificate_left"),
     .condition = TEXT("kith/certificate_left < 14d"),
     .below = true,
     .threshold = 14 * DAY_MS * SCALE,
     .unit = METRIC_UNIT_MS,
     .summary = TEXT("the HTTPS certificate of {subject} expires within two weeks"),
     .advice = TEXT("Replace the file that --http-cert names.")},
    {.name = TEXT("disk-stands-still"),
     .series = TEXT("kith/unstored"),
     .condition = TEXT("kith/unstored > 10 for 1m"),
     .threshold = 10 * SCALE,
     .for_ms = 1 * MINUTE_MS,
     .severity = ALERT_SEVERITY_CRITICAL,
     .summary = TEXT("writes to the disk of {subject} are stalled"),
     .advice = TEXT(
         "The host stays in the cluster and refuses changes until the disk recovers: see `dmesg` there.")},
    {.name = TEXT("mesh-out"),
     .series = TEXT("kith/mesh_out"),
     .condition = TEXT("kith/mesh_out > 0 for 10s"),
     .for_ms = OUTAGE_MS,
     .severity = ALERT_SEVERITY_CRITICAL,
     .summary =
         TEXT("the mesh of {subject} is down: nothing on that host can reach a service through it"),
     .advice =
         TEXT("`kith why SERVICE -a {subject}` shows the reason, for any service with `mesh:`.")},
    {.name = TEXT("network-out"),
     .series = TEXT("kith/network_out"),
     .condition = TEXT("kith/network_out > 0 for 10s"),
     .for_ms = OUTAGE_MS,
     .severity = ALERT_SEVERITY_CRITICAL,
     .summary = TEXT("private networks do not work on {subject}"),
     .advice = TEXT("The log of its kithd has the cause and the remedy.")},
    {.name = TEXT("tunnel-blocked"),
     .series = TEXT("kith/tunnel_blocked"),
     .condition = TEXT("kith/tunnel_blocked > 0"),
     .severity = ALERT_SEVERITY_CRITICAL,
     .summary = TEXT("the tunnel from {subject} carries no packets to"),
     .advice = TEXT("Allow that UDP port between the hosts, in their firewalls and in the "
                    "provider's. For ufw and firewalld: `kith setup --open-firewall USER@HOST`.")},
    {.name = TEXT("forwarding-blocked"),
     .series = TEXT("kith/forwarding_blocked"),
     .condition = TEXT("kith/forwarding_blocked > 0"),
     .severity = ALERT_SEVERITY_CRITICAL,
     .summary = TEXT("a firewall blocks forwarded packets between the containers of {subject} and "
                     "those of"),
     .advice = TEXT("Let both hosts forward the private range. With firewalld and the default "
                    "range: `firewall-cmd --permanent --zone=trusted --add-source=10.72.0.0/14 &&"
                    " firewall-cmd --reload`.")},
    {.name = TEXT("mtu-too-large"),
     .series = TEXT("kith/mtu_too_large"),
     .condition = TEXT("kith/mtu_too_large > 0"),
     .severity = ALERT_SEVERITY_CRITICAL,
     .summary = TEXT("large packets from the containers of {subject} do not reach"),
     .advice = TEXT("Remove or lower `network-mtu` on {subject}, and restart its kithd. If it is "
                    "not set, check the MTU of the network between the hosts.")},
    {.name = TEXT("no-path"),
     .series = TEXT("kith/no_path"),
     .condition = TEXT("kith/no_path > 0"),
     .severity = ALERT_SEVERITY_CRITICAL,
     .summary = TEXT("{subject} has no path, directly or through the tunnel, to"),
     .advice = TEXT("One host of each pair must be reachable. Open or forward that UDP port and "
                    "set `advertise` to the public address, or connect the hosts with a VPN.")},
    {.name = TEXT("containers-cut-off"),
     .series = TEXT("kith/cut_off"),
     .condition = TEXT("kith/cut_off > 0 for 10s"),
     .for_ms = 10 * 1000,
     .severity = ALERT_SEVERITY_CRITICAL,
     .summary = TEXT("the containers of {subject} reach no other host"),
     .advice = TEXT(
         "`kith status` names what blocks them. Until that is fixed, `kith host drain {subject}` "
         "moves its services away. After `kith cluster heal on`, Kith does that itself.")},
    {.name = TEXT("mesh-blocked"),
     .series = TEXT("kith/mesh_blocked"),
     .condition = TEXT("kith/mesh_blocked > 0"),
     .severity = ALERT_SEVERITY_CRITICAL,
     .summary = TEXT("the mesh of {subject} cannot connect to TCP port 5481 of"),
     .advice = TEXT("Allow that port between the hosts, in their firewalls and in the provider's."
                    " For ufw and firewalld: `kith setup --open-firewall USER@HOST`.")},
    {.name = TEXT("firewall-closed"),
     .series = TEXT("kith/firewall_closed"),
     .condition = TEXT("kith/firewall_closed > 0"),
     .severity = ALERT_SEVERITY_CRITICAL,
     .summary = TEXT("the firewall of {subject} admits no new connections"),
     .advice =
         TEXT("Run `kith setup --open-firewall root@{subject}`, or allow these ports from the "
              "addresses that need them.")},
    {.name = TEXT("address-lost"),
     .series = TEXT("kith/address_lost"),
     .condition = TEXT("kith/address_lost > 0"),
     .severity = ALERT_SEVERITY_WARNING,
     .summary = TEXT("{subject} is reachable only through the tunnel, because it no longer has its"
                     " address"),
     .advice = TEXT(
         "Run `kith setup USER@HOST` again, or change `bind` on {subject} and restart its kithd.")},
    {.name = TEXT("host-flapping"),
     .series = TEXT("member/*/false_deaths"),
     .condition = TEXT("member/*/false_deaths > 0"),
     .severity = ALERT_SEVERITY_CRITICAL,
     .summary = TEXT("host {subject} is repeatedly declared dead while it runs"),
     .advice = TEXT(
         "Other hosts probably cannot connect to it. If its address has changed, run "
         "`kith setup USER@HOST` again. If it is behind NAT, allow its UDP packets to port 5482 "
         "of the others. Otherwise check its firewall and its load.")},
    {.name = TEXT("disk-failed"),
     .series = TEXT("member/*/disk_failed"),
     .condition = TEXT("member/*/disk_failed > 0"),
     .severity = ALERT_SEVERITY_CRITICAL,
     .summary = TEXT("a disk of {subject} has failed, is full or hangs"),
     .advice =
         TEXT("See `df` and `dmesg` on that host. `kith volumes` shows which data are there.")},
    {.name = TEXT("data-hidden"),
     .series = TEXT("kith/data_hidden"),
     .condition = TEXT("kith/data_hidden > 0"),
     .severity = ALERT_SEVERITY_CRITICAL,
     .summary = TEXT("a disk was mounted over the data of {subject}"),
     .advice = TEXT(
         "Unmount DATA/data on that host, or the host path that its log names. If DATA/data was copied to that disk with its services stopped, delete DATA/data.local instead.")},
    {.name = TEXT("data-fault"),
     .series = TEXT("kith/data_fault"),
     .condition = TEXT("kith/data_fault > 0"),
     .severity = ALERT_SEVERITY_CRITICAL,
     .summary = TEXT("the data of a running service on {subject} are not in their place"),
     .advice = TEXT(
         "Undo any recent mount or rename in DATA/data on that host. Otherwise see `kith volume adopt --help`.")},
    {.name = TEXT("backup-pause"),
     .series = TEXT("kith/backup_pause"),
     .condition = TEXT("kith/backup_pause > 0 for 15s"),
     .for_ms = MINUTE_MS / 4,
     .severity = ALERT_SEVERITY_CRITICAL,
     .summary = TEXT("a backup on {subject} has paused a service for a long time"),
     .advice = TEXT("Lower `pause` in its `backup:`, or back up a dump instead.")},
    {.name = TEXT("ipv6-out"),
     .series = TEXT("kith/ipv6_out"),
     .condition = TEXT("kith/ipv6_out > 0 for 10s"),
     .for_ms = OUTAGE_MS,
     .severity = ALERT_SEVERITY_WARNING,
     .summary = TEXT("containers or published ports of {subject} have no IPv6"),
     .advice = TEXT("`kith host ports` and the log of its kithd have the cause.")},
    {.name = TEXT("port-taken"),
     .series = TEXT("kith/ports_taken"),
     .condition = TEXT("kith/ports_taken > 0 for 30s"),
     .for_ms = MINUTE_MS / 2,
     .severity = ALERT_SEVERITY_WARNING,
     .summary = TEXT("another program on {subject} has a published port"),
     .advice = TEXT("`kith host ports` names the port and the program.")},
    {.name = TEXT("ingress-certificate"),
     .series = TEXT("kith/ingress_certificate_bad"),
     .condition = TEXT("kith/ingress_certificate_bad > 0 for 30s"),
     .for_ms = MINUTE_MS / 2,
     .severity = ALERT_SEVERITY_CRITICAL,
     .summary = TEXT("an HTTPS ingress certificate on {subject} cannot be used"),
     .advice = TEXT(
         "`kith why SERVICE -a {subject}` shows which one, for any service with `ingress:`. It is loaded once its file is complete.")},
    {.name = TEXT("https-expiring"),
     .series = TEXT("service/*/https_used"),
     .condition = TEXT("service/*/https_used > 83 %"),
     .threshold = 83 * SCALE,
     .unit = METRIC_UNIT_PERCENT,
     .severity = ALERT_SEVERITY_CRITICAL,
     .summary = TEXT("a certificate of {subject} has less than a sixth of its lifetime left"),
     .advice = TEXT(
         "`kith why {subject}` shows why it was not renewed. Replace a certificate of your own with `kith secret set`.")},
    {.name = TEXT("https-order-failed"),
     .series = TEXT("service/*/https_failed"),
     .condition = TEXT("service/*/https_failed > 0"),
     .severity = ALERT_SEVERITY_WARNING,
     .summary = TEXT("the order of a certificate for {subject} has failed"),
     .advice = TEXT(
         "`kith why {subject}` shows the error, and any DNS record that points to a dead host.")},
    {.name = TEXT("backup-failed"),
     .series = TEXT("service/*/backup_failed"),
     .condition = TEXT("service/*/backup_failed > 0"),
     .summary = TEXT("the last backup of {subject} has failed"),
     .advice = TEXT("`kith backups {subject}` shows the reason.")},
    {.name = TEXT("backup-overdue"),
     .series = TEXT("service/*/backup_overdue"),
     .condition = TEXT("service/*/backup_overdue > 0"),
     .severity = ALERT_SEVERITY_CRITICAL,
     .summary = TEXT("{subject} has missed two backups in a row"),
     .advice = TEXT("`kith backups {subject}` shows the age of the last one, and the reason.")},
    {.name = TEXT("backup-expiry-suspended"),
     .series = TEXT("service/*/backup_suspended"),
     .condition = TEXT("service/*/backup_suspended > 0"),
     .severity = ALERT_SEVERITY_CRITICAL,
     .summary = TEXT(
         "the data of {subject} have emptied or gone back in time, so its backups do not expire"),
     .advice = TEXT(
         "`kith backups {subject}` names the last backup before that. If the present data are right, run `kith backups accept {subject}`.")},
    {.name = TEXT("backup-unverified"),
     .series = TEXT("service/*/backup_unverified"),
     .condition = TEXT("service/*/backup_unverified > 0"),
     .severity = ALERT_SEVERITY_CRITICAL,
     .summary = TEXT("the backups of {subject} have failed their verification"),
     .advice = TEXT(
         "`kith backups {subject}` shows the reason, and `kith backups verify {subject}` checks again.")},
    {.name = TEXT("drill-failed"),
     .series = TEXT("service/*/drill_failed"),
     .condition = TEXT("service/*/drill_failed > 0"),
     .severity = ALERT_SEVERITY_CRITICAL,
     .summary = TEXT("the restore drill for the stack of {subject} has not passed"),
     .advice = TEXT(
         "`kith stacks -o wide` shows why, and `kith restore --drill -p STACK` repeats it. Until it passes, do not rely on these backups.")},
    {.name = TEXT("dns-failing"),
     .series = TEXT("dns/*/failing"),
     .condition = TEXT("dns/*/failing > 0 for 1m"),
     .for_ms = 1 * MINUTE_MS,
     .severity = ALERT_SEVERITY_CRITICAL,
     .summary = TEXT("the DNS records of {subject} do not follow the hosts"),
     .advice = TEXT("`kith ingress dns` shows the records, and the provider's last error.")},
    {.name = TEXT("reboot-stopped"),
     .series = TEXT("round/*/stopped"),
     .condition = TEXT("round/*/stopped > 0"),
     .summary = TEXT("a round of reboots has stopped"),
     .advice = TEXT(
         "Remove the cause, and run `kith host reboot`. `kith cluster operations cancel {subject}` only ends this alert.")},
    {.name = TEXT("token-expiring"),
     .series = TEXT("token/*/left"),
     .condition = TEXT("token/*/left < 14d"),
     .below = true,
     .threshold = 14 * DAY_MS * SCALE,
     .unit = METRIC_UNIT_MS,
     .summary = TEXT("the API token {subject} expires soon"),
     .advice = TEXT(
         "`kith token ls` shows whose it is. Create a new one, and run `kith token revoke {subject}`.")},
    {.name = TEXT("volume-emptied"),
     .series = TEXT("volume/*/emptied"),
     .condition = TEXT("volume/*/emptied > 0"),
     .severity = ALERT_SEVERITY_CRITICAL,
     .summary = TEXT("the volume {subject} has suddenly lost most of its data"),
     .advice = TEXT(
         "Its standby copies follow it. If that was intended, run `kith backups accept SERVICE`. Otherwise restore a snapshot or a backup.")},
    {.name = TEXT("writes-lost"),
     .series = TEXT("lost_writes/*/*"),
     .condition = TEXT("lost_writes/*/* > 0"),
     .summary = TEXT("the volume {subject} has continued from an older copy"),
     .advice = TEXT(
         "The alert writes-retained follows once the writes can be recovered. `kith volume ack VOLUME` accepts the loss.")},
    {.name = TEXT("writes-retained"),
     .series = TEXT("retained_writes/*/*"),
     .condition = TEXT("retained_writes/*/* > 0"),
     .summary = TEXT("the lost writes of the volume {subject} can be recovered"),
     .advice = TEXT(
         "`kith volume export ID` downloads the retained data. That ends this alert, as do `kith volume discard ID` and `kith volume ack VOLUME`.")},
    {.name = TEXT("volume-degraded"),
     .series = TEXT("volume/*/degraded"),
     .condition = TEXT("volume/*/degraded > 0 for 1m"),
     .for_ms = 1 * MINUTE_MS,
     .summary = TEXT("the volume {subject} has a problem with its standby copies or its pool"),
     .advice = TEXT("`kith volumes` shows the age of each copy, and the reason.")},
    {.name = TEXT("volume-unavailable"),
     .series = TEXT("volume/*/unavailable"),
     .condition = TEXT("volume/*/unavailable > 0 for 1m"),
     .for_ms = 1 * MINUTE_MS,
     .severity = ALERT_SEVERITY_CRITICAL,
     .summary = TEXT("the volume {subject} is unavailable, and has not failed over"),
     .advice = TEXT(
         "Bring its host back. Otherwise `kith debug exposure` shows what is left: `kith volume promote` continues with a standby copy, and `kith restore --lost` with a backup.")},
    {.name = TEXT("replica-pinned"),
     .series = TEXT("service/*/pinned"),
     .condition = TEXT("service/*/pinned > 0"),
     .summary = TEXT("service {subject} has written to a mounted file, and no longer fails over"),
     .advice = TEXT(
         "`kith deploy --dry-run` names the file. Accept this with `x-kith: {data: state}`, or declare the writes disposable with `x-kith: {data: cache}`.")},
    {.name = TEXT("shared-user"),
     .series = TEXT("service/*/shared_user"),
     .condition = TEXT("service/*/shared_user > 0"),
     .summary =
         TEXT("service {subject} runs as the shared default user, and a limited role may run it"),
     .advice =
         TEXT("That role can read the data of all services with this user. Have its team apply "
              "{subject} again, or apply it with `user: auto`.")},
    {.name = TEXT("audit-unwritten"),
     .series = TEXT("kith/audit_unwritten"),
     .condition = TEXT("kith/audit_unwritten > 0 for 30s"),
     .for_ms = MINUTE_MS / 2,
     .severity = ALERT_SEVERITY_CRITICAL,
     .summary = TEXT("{subject} cannot write the files of its audit log"),
     .advice = TEXT(
         "`kith audit {subject}` shows the reason. No line is lost, but the host refuses changes once 32 MiB of lines are pending.")},
    {.name = TEXT("audit-broken"),
     .series = TEXT("member/*/audit_broken"),
     .condition = TEXT("member/*/audit_broken > 0"),
     .severity = ALERT_SEVERITY_CRITICAL,
     .summary = TEXT("the audit log of {subject} has lost lines"),
     .advice = TEXT(
         "`kith audit verify {subject}` names the first one. Find out who removed its files or restored its data directory from a copy. This alert ends after a day.")},
    {.name = TEXT("bus-growing"),
     .series = TEXT("service/*/growing"),
     .condition = TEXT("service/*/growing > 0 for 2m"),
     .for_ms = 2 * MINUTE_MS,
     .severity = ALERT_SEVERITY_CRITICAL,
     .summary =
         TEXT("the message bus has not finished growing: queues and streams are closed or missing"),
     .advice = TEXT(
         "If `kith bus grow` was interrupted, run it again with the same directory: `kith bus show` names it.")},
    {.name = TEXT("dead-letters"),
     .series = TEXT("queue/*/dead"),
     .condition = TEXT("queue/*/dead > 0"),
     .summary = TEXT("the queue {subject} has dead letters"),
     .advice = TEXT(
         "`kith bus receive DEAD -o json` shows why they failed. Remove the cause, and run `kith bus queue retry {subject}`. `kith bus queue discard {subject}` deletes them instead.")},
    {.name = TEXT("queue-undeclared"),
     .series = TEXT("queue/*/undeclared"),
     .condition = TEXT("queue/*/undeclared > 0 for 1m"),
     .for_ms = 1 * MINUTE_MS,
     .summary = TEXT("the queue {subject} holds jobs, but no service declares it"),
     .advice = TEXT(
         "Deploy a release that declares it, or delete its jobs with `kith bus queue rm {subject}`.")},
    {.name = TEXT("standby-behind"),
     .series = TEXT("realm/*/behind"),
     .condition = TEXT("realm/*/behind > 5m"),
     .threshold = 5ull * MINUTE_MS * SCALE,
     .unit = METRIC_UNIT_MS,
     .summary = TEXT("the standby cluster of {subject} is behind"),
     .advice = TEXT(
         "`kith realm show {subject}` shows since when, and `kith bridge ls` whether the clusters are connected. If the active cluster is lost, so are the writes since then.")},
    {.name = TEXT("standby-incomplete"),
     .series = TEXT("realm/*/missing"),
     .condition = TEXT("realm/*/missing > 0 for 5m"),
     .for_ms = 5 * MINUTE_MS,
     .summary = TEXT("the standby cluster of {subject} could not take over"),
     .advice = TEXT("`kith realm verify {subject}` lists what it lacks.")},
    {.name = TEXT("clock-off"),
     .series = TEXT("kith/clock_off"),
     .condition = TEXT("kith/clock_off > 0s for 1m"),
     .unit = METRIC_UNIT_MS,
     .for_ms = 1 * MINUTE_MS,
     .summary = TEXT("the clock of {subject} differs from most other hosts by more than 30 s"),
     .advice = TEXT("Check that time is synchronised there: `timedatectl`.")},
};

static bool has_rule_named(const struct alert_rules *applied, struct bytes name)
{
    for (uint32_t i = 0; i < applied->rules_n; i++) {
        if (bytes_equal(applied->rules[i].name, name))
            return true;
    }
    return false;
}

const struct alert_rule *rule_set_defaults(uint32_t *ret_n)
{
    *ret_n = COUNT(defaults);
    return defaults;
}

/* Returns the offset after the last slash. */
static size_t last_part_offset(struct bytes series)
{
    size_t at = series.len;

    while (at > 0 && series.data[at - 1] != '/')
        at--;
    return at;
}

const struct bytes *rule_set_anomaly_series(const struct rule_set *r, struct arena *mem,
                                            uint32_t *ret_n)
{
    struct bytes *ret = arena_array(mem, r->rules_n, sizeof(*ret));
    const struct bytes prefix = bytes_str(METRIC_ANOMALY);

    *ret_n = 0;
    for (uint32_t i = 0; i < r->rules_n; i++) {
        struct bytes series = r->rules[i].series;
        size_t at = last_part_offset(series), len = series.len - at;

        if (r->rules[i].disabled || !bytes_starts(bytes_of(series.data + at, len), prefix))
            continue;
        ret[(*ret_n)++] = bytes_str(arena_printf(mem, "%.*s%.*s", (int)at,
                                                 (const char *)series.data, (int)(len - prefix.len),
                                                 (const char *)series.data + at + prefix.len));
    }
    return ret;
}

const struct alert_receiver *rule_set_find_receiver(const struct rule_set *r, struct bytes name)
{
    for (uint32_t i = 0; i < r->receivers_n; i++) {
        if (bytes_equal(r->receivers[i].name, name))
            return &r->receivers[i];
    }
    return NULL;
}

void rule_set_load(struct rule_set *r, const struct state *state)
{
    struct alert_rules applied = {0};
    struct wire_error err;
    struct row row;

    rule_set_deinit(r);
    if (state_get_into(state, TABLE_ID_ALERT, bytes_str(ALERT_KEY_RULES), &row) &&
        alert_rules_decode(&applied, arena_bytes(&r->mem, row.value), &r->mem, &err) != 0)
        applied = (struct alert_rules){0};
    struct alert_rule *rules =
        arena_array(&r->mem, applied.rules_n + COUNT(defaults), sizeof(*rules));

    for (uint32_t i = 0; i < applied.rules_n; i++)
        rules[r->rules_n++] = applied.rules[i];
    for (uint32_t i = 0; i < COUNT(defaults) && !applied.no_defaults; i++) {
        if (!has_rule_named(&applied, defaults[i].name))
            rules[r->rules_n++] = defaults[i];
    }
    r->rules = rules;
    r->applied_n = applied.rules_n;
    r->no_defaults = applied.no_defaults;
    r->receivers = applied.receivers;
    r->receivers_n = applied.receivers_n;
}

void rule_set_deinit(struct rule_set *r)
{
    arena_deinit(&r->mem);
    *r = (struct rule_set){0};
}

"""What each fault may cost. These are the operator's demands: no figure here comes from the cluster under test."""
from __future__ import annotations

import dataclasses
import math

NEVER = ANY = math.inf
LAG = 15  # three passes: a standby has every older write
HICCUP = 20  # a host whose kernel responds may be away for so long
BLIP = 3  # a few requests
OVERLAP_LOSS_S = 55  # replaces a loss above 0 if passes may be late: the default `max_loss` for the project's interval
RECONNECT_S = 10  # from the start of a store on its standby until the site works
EVALUATION_S = 20  # for the timers between an alert being due and being sent, which a busy machine does not stretch
DELIVERY_S = 10
LOSS_ALERT, LOSS_ALERT_AFTER_S = r"(?=.*({store})).*\b(lost|loss|retained)\b", 15  # for every failover that loses writes


@dataclasses.dataclass(frozen=True)
class Budget:
    failover_after_s: float  # a store may leave the host only if the fault lasts so long
    loss_s: float  # that failover may lose the writes from so long before the fault
    downtime_s: float  # during the fault, through the other hosts. If only a failover can meet it, one is required
    stranded_s: float  # the same for a store on that host that has no automatic failover
    recovery_s: float  # the downtime after the fault's end, through all hosts
    alert: str = ""  # a regular expression for "RULE SUBJECT TEXT"
    alert_after_s: float = 0


HOST_GONE, DISK_FAILED = "host-gone {host}", "disk-(failed|stands-still) {host}"
STANDBY_BEHIND, CULPRIT = "standby-(behind|incomplete)", r"(?=.*\b{host}\b).*\bgreedy"

BUDGETS = {
    #                           failover loss downtime stranded recovery alert, after
    "power-off":         Budget(0,       LAG, 10,      ANY,     30,      HOST_GONE, 60),
    "partition":         Budget(0,       LAG, 10,      ANY,     30,      HOST_GONE, 60),
    "replace-host":      Budget(0,       LAG, 10,      ANY,     ANY,     HOST_GONE, 60),
    "blackout":          Budget(NEVER,   0,   ANY,     ANY,     45),
    "lose-majority":     Budget(NEVER,   0,   ANY,     ANY,     45),
    "reboot":            Budget(0,       0,   20,      ANY,     30),
    "shut-down":         Budget(0,       0,   20,      ANY,     30,      HOST_GONE, 180),
    "crash":             Budget(NEVER,   0,   30,      30,      30),
    "re-execute":        Budget(NEVER,   0,   10,      10,      BLIP),

    # Its services continue for a minute without copies, so a failover would lose more than `max_loss`.
    "stop-daemon":       Budget(NEVER,   0,   ANY,     BLIP,    30,      HOST_GONE, 120),
    "kill-daemon":       Budget(HICCUP,  LAG, 45,      BLIP,    30,      HOST_GONE, 60),
    "http-proxy":        Budget(NEVER,   0,   BLIP,    BLIP,    BLIP),
    "pause-daemon":      Budget(NEVER,   0,   ANY,     BLIP,    8),
    "stall-disk":        Budget(NEVER,   0,   ANY,     ANY,     8),
    "stall-links":       Budget(NEVER,   0,   ANY,     ANY,     8),
    "slow-host":         Budget(NEVER,   0,   10,      10,      8),
    "wrong-clock":       Budget(NEVER,   0,   BLIP,    BLIP,    BLIP,    "clock-off {host}", 60),

    "fail-disk":         Budget(0,       LAG, 45,      ANY,     30,      DISK_FAILED, 30),
    "hang-disk":         Budget(HICCUP,  LAG, 45,      ANY,     30,      f"{DISK_FAILED}|{HOST_GONE}", 60),
    "fill-disk":         Budget(0,       LAG, 45,      ANY,     75,      "disk-(full|failed) {host}", 75),
    "missing-disk":      Budget(0,       LAG, 45,      ANY,     30,      "(service-short|volume-|data-|disk-failed)", 120),
    "revert-disk":       Budget(0,       LAG, 45,      ANY,     45),
    "damage-copy":       Budget(0,       0,   30,      30,      30),

    "block-tunnel":      Budget(NEVER,   0,   ANY,     ANY,     30,      "tunnel-blocked .*{host}", 30),
    "block-forwarding":  Budget(NEVER,   0,   ANY,     ANY,     30,      "forwarding-blocked .*{host}", 30),
    "enable-firewall":   Budget(NEVER,   0,   ANY,     ANY,     30,      "firewall-closed {host}", 30),
    "block-inbound":     Budget(NEVER,   0,   30,      30,      30),
    "narrow-path":       Budget(NEVER,   0,   45,      45,      30),
    "break-proxy":       Budget(NEVER,   0,   BLIP,    BLIP,    75,      "mesh-out {host}", 10),

    "leak-memory":       Budget(NEVER,   0,   BLIP,    BLIP,    BLIP,    CULPRIT, 45),
    "fill-layer":        Budget(NEVER,   0,   BLIP,    BLIP,    BLIP,    CULPRIT, 60),
    "failing-release":   Budget(NEVER,   0,   BLIP,    BLIP,    BLIP,    "release-failed", 60),

    "cut-bridge":        Budget(NEVER,   0,   BLIP,    BLIP,    BLIP,    STANDBY_BEHIND, 330),
    "power-off-remote":  Budget(NEVER,   0,   BLIP,    BLIP,    BLIP,    STANDBY_BEHIND, 330),
    "fill-remote":       Budget(NEVER,   0,   BLIP,    BLIP,    BLIP),
    "takeover-lost":     Budget(0,       LAG, ANY,     ANY,     ANY),

    "machine-stall":     Budget(0,       LAG, ANY,     ANY,     ANY),  # of the test machine, as fair_time.py measures it
}

# After `kith cluster heal on`, a host whose containers are cut off is drained. That loses nothing.
REMEDIATED_BUDGETS = {fault: dataclasses.replace(BUDGETS[fault], failover_after_s=0, downtime_s=75)
                      for fault in ("block-tunnel", "block-forwarding")}

#ifndef KITH_CONTROL_COUNTERS_H
#define KITH_CONTROL_COUNTERS_H
/*
 * Counters of this host's actions on services since the daemon started. Each is incremented in one place.
 * docs/reference/metrics.md defines them, and `kith host info` and /metrics show them.
 */
#include <stdint.h>

#define CONTROL_COUNTS(X)                                                                          \
    X(commands_accepted, "commands.accepted")                                                      \
    X(commands_rejected, "commands.rejected")                                                      \
    X(placements_written, "placements.written")                                                    \
    X(placements_withdrawn, "placements.withdrawn")                                                \
    X(instances_started, "instances.started")                                                      \
    X(instances_ended, "instances.ended")                                                          \
    X(checks_passed, "checks.passed")                                                              \
    X(checks_failed, "checks.failed")                                                              \
    X(access_refused, "access.refused")                                                            \
    X(alerts_sent, "alerts.messages")                                                              \
    X(topics_out, "bridges.messages")                                                              \
    X(topics_dropped, "bridges.messages_dropped")

struct control_counts {
#define CONTROL_COUNT_FIELD(field, name) uint64_t field;
    CONTROL_COUNTS(CONTROL_COUNT_FIELD)
#undef CONTROL_COUNT_FIELD
};

#endif

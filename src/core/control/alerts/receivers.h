#ifndef KITH_CONTROL_RECEIVERS_H
#define KITH_CONTROL_RECEIVERS_H
/*
 * Sends alert notifications. For each receiver, the sender is the first live host by rendezvous hashing of both names.
 * It sends all new alerts together, after seeing them in two consecutive passes: by then it knows what other hosts have
 * sent, also after a partition. Each notification is recorded in a row, so the next sender continues where this one
 * stopped.
 *
 * A host that cannot reach the receiver records why, and passes the turn to the next one. Once all hosts have failed,
 * the pause between attempts doubles from RECEIVERS_RETRY_MIN to RECEIVERS_RETRY_MAX. An alert that stays active is
 * sent again after ALERT_ROW_TTL.
 *
 * Alertmanager resolves an alert that is not repeated. So it gets its firing alerts every RECEIVERS_RESEND, and an
 * acknowledgement or a silence only holds back an alert that it does not have yet.
 *
 * The senders for different receivers share an alert's row, and of two concurrent writes one is lost. So for
 * RECEIVERS_RECHECK a sender looks for its record in each pass, and writes it again if it is gone.
 *
 * When a dead host returns, new alerts wait for RECEIVERS_DELAY, so that those which the end of a partition has
 * outdated can resolve first. That happens at most once in RECEIVERS_DELAY_GAP, or a flapping host would block them.
 *
 * A host without a majority may be the isolated one, and then reaches the receiver only as the partition ends. So it
 * first sends the alerts about itself, such as no-majority, and the others RECEIVERS_DELAY after their delivery.
 *
 * Each side of a partition that reaches the receiver sends once. If a sender exits between the receiver's response and
 * its own disk write, the next one sends the notification again.
 */
#include "core/state/turn.h"
#include "core/wire/gen/alert.h"
#include "lib/base/time.h"

#define RECEIVERS_MAX       ALERT_RULES_RECEIVERS_MAX_ITEMS
#define RECEIVERS_RETRY_MIN (5 * KITH_SEC)
#define RECEIVERS_RETRY_MAX (1 * KITH_MIN)
#define RECEIVERS_RESEND    (30 * KITH_SEC)
#define RECEIVERS_DELAY     (15 * KITH_SEC)
#define RECEIVERS_DELAY_GAP (1 * KITH_MIN)
/* Allows one pass per receiver, since only one concurrent write wins in each pass. */
#define RECEIVERS_RECHECK (1 * KITH_MIN)
#define RECEIVERS_TIMEOUT (2 * KITH_MIN) /* for the daemon's EVENT_NOTIFIED */

struct context;
struct rule_set;

struct notification {
    uint64_t id;
    bool resolved;
};

struct notification_list {
    struct notification *items; /* sorted by id */
    uint32_t count;
};

struct receiver {
    struct notification_list seen;     /* notifications that were due in the previous pass */
    struct notification_list sent;     /* in flight while `request_id` is not 0 */
    struct notification_list recorded; /* delivered by this host, and checked until recheck_us */
    kith_time recheck_us;
    struct bytes name; /* owned */
    uint64_t request_id;
    kith_time deadline_us;
    bool host_alerts_only; /* the only new alerts in `sent` are per-host alerts */
    kith_time resend_us;   /* Alertmanager: when this host repeats the firing alerts */
};

struct receivers { /* zero-initialize before use */
    struct receiver items[RECEIVERS_MAX];
    uint64_t last_request_id;
    size_t dead;              /* number of dead hosts in the previous pass */
    kith_time returned_us;    /* when the return of a host last delayed the alerts; 0: never */
    kith_time delay_until_us; /* no new alert is sent before this time */
};

void receivers_deinit(struct receivers *rs);
/* Why the last notification to this receiver failed, in mem. Empty if it was delivered, or if there was none. */
struct bytes receivers_last_error(const struct turn *t, struct bytes receiver, struct arena *mem);
/* Sends the notifications that are due from this host. Call once per evaluation pass. */
void receivers_step(struct receivers *rs, const struct rule_set *rules, struct context *c,
                    struct turn *t);
void receivers_handle_result(struct receivers *rs, const struct rule_set *rules, struct context *c,
                             struct turn *t, const struct event_notified *e);

#endif

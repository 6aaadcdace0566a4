#ifndef KITH_CONTROL_SLOT_MONITOR_H
#define KITH_CONTROL_SLOT_MONITOR_H
/*
 * Detects crash loops and hangs of slots. A slot is one replica of a service, such as web/0, and outlives its
 * instances. The replicated rows show only an instance's current state, so the service's coordinator keeps the recent
 * history of unhealthy slots in memory. No I/O.
 *
 * Crash loop: the slot had SLOT_CRASH_LOOP_EXITS unexpected exits, each within SLOT_CRASH_LOOP_WINDOW of the previous
 * exit.
 *
 * Hung: the process runs, but has been unhealthy for too long. A starting instance counts as unhealthy if its host
 * cannot reach its dependencies. A stateless slot is also hung if, after an earlier failure, it is still starting after
 * SLOT_MONITOR_START_TIMEOUT.
 */
#include "core/control/catalog/instances.h"
#include "lib/base/time.h"

#define SLOT_CRASH_LOOP_EXITS   3u
#define SLOT_CRASH_LOOP_WINDOW  (5 * KITH_MIN)
#define SLOT_MONITOR_HUNG_AFTER (20 * KITH_SEC)
#define SLOT_MONITOR_SETTLE     (10 * KITH_SEC) /* a shorter healthy period is not a recovery */
/* healthy for this long ends a run of failed checks */
#define SLOT_MONITOR_FAIL_RESET    (5 * KITH_SEC)
#define SLOT_MONITOR_START_TIMEOUT (5 * KITH_MIN) /* start timeout after an earlier problem */
/* time for a slot to recover unaided after its dependency has */
#define SLOT_MONITOR_GRACE (15 * KITH_SEC)
#define SLOT_MONITOR_TTL   (1 * KITH_MIN) /* a slot is forgotten when healthy for this long */
/* Further slots are not tracked: so many failures have a common cause. */
#define SLOT_MONITOR_MAX 1024u

struct slot_sample { /* a slot's current state, from the rows */
    struct ulid service, instance;
    struct slot slot;
    uint32_t exits;       /* unexpected exits of this instance so far */
    bool previous_failed; /* the slot's previous instance failed on another host */
    enum instance_state state;
    bool healthy;     /* healthy, and up for long enough */
    bool partitioned; /* its host cannot reach one of its dependencies */
    bool blocked;     /* it waits for a dependency, or a dependency is unhealthy */
    bool stateful;    /* its recovery at start may take any time */
};

struct slot_monitor {
    struct ulid service, instance;
    struct slot slot;
    /* the count in the instance's row; the slot's recent exits */
    uint32_t reported_exits, recent_exits;
    kith_time last_exit_us;
    kith_time unhealthy_since_us;  /* not stably healthy since then; otherwise 0 */
    kith_time failing_since_us;    /* running with failing checks since then; otherwise 0 */
    kith_time restarting_since_us; /* starting after an earlier problem since then; otherwise 0 */
    kith_time healthy_since_us;    /* healthy since then; otherwise 0 */
    kith_time blocked_until_us;    /* a dependency is unhealthy, or was recently */
    bool sampled_in_pass;
};

struct slot_monitors { /* valid and empty when zeroed */
    struct slot_monitor *items;
    uint32_t count, capacity;
};

void slot_monitors_deinit(struct slot_monitors *m);
bool slot_monitor_has(const struct slot_monitors *m, const struct ulid *service,
                      const struct slot *slot);
/* Records a sample. `keep`: track the slot even if it is healthy. Returns NULL if the slot is not tracked. The
 * result is valid until *m next changes. */
const struct slot_monitor *slot_monitor_update(struct slot_monitors *m,
                                               const struct slot_sample *sample, bool keep,
                                               kith_time now_us);
/* Call after each pass. Forgets the slots that were not sampled or have long been healthy, unless they exited
 * recently. */
void slot_monitor_sweep(struct slot_monitors *m, kith_time now_us);

/* Records an unexpected exit, which the next sample might no longer show. */
void slot_monitor_on_exit(struct slot_monitors *m, const struct slot_sample *sample,
                          kith_time now_us);

/* A slot in a crash loop counts as healthy only SLOT_MONITOR_SETTLE after its last exit. */
bool slot_monitor_is_healthy(const struct slot_monitor *m, kith_time now_us);
bool slot_monitor_is_crash_looping(const struct slot_monitor *m);
bool slot_monitor_is_hung(const struct slot_monitor *m, kith_time timeout_us, kith_time now_us);

#endif

#ifndef KITH_RUNNER_OOM_CAUSE_H
#define KITH_RUNNER_OOM_CAUSE_H
/*
 * Tells a kill at an instance's own memory limit from one because the host ran out. A cgroup counts both alike, so the
 * limit is the cause only if the group itself has run out of memory too.
 *
 * A process without a limit shares the cgroup of kithd. Its SIGKILL is attributed to the host if the OOM killer was
 * active in that group while it ran.
 */
#include "workload/runtime/confine.h"
#include "workload/runtime/memory_group.h"

enum oom_cause { OOM_CAUSE_NONE, OOM_CAUSE_LIMIT, OOM_CAUSE_HOST };

struct oom_evidence { /* valid when zeroed */
    struct memory_group group;
    uint64_t earlier_kills;
    /* cgroup v1 has only notifications, which a group also gets for its ancestors. Open if positive. */
    int any_fd, outer_fd;
};

/* Call before the instance starts, and then with a process that is in its memory cgroup. */
void oom_cause_watch_limit(struct oom_evidence *e, const struct confined *c);
void oom_cause_watch_process(struct oom_evidence *e, pid_t pid);
void oom_cause_deinit(struct oom_evidence *e);

/* Call once, before the cgroups are removed. `status` is as in run_exit. */
enum oom_cause oom_cause_find(const struct oom_evidence *e, const struct confined *c,
                              const struct usage_limits *limits, int64_t status);

#endif

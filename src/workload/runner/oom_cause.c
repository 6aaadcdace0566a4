#include "workload/runner/oom_cause.h"

#include "lib/base/mem.h"

#include <signal.h>
#include <sys/eventfd.h>
#include <unistd.h>

void oom_cause_watch_limit(struct oom_evidence *e, const struct confined *c)
{
    if (!c->dirs[CONFINE_MEMORY][0])
        return;
    e->group = (struct memory_group){.dir = mem_str(c->dirs[CONFINE_MEMORY]), .v2 = c->v2};
    e->outer_fd = confine_watch_outer_oom(c);
    e->any_fd = confine_watch_oom(c);
}

void oom_cause_watch_process(struct oom_evidence *e, pid_t pid)
{
    if (e->group.dir)
        return;
    e->group = memory_group_find("", pid);
    e->earlier_kills = memory_group_count_kills(&e->group);
}

void oom_cause_deinit(struct oom_evidence *e)
{
    memory_group_deinit(&e->group);
    if (e->any_fd > 0)
        close(e->any_fd);
    if (e->outer_fd > 0)
        close(e->outer_fd);
}

static uint64_t count_notifications(int fd)
{
    eventfd_t count;

    return eventfd_read(fd, &count) == 0 ? count : 0;
}

static bool has_reached_limit(const struct oom_evidence *e)
{
    if (e->group.v2)
        return memory_group_count_ooms(&e->group) > 0;
    if (e->any_fd <= 0 || e->outer_fd <= 0)
        return true; /* the likelier cause */
    uint64_t all =
        count_notifications(e->any_fd); /* first, because the kernel notifies from the top */

    return all > count_notifications(e->outer_fd);
}

/* An instance that has survived the loss of a worker may exit for another reason. An init or a shell reports its
 * child's signal as 128 + N. */
enum oom_cause oom_cause_find(const struct oom_evidence *e, const struct confined *c,
                              const struct usage_limits *limits, int64_t status)
{
    bool was_killed = status == -SIGKILL || status == 128 + SIGKILL;

    if (!limits->memory_bytes)
        return was_killed && memory_group_count_kills(&e->group) > e->earlier_kills
                   ? OOM_CAUSE_HOST
                   : OOM_CAUSE_NONE;
    if ((!was_killed && limits->oom_kill == OOM_KILL_PROCESS) || !confine_was_oom_killed(c))
        return OOM_CAUSE_NONE;
    return has_reached_limit(e) ? OOM_CAUSE_LIMIT : OOM_CAUSE_HOST;
}

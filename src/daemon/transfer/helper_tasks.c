#include "daemon/transfer/helper_tasks.h"

#include "core/pki/keys.h"
#include "core/wire/frame.h"
#include "lib/base/mem.h"
#include "lib/os/file.h"

#include <errno.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define RESULT_MAX (FRAME_MAX_BYTES - 4096)

struct helper_task {
    LIST_ENTRY(helper_task) link;
    struct helper_tasks *tasks;
    uint64_t request_id;
    char *name;
    const char *too_large_error;
    struct program program;
    int memfd;
    void (*done)(void *arg, const struct event_data_moved *e); /* NULL: use tasks->done */
    void *arg;
};

void helper_tasks_kill(struct helper_task *task)
{
    program_stop(&task->program);
    if (task->memfd >= 0)
        close(task->memfd);
    LIST_REMOVE(task, link);
    mem_free(task->name);
    mem_free(task);
}

static void on_task_exit(void *arg, int status, const char *why)
{
    struct helper_task *task = arg;
    struct event_data_moved e = {.number = task->request_id};
    struct arena mem = {0};
    struct buf result = {0};

    if (status != 0)
        e.why = bytes_str(program_strip_name(&task->program, why));
    else if (file_read(&result, arena_printf(&mem, "/proc/self/fd/%d", task->memfd), RESULT_MAX))
        e.why = bytes_str(task->too_large_error);
    else
        e.result = buf_bytes(&result);
    if (status != 0 && !e.why.len) /* an empty reason would mean success */
        e.why = bytes_str(why);
    if (task->done)
        task->done(task->arg, &e);
    else
        task->tasks->done(task->tasks->arg, &e);
    helper_tasks_kill(task);
    if (result.len)
        keys_wipe(result.data, result.len);
    buf_deinit(&result);
    arena_deinit(&mem);
}

struct helper_task *helper_tasks_start_piped(struct helper_tasks *tasks,
                                             const struct helper_plan *plan, struct helper_fds *ret,
                                             struct buf *why)
{
    struct helper_task *task = mem_alloc(sizeof(*task));
    struct program_plan program = {.piped = ret != NULL, .on_exit = on_task_exit, .arg = task};

    memcpy(program.argv, plan->argv, sizeof(program.argv));
    task->tasks = tasks;
    task->request_id = plan->request_id;
    task->name = bytes_to_str(plan->name);
    task->too_large_error = plan->too_large_error;
    task->done = plan->done;
    task->arg = plan->arg;
    task->memfd = program.extra_fd = memfd_create("order", MFD_CLOEXEC);
    LIST_INSERT_HEAD(&tasks->running, task, link);
    if (task->memfd < 0 ||
        write(task->memfd, plan->order.data, plan->order.len) != (ssize_t)plan->order.len) {
        buf_printf(why, "cannot run %s: %s", plan->argv[0], strerror(errno));
    } else if (program_start(&task->program, tasks->set, &program, why) == 0) {
        if (ret)
            *ret = (struct helper_fds){program.from_fd, program.to_fd};
        return task;
    }
    helper_tasks_kill(task);
    return NULL;
}

void helper_tasks_start(struct helper_tasks *tasks, const struct helper_plan *plan)
{
    struct buf why = {0};

    if (!helper_tasks_start_piped(tasks, plan, /* ret= */ NULL, &why)) {
        struct event_data_moved e = {.number = plan->request_id, .why = buf_bytes(&why)};

        if (plan->done)
            plan->done(plan->arg, &e);
        else
            tasks->done(tasks->arg, &e);
    }
    buf_deinit(&why);
}

static void cancel_task(struct helper_task *task)
{
    if (task->done)
        task->done(task->arg, /* e= */ NULL);
    helper_tasks_kill(task);
}

void helper_tasks_cancel(struct helper_tasks *tasks, struct bytes name)
{
    struct helper_task *task, *next;

    LIST_FOREACH_SAFE(task, &tasks->running, link, next)
    {
        if (name.len && bytes_equal_str(name, task->name))
            cancel_task(task);
    }
}

void helper_tasks_deinit(struct helper_tasks *tasks)
{
    struct helper_task *task, *next;

    LIST_FOREACH_SAFE(task, &tasks->running, link, next)
    cancel_task(task);
}

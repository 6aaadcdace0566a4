#include "core/control/storage/tasks.h"

#include "lib/base/mem.h"

void tasks_deinit(struct tasks *all)
{
    while (all->first)
        tasks_sweep(all);
}

struct task *tasks_get(struct tasks *all, const struct turn *t, enum task_kind kind,
                       const struct ulid *subject, const struct ulid *key)
{
    struct task *task = all->first;

    while (task && !(task->kind == kind && ulid_equal(&task->subject, subject) &&
                     ulid_equal(&task->key, key)))
        task = task->next;
    if (!task) {
        task = mem_alloc(sizeof(*task));
        *task = (struct task){.next = all->first,
                              .kind = kind,
                              .subject = *subject,
                              .key = *key,
                              .updated_us = t->now_us};
        all->first = task;
    }
    task->wanted = true;
    return task;
}

void task_set_running(struct task *task, uint64_t number)
{
    task->state = TASK_RUNNING;
    task->id = number;
}

void task_end(struct task *task, const struct turn *t, uint64_t bytes, struct bytes why)
{
    task->state = why.len ? TASK_FAILED : TASK_DONE;
    task->runs++;
    task->failures = why.len ? task->failures + 1 : 0;
    task->bytes = bytes;
    task->updated_us = t->now_us;
    buf_reset(&task->why);
    buf_append(&task->why, why.data, why.len);
}

struct task *tasks_find_running(struct tasks *all, uint64_t number)
{
    struct task *task = all->first;

    while (task && !(task->state == TASK_RUNNING && task->id == number))
        task = task->next;
    return task;
}

bool tasks_on_result(struct tasks *all, const struct turn *t, const struct event_data_moved *e)
{
    struct task *task = tasks_find_running(all, e->number);

    if (!task)
        return false;
    task_end(task, t, e->bytes, e->why);
    if (!e->why.len) {
        buf_reset(&task->result);
        buf_append(&task->result, e->result.data, e->result.len);
    }
    return true;
}

void tasks_sweep(struct tasks *all)
{
    for (struct task **at = &all->first; *at;) {
        struct task *task = *at;

        if (task->wanted) {
            task->wanted = false;
            at = &task->next;
            continue;
        }
        *at = task->next;
        buf_deinit(&task->why);
        buf_deinit(&task->result);
        buf_deinit(&task->order);
        buf_deinit(&task->workspace);
        mem_free(task);
    }
}

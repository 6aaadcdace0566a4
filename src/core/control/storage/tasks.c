#include "core/control/storage/tasks.h"

#include "lib/base/mem.h"

void tasks_deinit(struct tasks *tasks)
{
    while (tasks->first)
        tasks_sweep(tasks);
}

static struct task **find_bucket(struct tasks *tasks, const struct ulid *subject)
{
    size_t count = sizeof(tasks->buckets) / sizeof(struct task *);

    return &tasks->buckets[subject->b[sizeof(subject->b) - 1] % count];
}

struct task *tasks_get(struct tasks *tasks, const struct turn *t, enum task_kind kind,
                       const struct ulid *subject, const struct ulid *key)
{
    struct task **bucket = find_bucket(tasks, subject), *task = *bucket;

    while (task && !(task->kind == kind && ulid_equal(&task->subject, subject) &&
                     ulid_equal(&task->key, key)))
        task = task->next_in_bucket;
    if (!task) {
        task = mem_alloc(sizeof(*task));
        *task = (struct task){.next = tasks->first,
                              .next_in_bucket = *bucket,
                              .kind = kind,
                              .subject = *subject,
                              .key = *key,
                              .updated_us = t->now_us};
        tasks->first = *bucket = task;
    }
    task->in_use = true;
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
    task->run_count++;
    task->failures = why.len ? task->failures + 1 : 0;
    task->bytes = bytes;
    task->updated_us = t->now_us;
    buf_reset(&task->error);
    buf_append(&task->error, why.data, why.len);
}

struct task *tasks_find_running(struct tasks *tasks, uint64_t number)
{
    struct task *task = tasks->first;

    while (task && !(task->state == TASK_RUNNING && task->id == number))
        task = task->next;
    return task;
}

void task_record_result(struct task *task, const struct turn *t, const struct event_data_moved *e)
{
    task_end(task, t, e->bytes, e->why);
    if (!e->why.len) {
        buf_reset(&task->result);
        buf_append(&task->result, e->result.data, e->result.len);
    }
}

bool tasks_on_result(struct tasks *tasks, const struct turn *t, const struct event_data_moved *e)
{
    struct task *task = tasks_find_running(tasks, e->number);

    if (task)
        task_record_result(task, t, e);
    return task != NULL;
}

void tasks_sweep(struct tasks *tasks)
{
    for (struct task **at = &tasks->first; *at;) {
        struct task *task = *at;

        if (task->in_use) {
            task->in_use = false;
            at = &task->next;
            continue;
        }
        struct task **in_bucket = find_bucket(tasks, &task->subject);

        while (*in_bucket != task)
            in_bucket = &(*in_bucket)->next_in_bucket;
        *in_bucket = task->next_in_bucket;
        *at = task->next;
        buf_deinit(&task->error);
        buf_deinit(&task->result);
        buf_deinit(&task->order);
        buf_deinit(&task->workspace);
        mem_free(task);
    }
}

#include "daemon/shell_lookups.h"
#include "daemon/actor_message.h"
#include "lib/base/mem.h"
#include "lib/os/log.h"
#include <string.h>

struct lookups {
    struct shell_lookups *shared;
    zsock_t *pipe, *forward_to;
    struct lookup_file *file;
    uint64_t handled;
    bool out_of_date;  /* a write failed: drop updates until the next full update */
    bool error_logged; /* the failure was logged; reset on recovery */
};

static void report_failure(struct lookups *l, int error)
{
    l->out_of_date = true;
    if (!l->error_logged)
        log_line(LOG_ERROR_, "lookups on this host are out of date: cannot write: %s",
                 strerror(error));
    l->error_logged = true;
    actor_msg_send(l->pipe, report_new(EVENT_LOOKUP_FAILED));
}

/* Also warns if the previous file was unusable. If it was from another version of kithd, its readers need the new
 * libkith. */
static int begin_full_update(struct lookups *l)
{
    int r = lookup_file_begin(l->file);

    switch (lookup_file_previous_problem(l->file)) {
    case LOOKUP_WRONG_VERSION:
        log_line(LOG_WARN_, "the lookup file is from another version of kithd: it will be "
                            "replaced, and its readers need this version's libkith");
        break;
    case LOOKUP_TORN:
    case LOOKUP_WRONG_FORMAT:
        log_line(LOG_WARN_, "the lookup file is damaged: it will be replaced");
        break;
    default:
        break;
    }
    return r;
}

/* A full update can span several effects: `full_begin` marks the first, and `full_end` the last. */
static int apply_update(struct lookups *l, const struct effect_lookup *e)
{
    int r = e->full_begin ? begin_full_update(l) : 0;
    for (uint32_t i = 0; r == 0 && i < e->members_n; i++) {
        if (!e->members[i].external)
            r = lookup_file_put_member(l->file, &e->members[i]);
    }
    for (uint32_t i = 0; r == 0 && i < e->services_n; i++)
        r = lookup_file_put(l->file, &e->services[i]);
    if (r == 0 && e->full_end)
        r = lookup_file_publish(l->file);
    return r;
}

/* Returns true if an update was written. A job without effects is a heartbeat. */
static bool handle_job(struct lookups *l, const struct job *j)
{
    if (j->effects.count == 0) {
        if (!l->out_of_date)
            lookup_file_heartbeat(l->file);
        return false;
    }
    const struct effect_lookup *e = &j->effects.items[0].lookup;
    l->out_of_date = l->out_of_date && !e->full_begin;
    if (l->out_of_date)
        return false;
    int r = apply_update(l, e);
    if (r != 0)
        report_failure(l, -r);
    else if (e->full_end && l->error_logged) {
        log_line(LOG_INFO_, "lookups on this host are up to date again");
        l->error_logged = false;
    }
    return r == 0;
}

/* Once all jobs are done, shell_lookups_heartbeat() can bypass this thread. */
static void mark_job_done(struct lookups *l)
{
    l->handled++;
    if (!l->out_of_date)
        atomic_store_explicit(&l->shared->done, l->handled, memory_order_release);
}

/* Heartbeats are not forwarded, because the receiver reads the file's age itself. */
static void forward_job(struct lookups *l, struct job *j, bool written)
{
    if (l->forward_to != NULL && written)
        actor_msg_send(l->forward_to, j);
    else
        job_free(j);
}

static void run_actor(zsock_t *pipe, void *arg)
{
    struct shell_lookups *shared = arg;
    struct lookups l = {
        .shared = shared, .pipe = pipe, .file = shared->file, .forward_to = shared->forward_to};
    bool end = false;
    zsock_signal(pipe, 0);
    while (!end) {
        zmq_pollitem_t item = {.socket = zsock_resolve(pipe), .events = ZMQ_POLLIN};
        zmq_poll(&item, 1, -1);
        for (struct job *j; (j = actor_msg_receive(pipe, &end)) != NULL;) {
            bool written = handle_job(&l, j);

            mark_job_done(&l);
            forward_job(&l, j, written);
        }
    }
    actor_msg_send_exit(pipe);
}

void shell_lookups_start(struct shell_lookups *l)
{
    l->actor = zactor_new(run_actor, l);
}

void shell_lookups_submit(struct shell_lookups *l, struct job *j)
{
    l->submitted++;
    actor_msg_send(zactor_sock(l->actor), j);
}

void shell_lookups_heartbeat(struct shell_lookups *l)
{
    if (atomic_load_explicit(&l->done, memory_order_acquire) == l->submitted)
        lookup_file_heartbeat(l->file);
    else
        shell_lookups_submit(l, mem_alloc(sizeof(struct job)));
}

#include "daemon/shell_lookups.h"
#include "daemon/actor_message.h"
#include "lib/base/mem.h"
#include "lib/os/log.h"
#include <string.h>

struct lookups {
    struct shell_lookups *of;
    zsock_t *pipe, *onward;
    struct lookup_file *file;
    uint64_t taken;
    bool behind; /* a write failed: drop updates until the next full update */
    bool said;   /* the failure was logged; reset on recovery */
};

static void fail(struct lookups *l, int error)
{
    l->behind = true;
    if (!l->said)
        log_line(LOG_ERROR_, "lookups on this host are out of date: cannot write: %s",
                 strerror(error));
    l->said = true;
    mail_send(l->pipe, report_new(EVENT_LOOKUP_FAILED));
}

/* Also warns if the previous file was unusable. If it was from another version of kithd, its readers need the new
 * libkith. */
static int begin(struct lookups *l)
{
    int r = lookup_file_begin(l->file);

    switch (lookup_file_former_problem(l->file)) {
    case LOOKUP_VERSION_:
        log_line(LOG_WARN_, "the lookup file is from another version of kithd: it will be "
                            "replaced, and its readers need this version's libkith");
        break;
    case LOOKUP_TORN:
    case LOOKUP_FOREIGN:
        log_line(LOG_WARN_, "the lookup file is damaged: it will be replaced");
        break;
    default:
        break;
    }
    return r;
}

static int apply(struct lookups *l, const struct effect_lookup *e)
{
    int r = e->anew ? begin(l) : 0;
    for (uint32_t i = 0; r == 0 && i < e->members_n; i++) {
        if (!e->members[i].foreign)
            r = lookup_file_put_member(l->file, &e->members[i]);
    }
    for (uint32_t i = 0; r == 0 && i < e->services_n; i++)
        r = lookup_file_put(l->file, &e->services[i]);
    if (r == 0 && e->whole)
        r = lookup_file_publish(l->file);
    return r;
}

/* Returns true if an update was written. A job without effects is a heartbeat. */
static bool take(struct lookups *l, const struct job *j)
{
    if (j->effects.count == 0) {
        if (!l->behind)
            lookup_file_beat(l->file);
        return false;
    }
    const struct effect_lookup *e = &j->effects.items[0].lookup;
    l->behind = l->behind && !e->anew;
    if (l->behind)
        return false;
    int r = apply(l, e);
    if (r != 0)
        fail(l, -r);
    else if (e->whole && l->said) {
        log_line(LOG_INFO_, "lookups on this host are up to date again");
        l->said = false;
    }
    return r == 0;
}

/* Once all jobs are done, shell_lookups_heartbeat() can bypass this thread. */
static void tell_done(struct lookups *l)
{
    l->taken++;
    if (!l->behind)
        atomic_store_explicit(&l->of->done, l->taken, memory_order_release);
}

/* Heartbeats are not forwarded, because the receiver reads the file's age itself. */
static void pass_on(struct lookups *l, struct job *j, bool written)
{
    if (l->onward != NULL && written)
        mail_send(l->onward, j);
    else
        job_free(j);
}

static void actor(zsock_t *pipe, void *arg)
{
    struct shell_lookups *of = arg;
    struct lookups l = {.of = of, .pipe = pipe, .file = of->file, .onward = of->onward};
    bool end = false;
    zsock_signal(pipe, 0);
    while (!end) {
        zmq_pollitem_t item = {.socket = zsock_resolve(pipe), .events = ZMQ_POLLIN};
        zmq_poll(&item, 1, -1);
        for (struct job *j; (j = mail_receive(pipe, &end)) != NULL;) {
            bool written = take(&l, j);

            tell_done(&l);
            pass_on(&l, j, written);
        }
    }
    mail_end(pipe);
}

void shell_lookups_begin(struct shell_lookups *l)
{
    l->actor = zactor_new(actor, l);
}

void shell_lookups_give(struct shell_lookups *l, struct job *j)
{
    l->given++;
    mail_send(zactor_sock(l->actor), j);
}

void shell_lookups_beat(struct shell_lookups *l)
{
    if (atomic_load_explicit(&l->done, memory_order_acquire) == l->given)
        lookup_file_beat(l->file);
    else
        shell_lookups_give(l, mem_alloc(sizeof(struct job)));
}

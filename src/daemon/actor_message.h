#ifndef KITH_SHELL_MAIL_H
#define KITH_SHELL_MAIL_H
/*
 * Messages between the daemon's threads: heap objects, passed by pointer over inproc sockets. The peer's thread sends
 * jobs to the actors (writer, procs, checks) and receives reports.
 *
 * The receiver owns a message. Messages are lost if they are still in a socket when its reader exits. So actors read
 * until they receive the order to exit, and the loop reads until all actors have exited.
 */
#include "core/wire/effect.h"
#include "core/wire/event.h"
#include <czmq.h>

/* Effects for one actor: a copy of what the machine asked for. */
struct job {
    struct effects effects;
};

/* An event for the machine; what it points to lies in mem. Its times are filled in by the loop. */
struct report {
    struct event event;
    struct arena mem;
};

struct job *job_new(const struct effect *e); /* holds a deep copy */
/* The same of one of a step's effects, of which those before it and all batches are done. When no other is left the
 * job takes the memory of all in place of a copy: `all` is empty then, and `e` is the job's. */
struct job *job_of_step(struct effects *all, const struct effect *e);
void job_free(struct job *j);

struct report *report_new(enum event_kind kind);
void report_free(struct report *r);

/* Passes the object on. The socket's high-water mark must be off, so this never waits; an actor's pipe has one of 1,000
 * a side unless zsys_set_pipehwm(0) was called before. What is given to an actor that stands still is bounded by
 * whoever gives it. */
void mail_send(zsock_t *to, void *object);

/* The next object, or NULL: none is waiting, or *ret_end became true because the actor shall end. */
void *mail_receive(zsock_t *from, bool *ret_end);

/* The last thing an actor does. */
void mail_end(zsock_t *to);

/* Ends an actor: it handles what it was given before, and what it still reports is freed (czmq's own
 * end would throw it away unfreed). */
void mail_stop(zactor_t **actor);

#endif

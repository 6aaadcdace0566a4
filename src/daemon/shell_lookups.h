#ifndef KITH_SHELL_LOOKUPS_H
#define KITH_SHELL_LOOKUPS_H
/*
 * The thread that writes the lookup file (daemon/store/lookup_file.h). It is separate from the store's thread, so a
 * slow fsync never delays what applications read.
 *
 * It can forward each written update, whole and in order, to another thread (HTTP), which then knows what changed and
 * finds it in the file. An update that could not be written is not forwarded; the complete state is sent again instead.
 *
 * Takes jobs (actor_message.h): EFFECT_LOOKUP. Sends reports: EVENT_LOOKUP_FAILED, once until the complete state is
 * sent again. Updates in between are dropped, and the age that readers see grows.
 */
#include "core/wire/effect.h"
#include "daemon/store/lookup_file.h"
#include <czmq.h>
#include <stdatomic.h>

/* The heartbeat interval. While the daemon works, the age that readers see is at most this plus the queueing delay. */
#define LOOKUPS_BEAT_US    (400 * KITH_MS)
#define LOOKUPS_BEAT_EARLY (250 * KITH_MS) /* allowed advance if the loop is awake anyway */

/* The lookup file is the local copy of the service endpoints and cluster members that applications on this host
 * read. */
struct shell_lookups { /* must outlive the actor */
    struct lookup_file *file;
    zsock_t *forward_to; /* receives written jobs and their ownership; may be NULL */
    zactor_t *actor;
    uint64_t submitted;        /* number of jobs sent to the actor */
    atomic_uint_fast64_t done; /* number of jobs applied; stops while the file is out of date */
};

/* Starts the actor. The caller sets `file` and `forward_to`, and zeroes the other fields. */
void shell_lookups_start(struct shell_lookups *l);

struct job;
/* Takes ownership of an EFFECT_LOOKUP job. */
void shell_lookups_submit(struct shell_lookups *l, struct job *j);
/* Records that the peer's thread is alive and has sent all updates so far. If the actor is idle, this writes the
 * heartbeat directly instead of waking it. */
void shell_lookups_heartbeat(struct shell_lookups *l);

#endif

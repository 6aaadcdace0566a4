#ifndef KITH_DAEMON_MESH_ACCESS_LOGS_H
#define KITH_DAEMON_MESH_ACCESS_LOGS_H
/*
 * Stores the ingress's access log of each service in DATA/run, like the output of an instance. So searching, retention
 * and shipping apply to it. A thread writes the files, because a hung disk must not stop the updates of HAProxy.
 */
#include "core/mesh/access_lines.h"
#include "core/mesh/mesh.h"
#include "daemon/actor_message.h"
#include "daemon/mesh/proxy.h"

#include <stdatomic.h>

struct access_logs { /* valid when zeroed, except for `data` */
    const char *data;
    zactor_t *writer; /* started by the first line */
    atomic_bool is_writing;
    struct access_batch *pending; /* a list, with one item for each service */
    size_t pending_bytes;
    kith_time flush_us;
    bool has_traffic; /* since the last access_logs_tick() */
    uint64_t dropped; /* HAProxy's count of the lines that it could not send */
};

/* Writes what is pending. */
void access_logs_deinit(struct access_logs *l);

void access_logs_add(struct access_logs *l, const struct mesh *m, const struct access_line *line);

/* Call once a second. Creates the logs that were switched on, and notes in them if lines were lost. */
void access_logs_tick(struct access_logs *l, struct mesh *m, struct proxy *proxy);

/* Hands the pending lines to the writer, if that is due. */
void access_logs_flush(struct access_logs *l, kith_time now_us);
kith_time access_logs_deadline(const struct access_logs *l);

#endif

#ifndef KITH_SHELL_LOOP_H
#define KITH_SHELL_LOOP_H
/*
 * The peer's thread. It waits for sockets, actors, signals and the state machine's deadline, turns them into events,
 * steps the machine, and carries out its effects in order. It makes no decisions and never blocks.
 *
 * A turn handles a bounded number of frames, membership frames first. The machine's time advances only when no
 * membership frame is waiting, or after a limit. So a process that was suspended drains its backlog before it suspects
 * other hosts.
 *
 * SIGTERM causes EVENT_STOP, and other hosts are notified of when this one is expected back. If everything on the host
 * exits with the daemon (pid1.h, systemd.h), the host also leaves. SIGINT causes EVENT_STOP with leave, and a
 * second SIGINT exits immediately.
 */
#include "daemon/mesh/mesh_actor.h"
#include "daemon/net/transport.h"
#include "daemon/network/listener_watch.h"
#include "daemon/network/network_actor.h"
#include "daemon/systemd.h"
#include "daemon/transfer/stream_actor.h"

#include <czmq.h>

#define LOOP_MEMBER_MAX 256 /* frames a turn, of each class */
#define LOOP_TOPIC_MAX  128
#define LOOP_REST_MAX   16
#define LOOP_CLASS_US   (20 * KITH_MS) /* the longest turn of one class, or of one actor's reports */
#define LOOP_STILL      3 /* samples without a change: code that is not used is given up */
/* Released code pages have to be faulted in again, so they are released at most this often. */
#define LOOP_TEXT_PAGES_US KITH_MIN
#define LOOP_TRIM_ROWS     1024 /* stored since the heap was given back: it is once more */
#define LOOP_TRIM_CLOSED   2    /* the same for outgoing connections that were closed */
#define LOOP_REPORTS_MAX   256  /* reports a turn, of each actor */
#define LOOP_DRAIN_US      (500 * KITH_MS) /* the longest that a backlog holds the time back */
#define LOOP_SAMPLE_US     (1 * KITH_SEC)  /* the host is measured so often */
#define LOOP_FLUSH_US      (200 * KITH_MS) /* at the end, for frames that are queued */

struct loop_parts { /* all borrowed */
    struct transport *transport;
    zactor_t *writer, *procs, *checks;
    struct shell_lookups *lookups;
    const struct stream_actor_config
        *streams; /* its actor is made here, when there is something for it */
    const struct mesh_actor_config *mesh;       /* likewise */
    const struct remediator_config *mender;     /* likewise */
    const struct network_actor_config *network; /* likewise */
    struct listener_watch *listeners;           /* NULL: this host publishes no ports */
    zactor_t *recorder;                         /* NULL: no history is kept */
    zsock_t *keys; /* EFFECT_KEYS goes there, as jobs (actor_message.h); NULL: nowhere */
    const struct store *store; /* to be counted only: the writer's */
    const char *data;          /* folder: what is exported goes into a file there */
    struct arena *loaded; /* the stored rows of `start`: freed when the machine has taken them in */
    kith_time back_us;    /* after SIGTERM */
    struct notify *notify;
    int signal_fd; /* a signalfd of SIGTERM and SIGINT, non-blocking */
};

/* Runs one machine from `start` until it exits. Returns the exit code of the program, or LOOP_AGAIN: it is to be
 * started once more, with what is stored then. */
#define LOOP_AGAIN (-1)
int loop_run(const struct loop_parts *parts, const struct event_start *start);

#endif

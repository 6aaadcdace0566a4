#ifndef KITH_SHELL_PROXY_H
#define KITH_SHELL_PROXY_H
/*
 * This host's HAProxy process. It runs under kith-run as instances do, so it keeps running without kithd, and the next
 * kithd adopts it. On a reload its master reads the configuration again and runs the binary that is installed by then.
 * The previous worker runs until its last connection closes, so no connection is lost. If the configuration is invalid,
 * the previous worker stays.
 *
 * DATA/mesh holds haproxy.cfg, and run/ and data/ as for instances. The sockets are in HAProxy's working directory.
 *
 * Only the thread of mesh_actor.h uses it. A query to HAProxy blocks for at most PROXY_ANSWER_MS.
 */
#include "core/mesh/exclusion.h"
#include "daemon/mesh/proxy_files.h"
#include "daemon/pollset.h"
#include "lib/base/buf.h"

#define PROXY_ANSWER_MS 1000
#define PROXY_LOAD_US   (20 * KITH_SEC) /* a worker that is not up by then will not be */
#define PROXY_START_US  (5 * KITH_MIN)  /* the same for the first worker */
#define PROXY_LOOK_US   (10 * KITH_MS)  /* whether it is up, */
#define PROXY_MASTER_US (300 * KITH_MS) /* and whether its master gave up */
#define PROXY_STABLE_US (10 * KITH_SEC) /* what ran for so long is started again at once, */
#define PROXY_WAIT_US   (500 * KITH_MS) /* and after this when it ends again, then twice that, */
#define PROXY_AGAIN_US  (5 * KITH_SEC)  /* and so on, up to this */
/* Before it is to read a file again that it could not use: while it tries to have a port nobody can connect. */
#define PROXY_REFUSED_US (1 * KITH_MIN)

struct proxy;

struct proxy_config { /* borrowed as long as the proxy */
    struct pollset *set;
    const char *data, *kith_run;
    uint64_t open_files; /* limit that it gets; 0: the daemon's own */
};

enum proxy_state {
    PROXY_OFF,     /* it does not run */
    PROXY_LOADING, /* a file was given; a former worker may answer still */
    PROXY_UP,
};

struct proxy *proxy_new(const struct proxy_config *c); /* takes over what runs */
void proxy_free(struct proxy *p);                      /* leaves it running */

bool proxy_runs(const struct proxy *p);

/* Starts it with this file and those that it names, or has it read them. Nothing before proxy_deadline(), see there.
 * Returns the state as proxy_turn() does. The next turn may already find the load complete. */
enum proxy_state proxy_load(struct proxy *p, struct bytes config, const struct haproxy_file *files,
                            uint32_t files_n, kith_time now_us);
void proxy_end(struct proxy *p); /* with the connections that it has */
/* If HAProxy is being stopped, blocks until it has exited, for at most 10 s. Only proxy_free() may follow. */
void proxy_await_exit(struct proxy *p);

/* Runs `haproxy -c` on a configuration and waits for it. It replaces the files that the configuration names, so a
 * proxy_load() has to follow before HAProxy reads them again. */
enum exclusion_verdict proxy_check(const struct proxy *p, struct bytes config,
                                   const struct haproxy_file *files, uint32_t files_n,
                                   struct buf *message);

/* After each wait of the set. */
enum proxy_state proxy_turn(struct proxy *p, kith_time now_us);
kith_time proxy_deadline(const struct proxy *p);

/* Why it does not work; NULL: it does. */
const char *proxy_problem(const struct proxy *p);
bool proxy_may_load(const struct proxy *p, kith_time now_us);
/* What it could not use is another one now: it need not wait. */
void proxy_hurry(struct proxy *p);

/* Commands, a line each, or more where one ends with << (proxy_socket.h); appends what it says to them. Not 0: it could
 * not be asked. */
int proxy_ask(struct proxy *p, struct bytes commands, struct buf *ret);
/* The same for its master process, which passes a command that begins with `@!PID ` to that worker. */
int proxy_ask_master(struct proxy *p, struct bytes commands, struct buf *ret);
/* The pids of the workers that reloads have replaced, and that still have connections. Returns how many. */
unsigned proxy_previous_workers(struct proxy *p, long *ret, unsigned most);

/* The number of the socket for the file that is loaded next (haproxy_config.h). */
unsigned proxy_next_socket(const struct proxy *p);

/* Where HAProxy is to tell of requests; NULL: it cannot. */
const char *proxy_log(const struct proxy *p);
/* Appends what it told, a line each; returns how many there were. Then nothing wakes the thread for them until
 * proxy_listen(): they are taken many at a time. */
unsigned proxy_requests(struct proxy *p, struct buf *ret);
void proxy_listen(struct proxy *p);

/* Another program stands where it was started from: reading the file again changes to that. */
bool proxy_is_outdated(struct proxy *p);

#endif

#ifndef KITH_CONTROL_WATCH_H
#define KITH_CONTROL_WATCH_H
/*
 * Tracks accepted commands until they take effect, much like `kubectl rollout status`. The host that accepted a command
 * waits until every affected service reaches its desired state or is rolled back, and records the outcome in the
 * command's history. If that host is lost, another takes over, chosen by rendezvous hashing of the command id. Beyond
 * CMD_TRACKER_MAX commands, the oldest are no longer tracked.
 */
#include "core/control/catalog/catalog.h"
#include "core/state/turn.h"

#define WATCH_MAX 64

struct context;

struct watched_command {
    struct ulid id;
    enum command_kind kind;
    struct ulid *services;
    uint32_t services_n;
    uint32_t next_event; /* Number of the command's next history event. */
};

struct watch { /* A zeroed struct is valid and empty. */
    struct watched_command items[WATCH_MAX];
    uint32_t count;
};

void watch_deinit(struct watch *w);
void watch_add(struct watch *w,
               const struct watched_command *command); /* Copies the list of services. */
/* Records the outcome of commands that have taken effect or failed, and stops tracking them. */
void watch_reconcile(struct watch *watch, struct context *c, struct turn *t);
/* Takes over the unfinished commands of `node`: a lost host, or this host after a restart. */
void watch_take_over(struct watch *watch, const struct context *c, const struct turn *t,
                     const struct ulid *node);
/* Handles a row of table command_event, which may arrive after its host was lost. */
void watch_on_event_row(struct watch *watch, struct context *c, const struct turn *t,
                        const struct row *row);

/* Returns the outcome of an accepted command: DONE or FAILED, with a static string in *ret_why, or RUNNING. */
enum command_state watch_outcome(const struct context *c, const struct state *state,
                                 const struct ulid *id, struct bytes *ret_why);

/* Returns why a RUNNING command has not taken effect, as reported by one of its instances; empty if none reports a
 * problem. Allocated in mem. Sets *ret_permanent if no instance of that service can start, and waiting would not
 * help. */
struct bytes watch_find_obstacle(const struct context *c, const struct state *state,
                                 const struct ulid *id, bool *ret_permanent, struct arena *mem);

#endif

#ifndef KITH_CONTROL_CMD_TRACKER_H
#define KITH_CONTROL_CMD_TRACKER_H
/*
 * Tracks accepted commands until they take effect, much like `kubectl rollout status`. The host that accepted a command
 * waits until every affected service reaches its desired state or is rolled back, and records the outcome in the
 * command's history. If that host is lost, another takes over, chosen by rendezvous hashing of the command id. Beyond
 * CMD_TRACKER_MAX commands, the oldest are no longer tracked.
 */
#include "core/control/catalog/catalog.h"
#include "core/state/turn.h"

#define CMD_TRACKER_MAX 64

struct context;

struct tracked_command {
    struct ulid id;
    enum command_kind kind;
    struct ulid *services;
    uint32_t services_n;
    uint32_t next_event; /* Number of the command's next history event. */
};

struct cmd_tracker { /* A zeroed struct is valid and empty. */
    struct tracked_command items[CMD_TRACKER_MAX];
    uint32_t count;
};

void cmd_tracker_deinit(struct cmd_tracker *tracker);
/* Copies the list of services. */
void cmd_tracker_add(struct cmd_tracker *tracker, const struct tracked_command *command);
/* Records the outcome of commands that have taken effect or failed, and stops tracking them. */
void cmd_tracker_reconcile(struct cmd_tracker *tracker, struct context *c, struct turn *t);
/* Takes over the unfinished commands of `node`: a lost host, or this host after a restart. */
void cmd_tracker_take_over(struct cmd_tracker *tracker, const struct context *c,
                           const struct turn *t, const struct ulid *node);
/* Handles a row of table command_event, which may arrive after its host was lost. */
void cmd_tracker_on_event_row(struct cmd_tracker *tracker, struct context *c, const struct turn *t,
                              const struct row *row);

/* Returns the outcome of an accepted command: DONE or FAILED, with a static string in *ret_why, or RUNNING. */
enum command_state cmd_tracker_outcome(const struct context *c, const struct state *state,
                                       const struct ulid *id, struct bytes *ret_why);

/* Returns why a RUNNING command has not taken effect, as reported by one of its instances; empty if none reports a
 * problem. Allocated in mem. Sets *ret_permanent if no instance of that service can start, and waiting would not
 * help. */
struct bytes cmd_tracker_find_blocker(const struct context *c, const struct state *state,
                                      const struct ulid *id, bool *ret_permanent,
                                      struct arena *mem);

#endif

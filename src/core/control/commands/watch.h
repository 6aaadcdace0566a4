#ifndef KITH_CONTROL_WATCH_H
#define KITH_CONTROL_WATCH_H
/*
 * Tracks commands until they take effect. The host that accepted a command watches until every service that it names
 * reaches its desired state or is rolled back, and records that in the command's history. Beyond WATCH_MAX, the oldest
 * are no longer watched. If that host is lost, the first of the others by rendezvous hashing of the command takes over.
 */
#include "core/control/catalog/catalog.h"
#include "core/state/turn.h"

#define WATCH_MAX 64

struct context;

struct watched {
    struct ulid id;
    enum command_kind kind;
    struct ulid *services;
    uint32_t services_n;
    uint32_t next_number; /* of its next event */
};

struct watch { /* a zeroed one is valid and empty */
    struct watched items[WATCH_MAX];
    uint32_t count;
};

void watch_deinit(struct watch *w);
void watch_add(struct watch *w, const struct watched *command); /* copies what it points to */
/* Ends the watching of those that are in effect now. */
void watch_settle(struct watch *watch, struct context *c, struct turn *t);
/* Goes on with what that peer left unfinished: it has gone, or it is this one and has just started. */
void watch_take_over(struct watch *watch, const struct context *c, const struct turn *t,
                     const struct ulid *node);
/* A row of table command_event has come, which may be after its peer has gone. */
void watch_event(struct watch *watch, struct context *c, const struct turn *t,
                 const struct row *row);

/* What has come of a command that was accepted: DONE or FAILED, with a static text, or RUNNING. */
enum command_state watch_outcome(const struct context *c, const struct state *state,
                                 const struct ulid *id, struct bytes *ret_why);

/* Why a command that is RUNNING has not taken effect, as one of its instances says; in mem, and empty if none says
 * anything. *ret_hopeless: no instance of that service can be started, and waiting does not change that. */
struct bytes watch_obstacle(const struct context *c, const struct state *state,
                            const struct ulid *id, bool *ret_hopeless, struct arena *mem);

#endif

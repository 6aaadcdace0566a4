#ifndef KITH_CONTROL_COMMAND_H
#define KITH_CONTROL_COMMAND_H
/*
 * Commands: the requests that change the cluster. Any host accepts them. An `apply` creates or updates services, like
 * `kubectl apply`; a `change` is an imperative operation such as scale, stop or drain.
 *
 * A command is fully validated first (validate.h). Then its own row (a record of a replicated table), the events of its
 * history and the rows that it changes are written together, and the response waits until they are on disk. The
 * scheduler and the hosts do the rest when they see the rows.
 *
 * Commands are idempotent by the client's ULID. The ids of new objects are derived from that ULID, and a repeated
 * command gets the same response as the first time. A command of another kind with the same id is refused. A refused
 * command is recorded too, with the reason.
 *
 * A batch is a group of commands, called steps, that may wait for each other. One host executes batches, with the same
 * functions: see batches.h.
 */
#include "core/control/catalog/catalog.h"
#include "core/state/turn.h"
#include "core/wire/gen/client.h"

#define COMMAND_KEEP_MS (INT64_C(30) * 24 * 3600 * 1000) /* Lifetime of a command's rows. */

struct control;

/* Metadata that is recorded with a command in addition to its request. A zeroed struct is valid. */
struct command_meta {
    struct ulid cause; /* The command that led to this one. If zero, the request's cause is used. */
    const struct ulid *depends;
    uint32_t depends_n;
    struct bytes step_name; /* The command's name within a batch. */
    /* PROPOSED: execute the command. Otherwise skip it, and record this final state. */
    enum command_state skip_state;
    struct bytes skip_reason;
    struct bytes rollback_target; /* The name of the release that this deploy returns to. */
    struct bytes notes;           /* Begins the response. */
    struct bytes user;            /* The login name that the client reports. */
    /* For each specification, the snapshot to restore or zero. NULL: none is restored. */
    const struct ulid *snapshots;
};

/* Handle apply and change requests. */
void command_apply(struct control *c, struct turn *t, const struct incoming *in);
void command_change(struct control *c, struct turn *t, const struct incoming *in);
/* As above, for requests that are already decoded. */
void command_run_apply(struct control *c, struct turn *t, const struct incoming *in,
                       const struct apply *request, const struct command_meta *meta);
void command_run_change(struct control *c, struct turn *t, const struct incoming *in,
                        const struct change *request, const struct command_meta *meta);

#endif

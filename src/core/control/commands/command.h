#ifndef KITH_CONTROL_COMMAND_H
#define KITH_CONTROL_COMMAND_H
/*
 * Commands: the requests that change the cluster, from any host and socket. A command is fully validated first
 * (validate.h). Then its own row, the events of its history and the rows that it changes are written in one store
 * batch, and the response waits until that batch is on disk. Placement and the hosts do the rest when they see the
 * rows.
 *
 * Commands are idempotent by the client's ULID. The ids of what a command creates are derived from it, and a repeated
 * command gets the same response as the first time. A different command with the same id is refused. A refused command
 * is recorded too, with the reason.
 *
 * One executor runs the commands that must wait for something, with the same functions: see batches.h.
 */
#include "core/control/catalog/catalog.h"
#include "core/state/turn.h"
#include "core/wire/gen/client.h"

#define COMMAND_KEEP_MS (INT64_C(30) * 24 * 3600 * 1000) /* then the rows expire */

struct control;

/* What is recorded with a command beside what it asks for; a zeroed one is valid. */
struct command_terms {
    struct ulid cause; /* zero: as its request says */
    const struct ulid *depends;
    uint32_t depends_n;
    struct bytes step;         /* its name in a batch */
    enum command_state passed; /* it is not carried out, and ends in this state; proposed: it is */
    struct bytes why;          /* then */
};

/* Messages apply and change. */
void command_apply(struct control *c, struct turn *t, const struct incoming *in);
void command_change(struct control *c, struct turn *t, const struct incoming *in);
/* The same, decoded. */
void command_take_apply(struct control *c, struct turn *t, const struct incoming *in,
                        const struct apply *request, const struct command_terms *terms);
void command_take_change(struct control *c, struct turn *t, const struct incoming *in,
                         const struct change *request, const struct command_terms *terms);

#endif

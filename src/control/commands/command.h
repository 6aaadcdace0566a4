#ifndef KITH_CONTROL_COMMAND_H
#define KITH_CONTROL_COMMAND_H
/*
 * Commands: the requests that change the cluster, from whatever peer and socket. Checked in full first
 * (vet.h); then everything is written in one batch: the command's row, the events of its history and the
 * rows it changes; and the answer waits until that batch is on disk. What follows is the work of those
 * who see the rows: placement, hosts.
 *
 * Idempotent by the client's ULID: what a command creates has ids derived from it, and a command that is
 * here already is answered as it was the first time. The same id for something else is refused.
 * A command that was refused is recorded too, with the reason.
 *
 * Commands that have to wait for something are carried out by one executor, with the same functions: batches.h.
 */
#include "control/catalog/catalog.h"
#include "state/turn.h"
#include "wire/gen/client.h"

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

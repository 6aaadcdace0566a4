#ifndef KITH_CONTROL_DRAFT_H
#define KITH_CONTROL_DRAFT_H
/*
 * A command during its execution: its record, and the rows that it writes. All of it goes into the step's batch after
 * validation is complete.
 */
#include "core/control/commands/altered.h"
#include "core/control/commands/command.h"

struct context;
struct control;

/* What a thing is that a command creates, so that its id is the same wherever the command arrives. */
enum derived { DERIVED_SERVICE = 1, DERIVED_SPEC = 2, DERIVED_STEP = 3, DERIVED_UNDO = 4 };
struct ulid draft_derive(const struct ulid *command, enum derived what, uint32_t index);

struct draft {
    struct control *control;
    struct turn *turn;
    const struct incoming *in;
    struct ulid id, trace;
    struct ulid snapshot; /* as in spec_row, of the version that it writes */
    enum command_kind kind;
    struct ack ack;
    struct command_terms terms;
    struct altered altered;
    uint32_t steps; /* of a batch */
    struct pair args[COMMAND_ROW_ARGS_MAX_ITEMS];
    uint32_t args_n;
    struct ulid *services; /* in mem */
    uint32_t services_n;
    struct buf text; /* what it did, or why not */
    struct arena mem;
};

/* `max` services at most. A zero id is replaced by a new one. `ack`: when it is answered. */
void draft_begin(struct draft *r, struct control *c, struct turn *t, const struct incoming *in,
                 const struct ulid *id, enum command_kind kind, const struct ack *ack,
                 uint32_t max);
void draft_deinit(struct draft *r);
void draft_arg(struct draft *r, const char *name, struct bytes value);
void draft_service(struct draft *r, const struct ulid *id);
/* Adds to the text: "created web". */
void draft_say(struct draft *r, const char *what, struct bytes name);
/* The service's row as it is but for what `change` says. */
void draft_put_service(struct draft *r, const struct ulid *id, const struct service_row *row);
void draft_put_count(struct draft *r, const struct ulid *id, uint32_t count, bool every_host);
void draft_put_spec(struct draft *r, const struct ulid *id, const struct ulid *spec_id,
                    const struct service_spec *spec);
/* A former name of another service is taken from it: see rename_is_free(). */
void draft_put_name(struct draft *r, struct bytes name, const struct ulid *id, bool renamed);

/* What was said to a command, by whichever peer took it; text in mem. False: nothing is known of it. */
bool draft_verdict(const struct state *state, const struct ulid *id, struct arena *mem,
                   struct command_event_row *ret);
/* False: it is not to be carried out, and has been answered. This peer cannot write now, a command of this id is here
 * already, or its terms say that it is passed over. */
bool draft_is_open(struct draft *r);
/* Another cluster runs it, and has it changed (catalog/realm_rows.h), which r->text says then. */
bool draft_elsewhere(struct draft *r, struct bytes service);
/* Writes the command and its history, answers when that is stored. */
void draft_accept(struct draft *r);
void draft_reject(struct draft *r, struct bytes service);
/* An event of a command's history, by this peer. */
void draft_event(struct context *c, struct turn *t, const struct ulid *command, uint32_t number,
                 enum command_state state, struct bytes why);

#endif

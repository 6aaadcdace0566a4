#ifndef KITH_CONTROL_CMD_TXN_H
#define KITH_CONTROL_CMD_TXN_H
/*
 * A command transaction: the state of one command (command.h) while this host handles its request.
 *
 * A handler calls cmd_txn_begin() and cmd_txn_admit(), validates the request, writes rows with cmd_txn_put_*(), and
 * responds with cmd_txn_accept() or cmd_txn_reject(). There is no rollback, so rows are written only after validation
 * is complete. They reach the disk together. cmd_txn_deinit() frees the transaction's memory.
 */
#include "core/control/commands/command.h"
#include "core/control/commands/undo_log.h"

struct context;
struct control;

/* The kinds of object that a command creates. Their ids derive from the command's id, so every host computes the
 * same ones. */
enum derived_id_kind {
    DERIVED_SERVICE = 1,
    DERIVED_SPEC = 2,
    DERIVED_STEP = 3,
    DERIVED_UNDO = 4,
    DERIVED_RELEASE = 5,
    DERIVED_RESTORED = 6
};
struct ulid cmd_txn_derive_id(const struct ulid *command, enum derived_id_kind what,
                              uint32_t index);

struct cmd_txn {
    struct control *control;
    struct turn *turn;
    const struct incoming *in;
    struct ulid id, trace;
    /* The volume snapshot that `kith service rollback --with-data` restores. Stored with the new version. */
    struct ulid snapshot;
    uint64_t awaited_release;  /* Stored with new versions, as in spec_row. */
    enum data_upgrade upgrade; /* Likewise. */
    enum command_kind kind;
    struct ack ack;
    struct command_meta meta;
    struct undo_log undo_log;
    uint32_t steps; /* Number of steps, if the command is a batch. */
    struct pair args[COMMAND_ROW_ARGS_MAX_ITEMS];
    uint32_t args_n;
    struct ulid *services; /* The affected services; allocated in mem. */
    uint32_t services_n;
    struct buf text; /* For the user: the outcome, or the reason for refusal. */
    struct arena mem;
};

/* Starts a command that affects at most `max` services. A zero id is replaced by a new one. `ack` selects which
 * hosts must confirm the write before the response. */
void cmd_txn_begin(struct cmd_txn *cmd, struct control *c, struct turn *t,
                   const struct incoming *in, const struct ulid *id, enum command_kind kind,
                   const struct ack *ack, uint32_t max);
void cmd_txn_deinit(struct cmd_txn *cmd);
void cmd_txn_add_arg(struct cmd_txn *cmd, const char *name, struct bytes value);
void cmd_txn_add_service(struct cmd_txn *cmd, const struct ulid *id);
/* Appends a phrase such as "created web" to cmd->text. */
void cmd_txn_report(struct cmd_txn *cmd, const char *what, struct bytes name);
/* These write rows on behalf of the command. Changes of the service row and the count are recorded for undo. */
void cmd_txn_put_service(struct cmd_txn *cmd, const struct ulid *id, const struct service_row *row);
void cmd_txn_put_count(struct cmd_txn *cmd, const struct ulid *id, uint32_t count, bool every_host);
void cmd_txn_put_spec(struct cmd_txn *cmd, const struct ulid *id, const struct ulid *spec_id,
                      const struct service_spec *spec);
/* If `name` is a previous name of another service, that service loses it: see rename_is_name_free(). */
void cmd_txn_put_name(struct cmd_txn *cmd, struct bytes name, const struct ulid *id, bool renamed);

/* Finds the event in which any host accepted or rejected a command, and decodes it into mem. Returns false if there
 * is none. */
bool cmd_txn_find_verdict(const struct state *state, const struct ulid *id, struct arena *mem,
                          struct command_event_row *ret);
/* Returns false if the command must not be executed. Either this host cannot write now or the id is already known,
 * and the response has been sent; or cmd->meta requests a skip, which has been recorded. */
bool cmd_txn_admit(struct cmd_txn *cmd);
/* Whether this cluster has only a standby copy of the service, which must be changed in the active cluster
 * (catalog/realm_rows.h). If so, explains that in cmd->text. */
bool cmd_txn_is_standby_service(struct cmd_txn *cmd, struct bytes service);
/* Write the command and its history, and respond once they are stored. */
void cmd_txn_accept(struct cmd_txn *cmd);
void cmd_txn_reject(struct cmd_txn *cmd, struct bytes service);
/* Adds an event to a command's history. Events are numbered per host: 0 is the proposal, 1 the acceptance or
 * rejection, and 2 the outcome. */
void cmd_txn_write_event(struct context *c, struct turn *t, const struct ulid *command,
                         uint32_t number, enum command_state state, struct bytes why);

#endif

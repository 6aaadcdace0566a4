#ifndef KITH_CONTROL_CONFIRM_H
#define KITH_CONTROL_CONFIRM_H
/*
 * Commands that are acknowledged once other hosts have them too: `--ack N|majority|all` and `--wait converged`.
 *
 * The host that accepted the command writes it as usual. Once it is on its own disk, it sends the rows to the other
 * hosts, which merge them and respond when they are on their disks (for converged: when they hold them). The response
 * to the client waits for enough confirmations. Rows that lost to newer ones count as confirmed, since they are
 * obsolete.
 *
 *     here        on this peer's disk
 *     N           on N peers' disks, this one among them
 *     majority    on those of more than half of all members that are known, including the dead, and of more than half
 *                 of the voters. So only one side of a partition can confirm it
 *     all         on those of all members that live
 *     converged   held by all members that live
 *
 * If too few confirm in time, the client receives the list of missing hosts. The command stays in effect here, and
 * reaches the others as all rows do. The timeout is the client's (envelope.deadline_ms), less the time that the
 * response needs.
 *
 * Bounds: CONFIRMS_MAX commands wait at a time; one that writes more than CONFIRM_PARTS_MAX frames of rows cannot be
 * confirmed; at most CONFIRM_WINDOW members are asked at a time, and again after CONFIRM_RETRY.
 */
#include "core/state/turn.h"
#include "core/wire/gen/client.h"

#define CONFIRMS_MAX      64u
#define CONFIRM_PARTS_MAX 64u
#define CONFIRM_WINDOW    64u
#define CONFIRM_RETRY     (500 * KITH_MS)
#define CONFIRM_TIMEOUT   (4 * KITH_SEC) /* Used if the client sets no timeout. */

struct context;
struct confirmation;

struct pending_confirms { /* A zeroed struct is valid and empty. */
    struct confirmation *items[CONFIRMS_MAX];
    uint32_t count;
    uint64_t last_correlation;
};

void pending_confirms_deinit(struct pending_confirms *c);

/* Copies of the records that a command wrote. A zeroed struct is valid and empty. */
struct confirm_rows {
    struct arena mem;
    struct bytes *records;
    uint32_t records_n, cap;
};

void confirm_rows_deinit(struct confirm_rows *r);
/* Adds the current row or tombstone with this key, if there is one. */
void confirm_add_row(struct confirm_rows *r, const struct turn *t, enum table_id table,
                     struct bytes key);

/* Adds all rows and tombstones with this key prefix. Not for tables whose rows are signed. */
void confirm_add_prefix(struct confirm_rows *r, const struct turn *t, enum table_id table,
                        struct bytes prefix);
/* Adds every local write that has not been broadcast or added yet. This covers all writes of the current command. */
void confirm_add_local_writes(struct confirm_rows *r, const struct turn *t);

/* Sends `payload` as the response once the rows are confirmed as `ack` requires, or else sends `failed`. */
void confirm_respond(struct context *c, struct turn *t, const struct incoming *in,
                     const struct ack *ack, const struct confirm_rows *rows, enum wire_kind kind,
                     struct bytes payload);

/* Sends `payload` once a majority has responded, or else fails with the static text `refusal`. For a request that
 * changes nothing, and cannot rely on the member list, which lags behind a partition. */
void confirm_respond_if_majority(struct context *c, struct turn *t, const struct incoming *in,
                                 enum wire_kind kind, struct bytes payload, const char *refusal);

/* Sends the rows directly to at most CONFIRM_WINDOW members, without waiting for confirmation. For changes that must
 * spread although this host is about to exit. */
void confirm_send_unacked(struct context *c, struct turn *t, const struct confirm_rows *rows);

/* confirm_receive() handles another host's request to store rows (`confirm_request`). confirm_received() handles the
 * acknowledgement (`confirmed`) of this host's request. */
void confirm_receive(struct turn *t, const struct incoming *in);
void confirm_received(struct context *c, struct turn *t, const struct incoming *in);

/* Completes confirmed commands, fails those that timed out, and sends the rows of the others where due. Returns the
 * time of the next call. */
kith_time confirm_reconcile(struct context *c, struct turn *t);

#endif

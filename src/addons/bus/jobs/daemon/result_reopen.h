#ifndef KITH_BUS_RESULT_REOPEN_H
#define KITH_BUS_RESULT_REOPEN_H
/*
 * Makes the results of dead letters pending again, for `kith bus queue retry`.
 *
 * That precedes their return to the queue, so that it cannot overwrite the outcome of the next attempt. The new record
 * is unfinished, and belongs to no sequence number of the queue. Messages that no gateway has labelled are skipped.
 */
#include "addons/bus/nats/bus_link.h"

struct reopened_results {
    struct reopened_result {
        struct bytes owner;
        struct bus_stored failure; /* the replaced record; its `seq` is 0 if there was none */
    } of_letter[BUS_BATCH_MAX];
};

/* Allocates in `mem`. Returns an exit status, and has reported any error. Sets *ret in any case. */
int result_reopen_all(struct reopened_results *ret, struct bus_link *b,
                      const struct bus_outgoing *letters, size_t n, struct arena *mem);
/* Tries to put back the failures of the letters that have no bit in `requeued_mask`. */
void result_reopen_undo(const struct reopened_results *r, struct bus_link *b,
                        uint64_t requeued_mask, struct arena *mem);

#endif

#ifndef KITH_BUS_STORED_RESULT_H
#define KITH_BUS_STORED_RESULT_H
/* A blocking read of a result, for commands and the service kith-bus. Gateways use result_store.h. */
#include "addons/bus/jobs/result_record.h"
#include "addons/bus/nats/bus_link.h"

struct stored_result {
    struct bus_stored message;   /* zeroed if there is none */
    struct result_record record; /* zeroed unless the message is valid */
};

/* Creates the owner's stream if it is missing. Allocates in `mem`. Returns an exit status, and has reported any
 * error. */
int stored_result_read(struct stored_result *ret, struct bus_link *b, struct bytes owner,
                       struct bytes subject, struct arena *mem);

#endif

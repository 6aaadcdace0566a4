#ifndef KITH_BUS_JOB_LABEL_H
#define KITH_BUS_JOB_LABEL_H
/* The headers with which a job or an asynchronous call is stored. Pure. */
#include "addons/bus/wire/nats_frame.h"
#include "core/wire/gen/gateway.h"
#include "lib/base/traceparent.h"

struct job_label {
    struct ulid id;
    struct bytes owner;  /* who may fetch its result */
    struct bytes caller; /* a service; may be empty */
    struct bytes type;   /* of the payload; may be empty */
    struct traceparent trace;
    bool
        is_validated; /* Only when read: a gateway has written the label, and so has validated the payload. */
};

/* The caller's stack. For a service outside of stacks, a name in `mem` that no stack can have. */
struct bytes job_label_owner(const struct gateway_instance *caller, struct arena *mem);

/* Appends header lines, with the one by which streams drop a repeated message. */
void job_label_write(struct buf *headers, const struct job_label *l);
/* Any client of the bus may have stored the message, so invalid values are dropped. Without a valid id, the owner is
 * the queue's stack, and the id is derived from the message's place in the queue. *ret borrows from `m`. */
void job_label_read(struct job_label *ret, const struct nats_message *m,
                    const struct nats_delivery *d);

struct stored_call {                /* what an asynchronous call has in addition */
    struct gateway_instance caller; /* only its names and permissions */
    struct bytes name;              /* empty: the payload is a workflow */
    uint64_t timeout_ms;
};

void job_label_write_call(struct buf *headers, const struct stored_call *c);
/* Returns false if the headers are not those of a call. *ret borrows from them and `mem`. */
bool job_label_read_call(struct stored_call *ret, struct bytes headers, struct arena *mem);

#endif

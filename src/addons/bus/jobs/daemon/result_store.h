#ifndef KITH_BUS_RESULT_STORE_H
#define KITH_BUS_RESULT_STORE_H
/* Reads and writes the records (result_record.h) of one key. Reads go to the stream's leader, so any gateway sees what
 * another has stored. */
#include "addons/bus/jobs/daemon/jetstream_request.h"
#include "addons/bus/jobs/result_record.h"

enum result_outcome {
    RESULT_OK,
    RESULT_ABSENT,  /* of a read */
    RESULT_DAMAGED, /* of a read */
    RESULT_CONFLICT, /* of result_store_replace(). The other record may be its own, from an earlier attempt. */
    RESULT_UNAVAILABLE, /* A write may have taken effect. */
};

typedef void result_callback(struct gateway *g, void *user, enum result_outcome outcome);

struct result_slot { /* The owner embeds it, and starts one operation at a time. */
    struct bytes owner, subject;
    void *user;
    struct result_record
        record;      /* after a read with RESULT_OK, until the next operation has started */
    uint64_t seq;    /* of the message that the last read found; 0: none */
    const char *why; /* with RESULT_UNAVAILABLE */
    struct arena mem;
    result_callback *on_done;
    struct jetstream_request request;
};

/* `owner` is borrowed, and the subject is allocated in `mem`. */
void result_slot_init(struct result_slot *s, struct bytes owner, const char *key, struct arena *mem,
                      void *user);
void result_slot_deinit(struct result_slot *s); /* No operation may be pending. */

void result_store_read(struct gateway *g, struct result_slot *s, result_callback *on_done);
/* Both copy the record. The second writes only if nothing was written since the last read, or ever without a read. */
void result_store_write(struct gateway *g, struct result_slot *s, const struct result_record *r,
                        result_callback *on_done);
void result_store_replace(struct gateway *g, struct result_slot *s, const struct result_record *r,
                          result_callback *on_done);

#endif

#ifndef KITH_BUS_RESULT_RECORD_H
#define KITH_BUS_RESULT_RECORD_H
/*
 * A result as a message of its owner's stream (queue_stream.h). Pure.
 *
 * Its subject is BUS_RESULT KEY.OWNER. The owner is the caller's stack, and the key is usually an id (result_id.h). The
 * last message of a subject counts. A large body is compressed with zstd. A BLAKE2b digest covers the subject and all
 * fields, so a damaged or misplaced message is never taken for a result.
 */
#include "addons/bus/wire/nats_frame.h"
#include "lib/base/arena.h"

#define RESULT_BODY_MAX (1u << 20)

enum { RESULT_DONE = 200, RESULT_UNFINISHED = 202 }; /* Any other status is that of a failure. */

struct result_record {
    unsigned status; /* of the HTTP response that returns it */
    struct bytes content_type, body;
    uint32_t failures; /* the attempts that have used up a try */
    uint64_t
        job_seq; /* The job's sequence number in its queue. A requeued dead letter has a new one. */
};

/* Whether the job with this sequence number needs no further attempt. */
static inline bool result_record_ends_job(const struct result_record *r, uint64_t job_seq)
{
    return r->status == RESULT_DONE || (r->job_seq == job_seq && r->status != RESULT_UNFINISHED);
}

struct bytes result_record_subject(struct bytes owner, const char *key, struct arena *mem);

/* The message borrows `subject` and the record's body, or is in `mem`. The content type must be one line. */
struct nats_message result_record_encode(struct bytes subject, const struct result_record *r,
                                         struct arena *mem);
/* Returns false if the message is damaged. *ret borrows from it, or is in `mem`. */
bool result_record_decode(struct result_record *ret, const struct nats_message *m,
                          struct arena *mem);

#endif

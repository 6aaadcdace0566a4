#ifndef KITH_BUS_JOB_SEARCH_H
#define KITH_BUS_JOB_SEARCH_H
/*
 * Finds out that a job without a result was deleted, with its queue or with its stack's results. Pure.
 *
 * A queue cannot be searched for an id. But a client has an id only after its job is stored. So in a report that the
 * keeper began after the first request for its result, the job is delayed, or has a sequence number up to its queue's
 * last. It leaves the queue only after its result is stored. Once the queue has none of these numbers left, a result
 * that is still missing will never come. No clocks of different hosts are compared.
 *
 * In doubt a job exists, as while its queue has any delayed jobs and it was delayed too.
 */
#include "addons/bus/jobs/queue_report.h"

#define JOB_SEARCH_SLOTS 4096

struct job_searches { /* valid when zeroed */
    struct job_search {
        struct ulid id;
        uint64_t record_seq;
        kith_time since_us, asked_us;
        bool is_bounded;
        uint64_t max_seq; /* if `is_bounded`: of the job in its queue */
    } slots[JOB_SEARCH_SLOTS];
};

struct missing_result {
    struct ulid id;
    struct job_origin origin;
    uint64_t
        record_seq; /* of its unfinished record; 0: none. Another record restarts the search. */
    bool
        is_reopened; /* That record precedes the job's return to its queue (daemon/result_reopen.h). */
    kith_time read_us; /* when the read that found this began; monotonic */
};

/* Call after each read. The first call for an id returns false. */
bool job_search_is_gone(struct job_searches *all, const struct missing_result *m, json_t *report);

#endif

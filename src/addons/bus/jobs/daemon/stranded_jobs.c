#include "addons/bus/jobs/daemon/stranded_jobs.h"

#include "addons/bus/jobs/daemon/stored_result.h"
#include "addons/bus/jobs/job_label.h"
#include "formats/view/rfc3339.h"

#include <inttypes.h>

static int requeue_job(struct bus_link *b, const char *queue, const struct bus_stored *job,
                       struct arena *mem)
{
    struct buf headers = {0};

    bus_headers_copy(&headers, job->headers);
    struct bus_outgoing copy = {.subject = job->subject,
                                .headers = buf_bytes(&headers),
                                .payload = job->payload,
                                .id = arena_printf(mem, "stranded/%s/%" PRIu64 "/" BYTES_FMT, queue,
                                                   job->seq, BYTES_ARG(job->time))};
    int status = bus_store(b, &copy, 1);

    buf_deinit(&headers);
    return status;
}

static int settle_job(struct bus_link *b, const char *queue, const struct bus_stored *job,
                      struct arena *mem)
{
    struct nats_delivery delivery = {.seq = job->seq};
    struct job_label label;
    struct stored_result result;

    (void)rfc3339_read(arena_str(mem, job->time), &delivery.at_ms);
    job_label_read(&label, &(struct nats_message){.subject = job->subject, .headers = job->headers},
                   &delivery);
    if (stored_result_read(&result, b, label.owner,
                           result_record_subject(label.owner, ulid_text(&label.id).s, mem), mem))
        return KITH_FAILED;
    bool has_ended = result.record.status && result_record_ends_job(&result.record, job->seq);

    if (!has_ended && requeue_job(b, queue, job, mem))
        return KITH_FAILED;
    kith_progress("%s: job %s %s", queue, ulid_text(&label.id).s,
                  has_ended ? "had ended, and is removed" : "has no result, and is queued again");
    return bus_stored_remove(b, queue, job->seq, mem);
}

bool stranded_jobs_settle(struct bus_link *b, const char *queue, uint64_t floor, kith_time until_us)
{
    struct arena mem = {0};
    struct bus_stored job = {0};
    bool is_complete = false;

    while (b->nats && clock_now_us() < until_us) {
        arena_reset(&mem);
        bus_reset_deadline(b);
        int r = bus_stored_next(b, &job, queue, job.seq + 1, ">", &mem);

        is_complete = r == BUS_NONE || (r == 0 && job.seq > floor);
        if (r || is_complete || settle_job(b, queue, &job, &mem))
            break;
    }
    arena_deinit(&mem);
    return is_complete;
}

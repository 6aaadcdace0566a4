#include "addons/bus/jobs/daemon/result_reopen.h"

#include "addons/bus/jobs/daemon/stored_result.h"
#include "addons/bus/jobs/job_label.h"
#include "core/wire/handlers.h"

#include <string.h>

static const char *make_message_id(struct arena *mem)
{
    struct ulid id = connection_new_id();

    return arena_printf(mem, "%s", ulid_text(&id).s);
}

int result_reopen_all(struct reopened_results *ret, struct bus_link *b,
                      const struct bus_outgoing *letters, size_t n, struct arena *mem)
{
    struct bus_outgoing records[BUS_BATCH_MAX];
    size_t records_n = 0;

    *ret = (struct reopened_results){0};
    for (size_t i = 0; i < n; i++) {
        struct nats_message m = {.subject = letters[i].subject, .headers = letters[i].headers};
        struct job_label label;
        struct stored_result last;

        job_label_read(&label, &m, &(struct nats_delivery){0});
        if (!label.is_validated || !memchr(m.subject.data, HANDLER_SEPARATOR, m.subject.len))
            continue;
        struct bytes subject = result_record_subject(label.owner, ulid_text(&label.id).s, mem);

        if (stored_result_read(&last, b, label.owner, subject, mem))
            return KITH_FAILED;
        if (last.record.status == RESULT_DONE) /* A gateway that was cut off has finished it. */
            continue;
        ret->of_letter[i] = (struct reopened_result){.owner = label.owner, .failure = last.message};
        m = result_record_encode(subject, &(struct result_record){.status = RESULT_UNFINISHED},
                                 mem);
        records[records_n++] = (struct bus_outgoing){.subject = subject,
                                                     .headers = m.headers,
                                                     .payload = m.payload,
                                                     .id = make_message_id(mem)};
    }
    bus_reset_deadline(b);
    return records_n ? bus_store(b, records, records_n) : KITH_DONE;
}

static int restore_failure(const struct reopened_result *r, struct bus_link *b, struct arena *mem)
{
    struct buf headers = {0};
    struct stored_result last;
    int status = stored_result_read(&last, b, r->owner, r->failure.subject, mem);

    bus_headers_copy(&headers, r->failure.headers);
    if (status == KITH_DONE && last.record.status == RESULT_UNFINISHED)
        status = bus_store(b,
                           &(struct bus_outgoing){.subject = r->failure.subject,
                                                  .headers = buf_bytes(&headers),
                                                  .payload = r->failure.payload,
                                                  .id = make_message_id(mem)},
                           1);
    buf_deinit(&headers);
    return status;
}

void result_reopen_undo(const struct reopened_results *r, struct bus_link *b,
                        uint64_t requeued_mask, struct arena *mem)
{
    int status = KITH_DONE;

    for (size_t i = 0; status == KITH_DONE && b->nats && i < BUS_BATCH_MAX; i++) {
        if (r->of_letter[i].failure.seq && !(requeued_mask >> i & 1))
            status = restore_failure(&r->of_letter[i], b, mem);
    }
}

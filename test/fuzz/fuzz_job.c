/* A stored job, call or result: header lines, an empty line, and the payload. */
#include "addons/bus/jobs/job_label.h"
#include "addons/bus/jobs/result_record.h"
#include "lib/base/subject.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *gap = size ? memmem(data, size, "\r\n\r\n", 4) : NULL;
    size_t headers_len = gap ? (size_t)(gap - data) + 4 : size;
    struct nats_message m = {.subject = bytes_str("shop:mail"),
                             .headers = bytes_of(data, headers_len),
                             .payload = bytes_of(gap ? gap + 4 : NULL, size - headers_len)};
    struct arena mem = {0};
    struct result_record record;
    struct stored_call call;
    struct job_label label;

    (void)result_record_decode(&record, &m, &mem);
    (void)job_label_read_call(&call, m.headers, &mem);
    job_label_read(&label, &m, &(struct nats_delivery){.seq = 1, .at_ms = 1});
    struct bytes subject = result_record_subject(label.owner, ulid_text(&label.id).s, &mem);

    assert(subject_is_valid(label.owner) && !memchr(subject.data, '*', subject.len) &&
           !memchr(subject.data, '>', subject.len));
    struct nats_message stored = result_record_encode(
        subject, &(struct result_record){.status = RESULT_DONE, .body = m.payload}, &mem);

    assert(m.payload.len > RESULT_BODY_MAX ||
           (result_record_decode(&record, &stored, &mem) && bytes_equal(record.body, m.payload)));
    arena_deinit(&mem);
    return 0;
}

#include "addons/bus/jobs/job_label.h"

#include "addons/bus/jobs/result_id.h"
#include "core/wire/config_rules.h"
#include "core/wire/handlers.h"
#include "lib/base/base64.h"
#include "lib/base/subject.h"

#include <inttypes.h>
#include <string.h>

#define NAME_BYTES_MAX 128
#define TIMEOUT_MS_MAX UINT32_MAX

#define ID       "Kith-Id"
#define OWNER    "Kith-Owner"
#define CALLER   "Kith-Caller"
#define TYPE     "Content-Type"
#define TRACE    "traceparent"
#define INSTANCE "Kith-Instance"
#define FUNCTION "Kith-Function"
#define TIMEOUT  "Kith-Timeout"

struct bytes job_label_owner(const struct gateway_instance *caller, struct arena *mem)
{
    return caller->stack.len
               ? caller->stack
               : bytes_str(arena_printf(mem, "service." BYTES_FMT, BYTES_ARG(caller->service)));
}

/* Omits an empty value. A line break ends the value. */
static void write_header(struct buf *headers, const char *name, struct bytes value)
{
    size_t len = 0;

    while (len < value.len && value.data[len] != '\r' && value.data[len] != '\n')
        len++;
    if (len)
        buf_printf(headers, "%s: " BYTES_FMT "\r\n", name, BYTES_ARG(bytes_of(value.data, len)));
}

void job_label_write(struct buf *headers, const struct job_label *l)
{
    struct ulid_text id = ulid_text(&l->id);

    write_header(headers, "Nats-Msg-Id", bytes_str(id.s));
    write_header(headers, ID, bytes_str(id.s));
    write_header(headers, OWNER, l->owner);
    write_header(headers, CALLER, l->caller);
    write_header(headers, TYPE, l->type);
    write_header(headers, TRACE, bytes_str(l->trace.s));
}

/* The value becomes an HTTP header, or a part of a subject. */
static struct bytes read_name(struct bytes headers, const char *name)
{
    struct bytes value = nats_frame_header(headers, name);
    bool is_valid = value.len && value.len <= NAME_BYTES_MAX && config_rules_is_token(value) &&
                    subject_is_valid(value) && !memchr(value.data, '*', value.len);

    return is_valid ? value : (struct bytes){0};
}

void job_label_read(struct job_label *ret, const struct nats_message *m,
                    const struct nats_delivery *d)
{
    const uint8_t *separator = memchr(m->subject.data, HANDLER_SEPARATOR, m->subject.len);
    uint64_t place = d->seq;

    *ret = (struct job_label){.owner = read_name(m->headers, OWNER),
                              .caller = read_name(m->headers, CALLER),
                              .type = nats_frame_header(m->headers, TYPE),
                              .trace = traceparent_read(nats_frame_header(m->headers, TRACE))};
    ret->is_validated = ret->owner.len && !ulid_parse(&ret->id, nats_frame_header(m->headers, ID));
    if (ret->is_validated)
        return;
    for (size_t i = 0; i < m->subject.len; i++) /* Two queues of a stack have the same numbers. */
        place = place * 31 + m->subject.data[i];
    ret->owner = bytes_of(m->subject.data,
                          separator ? (size_t)(separator - m->subject.data) : m->subject.len);
    ret->id = result_id_make(ret->owner, d->at_ms, place, (struct job_origin){0});
}

void job_label_write_call(struct buf *headers, const struct stored_call *c)
{
    struct buf encoded = {0};

    gateway_instance_encode(&encoded, &(struct gateway_instance){.service = c->caller.service,
                                                                 .stack = c->caller.stack,
                                                                 .isolated = c->caller.isolated,
                                                                 .publish = c->caller.publish,
                                                                 .publish_n = c->caller.publish_n});
    write_header(headers, FUNCTION, c->name);
    buf_printf(headers, TIMEOUT ": %" PRIu64 "\r\n" INSTANCE ": ", c->timeout_ms);
    base64_print(headers, buf_bytes(&encoded), BASE64_STANDARD);
    buf_str(headers, "\r\n");
    buf_deinit(&encoded);
}

bool job_label_read_call(struct stored_call *ret, struct bytes headers, struct arena *mem)
{
    struct bytes text = nats_frame_header(headers, INSTANCE), encoded;
    struct wire_error err;

    ret->name = nats_frame_header(headers, FUNCTION);
    return text.len && base64_read_copy(&encoded, text, BASE64_STANDARD, mem) &&
           !gateway_instance_decode(&ret->caller, encoded, mem, &err) &&
           nats_number_read(&ret->timeout_ms, nats_frame_header(headers, TIMEOUT)) &&
           ret->timeout_ms <= TIMEOUT_MS_MAX;
}

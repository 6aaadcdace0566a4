#include "addons/bus/jobs/daemon/result_store.h"

#include "addons/bus/jobs/daemon/result_streams.h"
#include "addons/bus/jobs/queue_stream.h"
#include "lib/base/json_writer.h"

#include <inttypes.h>
#include <string.h>

void result_slot_init(struct result_slot *s, struct bytes owner, const char *key, struct arena *mem,
                      void *user)
{
    *s = (struct result_slot){
        .owner = owner, .subject = result_record_subject(owner, key, mem), .user = user};
}

void result_slot_deinit(struct result_slot *s)
{
    arena_deinit(&s->mem);
}

static enum result_outcome note_failure(struct result_slot *s, const struct bus_refusal *refusal)
{
    s->why = arena_str(&s->mem, bytes_str(refusal->text));
    return RESULT_UNAVAILABLE;
}

static enum result_outcome read_response(struct result_slot *s, const struct jetstream_response *r)
{
    struct bus_stored m;

    s->seq = 0;
    if (!r->frame)
        return r->refusal.code == 404 ? RESULT_ABSENT : note_failure(s, &r->refusal);
    bus_stored_read(&m, r->body, &s->mem);
    s->seq = m.seq;
    struct nats_message message = {
        .subject = s->subject, .headers = m.headers, .payload = m.payload};

    return result_record_decode(&s->record, &message, &s->mem) ? RESULT_OK : RESULT_DAMAGED;
}

static void on_read(struct gateway *g, void *user, const struct jetstream_response *r)
{
    struct result_slot *s = user;

    s->on_done(g, s->user, read_response(s, r));
}

void result_store_read(struct gateway *g, struct result_slot *s, result_callback *on_done)
{
    struct buf query = {0};

    buf_str(&query, "{\"last_by_subj\":");
    json_quote(&query, s->subject, JSON_STYLE_MINIMAL);
    buf_byte(&query, '}');
    arena_reset(&s->mem);
    s->on_done = on_done;
    jetstream_request_send(
        g, &s->request,
        (struct nats_message){
            .subject = bytes_str(arena_printf(&s->mem, "$JS.API.STREAM.MSG.GET.%s",
                                              queue_stream_results_name(s->owner, &s->mem))),
            .payload = arena_bytes(&s->mem, buf_bytes(&query))},
        on_read, s);
    buf_deinit(&query);
}

static void on_written(struct gateway *g, void *user, const struct jetstream_response *r)
{
    struct result_slot *s = user;

    if (r->frame)
        s->on_done(g, s->user, RESULT_OK);
    else if (strstr(r->refusal.text, "wrong last sequence"))
        s->on_done(g, s->user, RESULT_CONFLICT);
    else
        s->on_done(g, s->user, note_failure(s, &r->refusal));
}

/* The stream may have been deleted since the job was submitted, or the job did not come through a gateway. */
static void on_write_unanswered(struct gateway *g, void *user)
{
    const struct result_slot *s = user;

    result_streams_recreate(g, s->owner);
}

static void write_record(struct gateway *g, struct result_slot *s, const struct result_record *r,
                         bool is_conditional, result_callback *on_done)
{
    struct nats_message m = result_record_encode(s->subject, r, &s->mem);

    if (m.payload.data == r->body.data)
        m.payload = arena_bytes(&s->mem, r->body);
    if (is_conditional)
        m.headers = bytes_str(
            arena_printf(&s->mem, "Nats-Expected-Last-Subject-Sequence: %" PRIu64 "\r\n" BYTES_FMT,
                         s->seq, BYTES_ARG(m.headers)));
    s->on_done = on_done;
    jetstream_request_send(g, &s->request, m, on_written, s);
    s->request.on_silence = on_write_unanswered;
}

void result_store_write(struct gateway *g, struct result_slot *s, const struct result_record *r,
                        result_callback *on_done)
{
    write_record(g, s, r, /* is_conditional= */ false, on_done);
}

void result_store_replace(struct gateway *g, struct result_slot *s, const struct result_record *r,
                          result_callback *on_done)
{
    write_record(g, s, r, /* is_conditional= */ true, on_done);
}

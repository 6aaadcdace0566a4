/*
 * Detects results that were already published. Streams deduplicate by id for only two minutes. A process that takes
 * over later reads the ids itself, from the period after the rule's last checkpoint, in which its predecessor stopped.
 */
#include "addons/bus/rules/daemon/bus_rule.h"

#include <stdio.h>
#include <string.h>

#define BATCH   256
#define SCAN_MS 60000 /* Length of that period. */

struct reading {
    json_t *ids;
    int64_t until_ms;
};

/* Records the message's id. Returns false once past the period. */
static bool record_id(struct reading *r, const struct nats_frame *f, const struct nats_delivery *d)
{
    struct bytes id = nats_frame_header(nats_frame_lines(f->headers), "Nats-Msg-Id");

    if (id.len)
        json_object_setn_new(r->ids, (const char *)id.data, id.len, json_true());
    return d->at_ms < r->until_ms;
}

/* Reads one batch. Clears *more if no further batch is needed. */
static int read_batch(struct bus_link *b, struct bus_tap *tap, struct reading *r, uint64_t token,
                      bool *more)
{
    size_t wanted = tap->pending < BATCH ? tap->pending : BATCH;
    struct nats_delivery d;
    struct nats_frame f;
    uint64_t reply_token;

    bus_reset_deadline(b);
    bus_tap_pull(tap, b->nats, wanted, /* waits_ms= */ 0, token);
    for (size_t n = 0; n < wanted;) {
        int failed = nats_next(b->nats, &f, b->deadline_us);

        if (failed)
            return bus_report_error(b, failed);
        if (nats_parse_token(b->nats, &f, &reply_token) && reply_token == token) {
            *more = false; /* Some messages were deleted meanwhile. */
            return KITH_DONE;
        }
        if (!bus_tap_is_delivery(tap, &f, &d))
            continue;
        *more &= record_id(r, &f, &d);
        n++;
    }
    tap->pending -= wanted;
    return KITH_DONE;
}

static int read_stream(struct bus_link *b, const char *stream, json_t *ids, int64_t from_ms)
{
    struct reading r = {ids, from_ms + SCAN_MS};
    struct bus_tap tap;
    uint64_t token = UINT64_C(1) << 41; /* Above the tokens of ordinary requests. */
    bool more = true;
    int status = bus_tap_open(b, &tap, stream, ">", (struct bus_start_position){.at_ms = from_ms});

    while (status == KITH_DONE && tap.pending && more)
        status = read_batch(b, &tap, &r, ++token, &more);
    return status;
}

bool rule_is_duplicate(struct rule_out *out, const struct rule_output *output)
{
    const struct bus_outgoing *msg = &output->message;
    struct bus_refusal refusal;

    if (!output->checkpoint_ms)
        return false;
    if (!out->seen)
        out->seen = json_object();
    json_t *found =
        bus_api_try(out->b, "STREAM.NAMES",
                    json_pack("{s:s%}", "subject", msg->subject.data, msg->subject.len), &refusal);
    const char *stream = json_string_value(json_array_get(json_object_get(found, "streams"), 0));
    const char *scan_key =
        arena_printf(&out->mem, "%s %lld", stream ? stream : "", (long long)output->checkpoint_ms);

    if (stream && !json_object_get(out->seen, scan_key)) {
        json_object_set_new(out->seen, scan_key, json_true());
        out->failed |= read_stream(out->b, stream, out->seen, output->checkpoint_ms) != KITH_DONE;
    }
    json_decref(found);
    return json_object_get(out->seen, msg->id) != NULL;
}

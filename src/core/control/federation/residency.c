#include "core/control/federation/residency.h"

#include "core/control/common/context.h"
#include "core/control/common/reply.h"
#include "core/pki/keys.h"

void residency_read(const struct turn *t, struct residency_row *ret, struct arena *mem)
{
    const struct row *row = state_get(t->state, TABLE_ID_CLUSTER, bytes_str(RESIDENCY_KEY));
    struct wire_error err;

    if (!row || residency_row_decode(ret, arena_bytes(mem, row->value), mem, &err))
        *ret = (struct residency_row){0};
}

struct bytes residency_verify_location(const struct signed_part *place, const struct ulid *cluster,
                                       const struct key32 *issuer, struct arena *mem)
{
    struct location_body body;
    struct wire_error err;

    if (!place || !keys_verify(place->signature, RESIDENCY_CONTEXT, place->body, issuer) ||
        location_body_decode(&body, place->body, mem, &err) || !ulid_equal(&body.cluster, cluster))
        return (struct bytes){0};
    return body.location;
}

void handle_get_residency(struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct residency_row row;
    struct buf out = {0};

    residency_read(t, &row, &mem);
    struct residency response = {.rules = row.rules, .rules_n = row.rules_n};

    if (t->ring)
        response.location =
            residency_verify_location(row.location, &t->post->cluster, &t->ring->issuer, &mem);
    residency_encode(&out, &response);
    reply_send(t, in, WIRE_RESIDENCY, &out);
    buf_deinit(&out);
    arena_deinit(&mem);
}

void residency_put(struct context *c, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct put_residency request;
    struct residency_row row;
    struct wire_error err;
    struct buf value = {0}, out = {0};

    residency_read(t, &row, &mem);
    if (put_residency_decode(&request, in->payload, &mem, &err)) {
        reply_malformed(t, in, &err);
    } else if (request.location &&
               (!t->ring || !residency_verify_location(request.location, &t->post->cluster,
                                                       &t->ring->issuer, &mem)
                                 .len)) {
        turn_fail(
            t, in, FAIL_CODE_REJECTED,
            "this location was not signed with this cluster's keys (cluster.keys in the operator's directory)");
    } else {
        if (request.location) {
            row.location = request.location;
        } else {
            row.rules = request.rules;
            row.rules_n = request.rules_n;
        }
        residency_row_encode(&value, &row);
        struct done response = {
            .text = bytes_str(
                request.location
                    ? "other clusters receive this cluster's location"
                    : "exports that the residency rules forbid are now withdrawn from other clusters")};

        done_encode(&out, &response);
        if (context_put(c, t, TABLE_ID_CLUSTER, bytes_str(RESIDENCY_KEY), buf_bytes(&value),
                        /* major= */ 0))
            turn_fail(t, in, FAIL_CODE_NOT_READY, "this host cannot store the change now");
        else
            turn_reply(t, in, WIRE_DONE, buf_bytes(&out), state_unstored_token(t->state));
    }
    buf_deinit(&value);
    buf_deinit(&out);
    arena_deinit(&mem);
}

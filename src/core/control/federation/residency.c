#include "core/control/federation/residency.h"

#include "core/control/catalog/patterns.h"
#include "core/control/catalog/service_status.h"
#include "core/control/common/context.h"
#include "core/control/common/reply.h"
#include "core/control/endpoints/endpoint_set.h"
#include "core/control/stacks/stack_rows.h"
#include "core/pki/keys.h"
#include "core/wire/text.h"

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

/* ---- selectors that match nothing ---- */

static bool selects_service(const struct endpoint_set *ep, const struct catalog *c,
                            const struct bytes *pattern)
{
    const struct sorted_list *registered = &ep->registrations.by_service;
    const struct registration *r;
    const struct service *s;

    SERVICES_FOREACH(s, c)
    {
        if (service_exists(c, s) && patterns_match(pattern, 1, s->row.name))
            return true;
    }
    for (struct sorted_list_pos pos = {0}; (r = sorted_list_at(registered, pos)) != NULL;
         pos = sorted_list_next(registered, pos)) {
        if (patterns_match(pattern, 1, registration_service(r)))
            return true;
    }
    return false;
}

/* The volumes of a stack outlive its services. */
static bool selects_stack(const struct catalog *c, const struct state *state,
                          const struct bytes *pattern, struct arena *mem)
{
    const struct service *s;

    SERVICES_FOREACH(s, c)
    {
        const struct service_spec *spec = service_exists(c, s) ? target_spec(c, s) : NULL;

        if (spec && spec->stack.name.len && patterns_match(pattern, 1, spec->stack.name))
            return true;
    }
    for (uint32_t i = 0; i < c->volumes.count; i++) {
        struct bytes owner = stack_volume_owner(c, state, c->volumes.items[i].name, mem);

        if (owner.len && patterns_match(pattern, 1, owner))
            return true;
    }
    return false;
}

static bool selects_volume(const struct catalog *c, const struct bytes *pattern)
{
    for (uint32_t i = 0; i < c->volumes.count; i++) {
        if (patterns_match(pattern, 1, c->volumes.items[i].name))
            return true;
    }
    return false;
}

static void add_unmatched(struct buf *out, const struct residency_rule *rule, const char *kind,
                          struct bytes pattern)
{
    buf_printf(out, "%srule " BYTES_FMT ": no %s matches " BYTES_FMT, out->len ? "; " : "",
               BYTES_ARG(rule->name), kind, BYTES_ARG(pattern));
}

/* Not an error: a rule should be in place before its data. */
static struct bytes describe_unmatched(const struct endpoint_set *ep, const struct catalog *c,
                                       const struct state *state, const struct residency_row *row,
                                       struct arena *mem)
{
    struct buf out = {0};

    for (uint32_t i = 0; i < row->rules_n && out.len < DONE_WARNING_MAX; i++) {
        const struct residency_rule *rule = &row->rules[i];

        for (uint32_t k = 0; k < rule->services_n; k++) {
            if (!selects_service(ep, c, &rule->services[k]))
                add_unmatched(&out, rule, "service", rule->services[k]);
        }
        for (uint32_t k = 0; k < rule->stacks_n; k++) {
            if (!selects_stack(c, state, &rule->stacks[k], mem))
                add_unmatched(&out, rule, "stack", rule->stacks[k]);
        }
        for (uint32_t k = 0; k < rule->volumes_n; k++) {
            if (!selects_volume(c, &rule->volumes[k]))
                add_unmatched(&out, rule, "volume", rule->volumes[k]);
        }
    }
    if (out.len)
        buf_str(&out, ". Rules take full names, such as STACK-SERVICE and STACK_VOLUME");
    struct bytes text = wire_text_clip(arena_bytes(mem, buf_bytes(&out)), DONE_WARNING_MAX);

    buf_deinit(&out);
    return text;
}

/* ---- requests ---- */

static bool selects_stacks_or_volumes(const struct put_residency *request)
{
    for (uint32_t i = 0; i < request->rules_n; i++) {
        if (request->rules[i].stacks_n || request->rules[i].volumes_n)
            return true;
    }
    return false;
}

void handle_get_residency(const struct endpoint_set *ep, const struct context *c, struct turn *t,
                          const struct incoming *in)
{
    struct arena mem = {0};
    struct residency_row row;
    struct buf out = {0};

    residency_read(t, &row, &mem);
    struct residency response = {.rules = row.rules,
                                 .rules_n = row.rules_n,
                                 .warning =
                                     describe_unmatched(ep, &c->catalog, t->state, &row, &mem)};

    if (t->ring)
        response.location =
            residency_verify_location(row.location, &t->post->cluster, &t->ring->issuer, &mem);
    residency_encode(&out, &response);
    reply_send(t, in, WIRE_RESIDENCY, &out);
    buf_deinit(&out);
    arena_deinit(&mem);
}

void residency_put(const struct endpoint_set *ep, struct context *c, struct turn *t,
                   const struct incoming *in)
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
    } else if (selects_stacks_or_volumes(&request) &&
               members_feature_level(c->catalog.members) < FEATURE_SELECTORS) {
        turn_fail(
            t, in, FAIL_CODE_REJECTED,
            "a host runs an earlier version, which would ignore `stacks` and `volumes`: upgrade all hosts, or use `services`");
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

        if (!request.location)
            response.warning = describe_unmatched(ep, &c->catalog, t->state, &row, &mem);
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

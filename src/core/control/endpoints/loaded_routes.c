#include "core/control/endpoints/loaded_routes.h"

#include "core/control/catalog/service_status.h"
#include "core/control/stacks/serving.h"
#include "core/state/hash.h"
#include "core/wire/gen/stack.h"
#include "core/wire/text.h"

/* All hosts must compute the same hash, and older ones know only the target. */
static bool reports_target(const struct catalog *c, const struct service *s)
{
    return !s->transition || members_feature_level(c->members) < FEATURE_SERVING;
}

static bool has_routes(const struct catalog *c, const struct service *s)
{
    return service_exists(c, s) &&
           (reports_target(c, s) ? target_spec(c, s) : serving_spec(c, s))->mesh.routes_n &&
           catalog_find(c, s->row.name) == s;
}

/* The value of the row of a host that is up to date; empty if there should be no row. */
static struct bytes encode_current(const struct catalog *c, struct arena *mem)
{
    const struct service *s;
    struct buf value = {0};
    uint64_t hash = 0;

    SERVICES_FOREACH(s, c)
    {
        if (has_routes(c, s))
            hash +=
                hash64_pair(ulid_bytes(&s->id),
                            ulid_bytes(reports_target(c, s) ? &s->row.spec : serving_version(s)));
    }
    if (!hash)
        return (struct bytes){0};
    const char *text = arena_printf(mem, "%016llx", (unsigned long long)hash);

    ingress_note_encode(&value, &(struct ingress_note){.text = bytes_str(text)});
    struct bytes ret = arena_bytes(mem, buf_bytes(&value));

    buf_deinit(&value);
    return ret;
}

static struct bytes row_key(const struct ulid *node, struct arena *mem)
{
    return bytes_str(arena_printf(mem, "ingress/loaded/%s", ulid_text(node).s));
}

static bool is_reported(const struct state *state, struct bytes key, struct bytes value)
{
    const struct row *row = state_get(state, TABLE_ID_CLUSTER, key);

    return row ? bytes_equal(row->value, value) : !value.len;
}

/* A service with a problem is excluded from the proxy, so none of its routes are served. */
static bool is_loaded(const struct mesh_status *proxy, const struct service *s)
{
    for (uint32_t i = 0; i < proxy->services_n; i++) {
        const struct mesh_info *m = &proxy->services[i];

        if (bytes_equal(m->service, s->row.name))
            return m->problem.len || ulid_equal(&m->loaded_version, serving_version(s));
    }
    return false;
}

static bool may_serve_earlier_routes(const struct catalog *c, const struct mesh_status *proxy)
{
    const struct service *s;

    if (!proxy || (proxy->problem.len && !proxy->still_serving))
        return false;
    SERVICES_FOREACH(s, c)
    {
        if (has_routes(c, s) && serving_spec(c, s)->mesh.routes_n && !is_loaded(proxy, s))
            return true;
    }
    return false;
}

void loaded_routes_report(struct context *c, struct turn *t, const struct mesh_status *proxy)
{
    struct arena mem = {0};
    struct bytes key = row_key(&c->self, &mem), value = encode_current(&c->catalog, &mem);

    if (!is_reported(t->state, key, value) && !may_serve_earlier_routes(&c->catalog, proxy)) {
        if (value.len)
            (void)context_put(c, t, TABLE_ID_CLUSTER, key, value, /* major= */ 0);
        else
            (void)context_delete(c, t, TABLE_ID_CLUSTER, key, /* major= */ 0);
    }
    arena_deinit(&mem);
}

struct bytes loaded_routes_find_stale_host(const struct catalog *c, const struct state *state,
                                           enum member_state liveness, struct arena *mem)
{
    struct bytes value = encode_current(c, mem);

    for (const struct member *m = members_first(c->members); m; m = members_next(c->members, m)) {
        if (m->state == liveness && m->row && !m->forgotten &&
            !is_reported(state, row_key(&m->id, mem), value))
            return wire_text_clip(m->row->name, STACK_INFO_STALE_INGRESS_MAX);
    }
    return (struct bytes){0};
}

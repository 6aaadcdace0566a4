#include "core/control/federation/standby/takeover_check.h"

#include "core/control/common/context.h"
#include "core/control/placement/ranking.h"
#include "core/control/secrets/keyring.h"

/* The catalog shows a standby copy as stopped; its row has the state in the active cluster. */
static bool should_run(const struct turn *t, const struct realm *realm, const struct service *s,
                       struct arena *mem)
{
    const struct row *row = state_get(t->state, TABLE_ID_SERVICE, ulid_bytes(&s->id));
    struct service_row stored;
    struct wire_error err;

    return row && service_row_decode(&stored, row->value, mem, &err) == 0 &&
           stored.desired == DESIRED_RUNNING && realm_has_service(&realm->row, stored.name) &&
           (!s->has_count || s->count.count > 0 || s->is_job || service_is_per_host(s));
}

static bool has_eligible_host(const struct context *c, const struct service *s,
                              struct ranking *usage)
{
    ranking_select_service(usage, &c->catalog, s);
    for (size_t i = 0; i < usage->count; i++) {
        const struct ranked_host *h = &usage->hosts[i];

        if (!h->fails_constraints && !drains_has(&c->drains, &h->node) &&
            ranking_host_fits(h, service_spec(&c->catalog, s)))
            return true;
    }
    return false;
}

static const char *find_obstacle(struct context *c, struct turn *t, const struct service *s,
                                 struct ranking *usage, struct arena *mem)
{
    const struct service_spec *spec = service_spec(&c->catalog, s);
    struct secret_row secret;

    for (uint32_t i = 0; i < spec->secrets_n; i++) {
        if (!keyring_read_secret(&secret, t->state, spec->secrets[i].name))
            return arena_printf(mem,
                                BYTES_FMT " needs the secret " BYTES_FMT
                                          ", which this cluster lacks: run `kith secret set` here",
                                BYTES_ARG(s->row.name), BYTES_ARG(spec->secrets[i].name));
    }
    for (uint32_t i = 0; i < spec->needs_n; i++) {
        if (!catalog_find(&c->catalog, spec->needs[i]))
            return arena_printf(mem,
                                BYTES_FMT
                                " needs the service " BYTES_FMT
                                ", which this cluster lacks: apply it here, or add it to the realm",
                                BYTES_ARG(s->row.name), BYTES_ARG(spec->needs[i]));
    }
    if (service_is_per_host(s) || has_eligible_host(c, s, usage))
        return NULL;
    return arena_printf(mem,
                        "no host of this cluster has the tags and the free resources for " BYTES_FMT
                        ": add a host, or change the service",
                        BYTES_ARG(s->row.name));
}

const char *takeover_find_obstacle(struct context *c, struct turn *t, const struct realm *realm,
                                   struct arena *mem)
{
    struct ranking usage = {.mem = mem};
    const char *obstacle = NULL;
    struct service *s;

    SERVICES_FOREACH(s, &c->catalog)
    {
        if (!obstacle && service_has_spec(s) && should_run(t, realm, s, mem))
            obstacle = find_obstacle(c, t, s, &usage, mem);
    }
    return obstacle;
}

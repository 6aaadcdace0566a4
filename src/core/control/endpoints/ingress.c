#include "core/control/endpoints/ingress.h"

#include "core/control/catalog/dns_rows.h"
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/tags.h"
#include "core/control/endpoints/endpoint_set.h"
#include "core/control/endpoints/loaded_routes.h"
#include "core/control/endpoints/route_passwords.h"
#include "core/state/hash.h"
#include "core/wire/ingress_names.h"
#include "core/wire/ingress_problem.h"
#include "lib/base/default_ports.h"
#include "lib/base/ipaddr.h"

/* ---- settings ---- */

struct ingress_settings ingress_stored_settings(const struct state *state, struct arena *mem)
{
    const struct row *row = state_get(state, TABLE_ID_CLUSTER, bytes_str(INGRESS_KEY));
    struct ingress_settings s;
    struct wire_error err;

    if (!row || ingress_settings_decode(&s, arena_bytes(mem, row->value), mem, &err))
        return (struct ingress_settings){0};
    return s;
}

static bool is_manual(const struct state *state)
{
    return state_get(state, TABLE_ID_CLUSTER, bytes_str(INGRESS_MANUAL_KEY)) != NULL;
}

struct ingress_settings ingress_effective_settings(const struct state *state, struct arena *mem)
{
    struct ingress_settings s = ingress_stored_settings(state, mem);

    if (!s.hosts_n) {
        struct bytes *hosts = arena_alloc(mem, sizeof(*hosts));

        *hosts = bytes_str(is_manual(state) ? INGRESS_NONE : INGRESS_ALL);
        s.hosts = hosts;
        s.hosts_n = 1;
    }
    s.http_port = s.http_port ? s.http_port : PORT_INGRESS;
    s.https_port = s.https_port ? s.https_port : PORT_INGRESS_TLS;
    return s;
}

static bool matches_selector(struct bytes selector, const struct member *host)
{
    struct pair tag = ingress_selector_tag(selector);

    return bytes_equal_str(selector, INGRESS_ALL) ||
           (!bytes_equal_str(selector, INGRESS_NONE) &&
            bytes_equal(tags_value(host, tag.key), tag.value));
}

bool ingress_selects_host(const struct ingress_settings *s, const struct member *host)
{
    for (uint32_t i = 0; host && host->row && i < s->hosts_n; i++) {
        if (matches_selector(s->hosts[i], host))
            return true;
    }
    return false;
}

/* ---- status rows ---- */

static struct bytes problem_key(const struct ulid *node, struct arena *mem)
{
    return bytes_str(arena_printf(mem, INGRESS_PROBLEM_PREFIX "%s", ulid_text(node).s));
}

struct bytes ingress_read_problem(const struct state *state, const struct member *host,
                                  struct arena *mem)
{
    const struct row *row = state_get(state, TABLE_ID_CLUSTER, problem_key(&host->id, mem));
    struct ingress_note note;
    struct wire_error err;

    if (!row || host->state != MEMBER_STATE_ALIVE ||
        ingress_note_decode(&note, arena_bytes(mem, row->value), mem, &err))
        return (struct bytes){0};
    return note.text;
}

/* A failed write is retried on the next tick. */
static void put_status_row(struct context *c, struct turn *t, struct bytes key, struct bytes text)
{
    struct buf value = {0};

    /* Older versions expect only one key in this table. */
    if (members_feature_level(c->catalog.members) < FEATURE_BRIDGES)
        return;
    ingress_note_encode(&value, &(struct ingress_note){.text = text});
    (void)context_put(c, t, TABLE_ID_CLUSTER, key, buf_bytes(&value), /* major= */ 0);
    buf_deinit(&value);
}

static void report_problem(struct context *c, struct turn *t, struct bytes problem,
                           struct arena *mem)
{
    struct bytes key = problem_key(&c->self, mem);

    if (problem.len)
        put_status_row(c, t, key, problem);
    else if (state_get(t->state, TABLE_ID_CLUSTER, key))
        (void)context_delete(c, t, TABLE_ID_CLUSTER, key, /* major= */ 0);
}

static void report_serving(struct context *c, struct turn *t, bool serves, struct arena *mem)
{
    const struct member *self = members_get(c->catalog.members, &c->self);
    struct bytes key = dns_rows_serving_key(&c->self, mem);

    if (serves && self && self->row &&
        state_get(t->state, TABLE_ID_CLUSTER, bytes_str(DNS_SETTINGS_KEY)))
        put_status_row(c, t, key, bytes_str(ulid_text(&self->row->boot).s));
    else if (state_get(t->state, TABLE_ID_CLUSTER, key))
        (void)context_delete(c, t, TABLE_ID_CLUSTER, key, /* major= */ 0);
}

/* ---- this host ---- */

static bool has_ingress_names(const struct context *c)
{
    const struct service *s;

    SERVICES_FOREACH(s, &c->catalog)
    {
        if (service_exists(&c->catalog, s) &&
            (ingress_routes_count(&serving_spec(&c->catalog, s)->mesh) ||
             ingress_routes_count(&startable_spec(&c->catalog, s)->mesh)))
            return true;
    }
    return false;
}

bool ingress_wants_configured_ports(const struct context *c, const struct state *state)
{
    return has_ingress_names(c) && !is_manual(state);
}

void ingress_start(struct ingress *in, const struct context *c, bool has_flag)
{
    in->has_flag = has_flag;
    in->needs_manual_row = has_flag || (in->upgraded && has_ingress_names(c));
}

/* Whether more members are dead than alive. Exactly half is not enough: of two hosts, the survivor has to stay in
 * service. */
static bool is_partitioned(const struct members *members)
{
    size_t dead = 0;

    for (const struct member *m = members_first(members); m; m = members_next(members, m))
        dead += m->state == MEMBER_STATE_DEAD && m->row && !m->forgotten && !m->restarting;
    return dead > members_alive_count(members);
}

static bool is_healthy(const struct endpoint_set *ep, const struct context *c)
{
    return !c->leaving && !c->halting && !drains_has(&c->drains, &c->self) &&
           !ulid_equal(&c->rebooting.node, &c->self) &&
           !maintenance_find_reason(ep, &c->self, &(struct ulid){0}) &&
           !is_partitioned(c->catalog.members);
}

static void send_effect(struct ingress *in, struct turn *t, const struct effect_ingress *e)
{
    struct buf text = {0};

    effect_ingress_encode(&text, e);
    uint64_t hash = hash64(buf_bytes(&text));

    buf_deinit(&text);
    if (hash == in->sent_hash && t->now_us < in->sent_us + INGRESS_HEARTBEAT)
        return;
    in->sent_hash = hash;
    in->sent_us = t->now_us;
    effects_add(t->out, &(struct effect){.kind = EFFECT_INGRESS, .ingress = *e});
}

void ingress_tick(struct ingress *in, struct endpoint_set *ep, struct context *c, struct turn *t,
                  const struct mesh_status *proxy, bool cut_off, bool firewalled)
{
    const struct members *members = c->catalog.members;
    bool has_mesh = mesh_addresses_next(c->mesh_addrs, (struct bytes){0}).len > 0;
    bool has_routes = has_mesh && has_ingress_names(c),
         was_listening = ep->discovery.ingress_listening;
    struct arena mem = {0};

    if (in->needs_manual_row && !is_manual(t->state) &&
        (has_routes || voters_start_stage(&c->catalog) == FIRST_START_OVER))
        put_status_row(c, t, bytes_str(INGRESS_MANUAL_KEY), (struct bytes){0});
    if (!has_routes && !was_listening)
        return;
    struct ingress_settings s = ingress_effective_settings(t->state, &mem);
    /* A host of an earlier release may have --ingress but cannot write the row, so the default does not apply yet.
     * Ports that are already open stay open when such a host returns. */
    bool setting_applies = was_listening || members_feature_level(members) >= FEATURE_INGRESS ||
                           ingress_stored_settings(t->state, &mem).hosts_n;
    struct bytes bind = bytes_str(c->host.bind);
    struct effect_ingress e = {
        .listens = has_routes &&
                   (in->has_flag ||
                    (setting_applies && ingress_selects_host(&s, members_get(members, &c->self)))),
        /* Binding a specific loopback address lets several daemons share one machine. */
        .address = ipaddr_scope(bind) == IPADDR_LOOPBACK ? bind : (struct bytes){0},
        .http_port = s.http_port,
        .https_port = s.https_port,
        .trusted_proxies = s.trusted_proxies,
        .trusted_proxies_n = s.trusted_proxies_n,
        .proxy_protocol = s.proxy_protocol,
        .proxy_protocol_n = s.proxy_protocol_n,
        .healthy = !cut_off && is_healthy(ep, c),
    };

    route_passwords_poll(&in->passwords_hash, c, t->state);
    ep->discovery.ingress_listening = e.listens;
    if (e.listens || was_listening)
        send_effect(in, t, &e);
    report_problem(c, t, e.listens ? proxy->ingress_problem : (struct bytes){0}, &mem);
    loaded_routes_report(c, t, e.listens ? proxy : NULL);
    report_serving(
        c, t,
        e.listens && e.healthy && !firewalled && proxy->services_n &&
            !bytes_starts(proxy->ingress_problem, bytes_str(INGRESS_PROBLEM_CLOSED_PORT)) &&
            (!proxy->problem.len || proxy->still_serving),
        &mem);
    arena_deinit(&mem);
}

#include "core/control/requests/mesh_report.h"

#include "core/control/catalog/service_status.h"
#include "core/control/endpoints/mesh_canaries.h"
#include "core/control/requests/text_reply.h"
#include "core/state/hash.h"
#include "core/state/journal.h"
#include "core/wire/ingress_names.h"
#include "lib/base/mem.h"

#define OUTAGE_SAMPLES  3u
#define OUTAGE_IDLE_MAX (2 * KITH_MIN)

static void free_baselines(struct mesh_baselines *c)
{
    for (uint32_t i = 0; i < c->n; i++)
        mem_free((void *)(uintptr_t)c->items[i].service.data);
}

void mesh_report_deinit(struct mesh_report *m)
{
    free_baselines(&m->history);
    free_baselines(&m->recent);
    arena_deinit(&m->mem);
}

static const struct mesh_info *find_service_info(const struct mesh_status *in, struct bytes service)
{
    for (uint32_t i = 0; i < in->services_n; i++) {
        if (bytes_equal(in->services[i].service, service))
            return &in->services[i];
    }
    return NULL;
}

/* Journals each service whose fallback became active or inactive. */
static void journal_fallbacks(const struct mesh_status *old, const struct mesh_status *now,
                              const struct turn *t)
{
    for (uint32_t i = 0; i < now->services_n; i++) {
        const struct mesh_info *m = &now->services[i];
        const struct mesh_info *previous =
            m->fallback_active ? find_service_info(old, m->service) : m;

        if (m->fallback_active && (!previous || !previous->fallback_active))
            journal_add(t->journal, t->wall_us / KITH_MS, "falls-back", m->service,
                        "no endpoint is healthy: its fallback answers on this host");
    }
    for (uint32_t i = 0; i < old->services_n; i++) {
        const struct mesh_info *m = &old->services[i];
        const struct mesh_info *current =
            m->fallback_active ? find_service_info(now, m->service) : m;

        if (m->fallback_active && (!current || !current->fallback_active))
            journal_add(t->journal, t->wall_us / KITH_MS, "answers-again", m->service,
                        "its fallback no longer answers on this host");
    }
}

static uint32_t count_limited(const struct mesh_info *info)
{
    uint32_t n = 0;

    for (uint32_t i = 0; info && i < info->endpoints_n; i++)
        n += info->endpoints[i].limit != 0;
    return n;
}

static void journal_load_shedding(const struct mesh_status *old, const struct mesh_status *now,
                                  const struct turn *t)
{
    for (uint32_t i = 0; i < now->services_n; i++) {
        const struct mesh_info *m = &now->services[i];

        if (count_limited(m) && !count_limited(find_service_info(old, m->service)))
            journal_add(
                t->journal, t->wall_us / KITH_MS, "sheds-load", m->service,
                "it is overloaded: this host limits its concurrent requests, and refuses the rest");
    }
}

void mesh_report_update(struct mesh_report *m, struct bytes status, const struct turn *t)
{
    struct mesh_status old = m->status;
    struct arena old_mem = m->mem;
    struct wire_error err;

    if (t->now_us - m->received_us > MESH_REPORT_MIN_INTERVAL)
        /* Report the first request after a pause immediately. */
        m->recent.sampled_us = t->now_us - MESH_REPORT_MIN_INTERVAL;
    m->received_us = t->now_us;
    m->mem = (struct arena){0};
    if (mesh_status_decode(&m->status, arena_bytes(&m->mem, status), &m->mem, &err))
        m->status = (struct mesh_status){0};
    m->has_status = true;
    journal_fallbacks(&old, &m->status, t);
    journal_load_shedding(&old, &m->status, t);
    arena_deinit(&old_mem);
}

enum mesh_trust_status mesh_report_state(const struct mesh_report *m)
{
    if (!m->has_status)
        return MESH_TRUST_UNKNOWN;
    if (m->status.problem.len)
        return MESH_TRUST_FAILS;
    if (m->status.starting)
        return MESH_TRUST_UNKNOWN;
    /* `inbound_problem` is the reason why this host cannot accept encrypted traffic from other hosts. */
    return m->status.inbound_problem.len ? MESH_TRUST_NO_INBOUND : MESH_TRUST_WORKS;
}

const struct mesh_info *mesh_report_describe(const struct mesh_report *m, const struct context *c,
                                             const struct service_spec *spec, struct arena *mem)
{
    const struct mesh_info *reported = spec ? find_service_info(&m->status, spec->name) : NULL;
    struct mesh_info *info;
    struct buf address = {0};

    if (!spec || spec->mesh.kind == MESH_KIND_NONE)
        return NULL;
    info = arena_alloc(mem, sizeof(*info));
    if (reported)
        *info = *reported;
    else
        info->problem = bytes_str(
            "nothing on this host uses it: no running instance here uses ${mesh.NAME}, or lists it in needs or wants");
    if (m->status.problem.len && !m->status.still_serving)
        info->problem = m->status.problem;
    mesh_address_print(&address, mesh_ensure_number(c->mesh_addrs, spec->name));
    info->service = spec->name;
    info->address = arena_bytes(mem, buf_bytes(&address));
    buf_deinit(&address);
    return info;
}

static void explain_canary(struct text_reply *l, const struct context *c, const struct state *state,
                           const struct service_spec *spec)
{
    const struct service *s = catalog_find(&c->catalog, spec->name);
    struct canary_row row;

    if (!s || !mesh_canaries_get_verdict(state, s, spec, &row, &l->mem)) {
        for (uint32_t k = 0; k < spec->mesh.traffic_n; k++)
            text_reply_add(
                l, "the canary " BYTES_FMT " gets %g %% of the requests while it is healthy",
                BYTES_ARG(spec->mesh.traffic[k].tag), spec->mesh.traffic[k].ppm / 1e4);
        return;
    }
    struct bytes tag = spec->mesh.traffic[0].tag;

    if (row.withdrawn)
        text_reply_add(l,
                       "its canary no longer gets requests: " BYTES_FMT " (seen by " BYTES_FMT ")",
                       BYTES_ARG(row.why), BYTES_ARG(node_name(&c->catalog, &row.node)));
    else if (row.ppm == MESH_CANARIES_ALL_PPM)
        text_reply_add(l,
                       "the canary " BYTES_FMT
                       " has succeeded and gets all requests: apply it as " BYTES_FMT,
                       BYTES_ARG(tag), BYTES_ARG(spec->name));
    else if (row.ppm)
        text_reply_add(l, "the canary " BYTES_FMT " is healthy and now gets %u %% of the requests",
                       BYTES_ARG(tag), (unsigned)(row.ppm / 10000));
}

void mesh_report_explain(struct text_reply *l, const struct mesh_report *m, const struct context *c,
                         const struct state *state, const struct service_spec *spec)
{
    const struct mesh_info *info = mesh_report_describe(m, c, spec, &l->mem);

    if (!info)
        return;
    if (info->problem.len)
        text_reply_add(l, "it is unreachable at " BYTES_FMT " on this host: " BYTES_FMT,
                       BYTES_ARG(info->address), BYTES_ARG(info->problem));
    else if (m->status.problem.len)
        text_reply_add(l, "the mesh of this host keeps its previous configuration: " BYTES_FMT,
                       BYTES_ARG(m->status.problem));
    if (m->status.inbound_problem.len)
        text_reply_add(l, "traffic from other hosts to this host is %s: " BYTES_FMT,
                       spec->mesh.require_tls ? "blocked by require_tls" : "not encrypted",
                       BYTES_ARG(m->status.inbound_problem));
    if (m->status.cert_problem.len && ingress_names_count(&spec->mesh))
        text_reply_add(l, "%s: " BYTES_FMT,
                       m->status.previous_certs_active
                           ? "the HTTPS ingress on this host keeps its previous certificates"
                           : "the HTTPS ingress on this host accepts no connections",
                       BYTES_ARG(m->status.cert_problem));
    if (count_limited(info))
        text_reply_add(
            l,
            "it is overloaded: this host limits the concurrent requests to %u of its endpoints, and answers the rest with 503 (shed_load)",
            (unsigned)count_limited(info));
    if (info->panic)
        text_reply_add(l, "so many of its endpoints fail that the mesh of this host ejects none");
    if (info->fallback_active)
        text_reply_add(
            l, "its fallback answers on this host, since no endpoint is healthy: %s" BYTES_FMT,
            spec->mesh.fallback.len                 ? "service "
            : spec->mesh.fallback_response.stale_ms ? "a stale response, or its static text"
                                                    : "its static text",
            BYTES_ARG(spec->mesh.fallback));
    explain_canary(l, c, state, spec);
    for (uint32_t i = 0; i < info->endpoints_n && !info->panic; i++) {
        const struct mesh_endpoint *e = &info->endpoints[i];

        if (e->ejected_ms)
            text_reply_add(l,
                           "the mesh of this host ejects " BYTES_FMT
                           ":%u for another %u s, after errors (ejection %u)",
                           BYTES_ARG(e->addr), e->port, (unsigned)(e->ejected_ms / 1000) + 1,
                           (unsigned)e->ejections);
        else if (!e->weight)
            text_reply_add(l,
                           "the mesh of this host ejects " BYTES_FMT
                           ":%u for now: its responses take %u ms, much longer than the others",
                           BYTES_ARG(e->addr), e->port, (unsigned)(e->latency_us / 1000));
    }
}

/* ---- metrics ---- */

/* Finds or adds the service's baseline. Returns NULL if the table is full. */
static struct mesh_baseline *get_baseline(struct mesh_baselines *c, struct bytes service)
{
    uint32_t i = 0;

    while (i < c->n && !bytes_equal(c->items[i].service, service))
        i++;
    if (i == MESH_REPORT_SERVICES)
        return NULL;
    if (i == c->n)
        c->items[c->n++] = (struct mesh_baseline){
            .service = bytes_of(mem_copy(service.data, service.len), service.len)};
    return &c->items[i];
}

static uint64_t hash_endpoints(const struct mesh_info *s)
{
    uint64_t hash = 0;

    for (uint32_t i = 0; i < s->endpoints_n; i++)
        hash += hash64(ulid_bytes(&s->endpoints[i].instance));
    return hash;
}

/* A quiet site that is down has samples without requests. They must not end its outage, but a single error must not
 * begin one either. Errors say nothing about endpoints that have appeared since, as after a failover. */
static uint64_t measure_errors(const struct mesh_info *s, struct mesh_baseline *c,
                               uint64_t interval_us)
{
    uint64_t requests = s->requests - c->requests, errors = s->errors - c->errors;
    uint64_t previous_endpoints = c->endpoints;

    c->endpoints = hash_endpoints(s);
    c->idle_us = requests ? 0 : c->idle_us + (kith_time)interval_us;
    if (requests) {
        c->failed_samples = errors * 10 > requests * 9 ? c->failed_samples + 1 : 0;
        c->tried_endpoints = previous_endpoints;
        return errors * 100000 / requests;
    }
    if (c->idle_us > OUTAGE_IDLE_MAX || (s->endpoints_n && c->endpoints != c->tried_endpoints))
        c->failed_samples = 0;
    return c->failed_samples >= OUTAGE_SAMPLES ? METRIC_UNKNOWN : 0;
}

static uint32_t collect_service(const struct mesh_info *s, struct mesh_baseline *c,
                                uint64_t interval_us, struct metric_value *ret, struct arena *mem)
{
    if (s->requests < c->requests) /* a new mesh thread counts from 0 */
        c->requests = c->errors = 0;
    uint64_t requests = s->requests - c->requests;
    const struct {
        const char *name;
        uint64_t value;
        enum metric_unit unit;
    } all[MESH_REPORT_SERIES] = {
        {"requests", requests * 1000 * 1000000 / interval_us, METRIC_UNIT_PER_SECOND},
        {"errors", measure_errors(s, c, interval_us), METRIC_UNIT_PERCENT},
        {"latency_p50", s->p50_us ? s->p50_us : METRIC_UNKNOWN, METRIC_UNIT_MS},
        {"latency_p95", s->p95_us ? s->p95_us : METRIC_UNKNOWN, METRIC_UNIT_MS},
        {"latency_p99", s->p99_us ? s->p99_us : METRIC_UNKNOWN, METRIC_UNIT_MS},
    };

    for (unsigned k = 0; k < MESH_REPORT_SERIES; k++)
        ret[k] = (struct metric_value){
            .series = bytes_str(
                arena_printf(mem, "service/" BYTES_FMT "/%s", BYTES_ARG(s->service), all[k].name)),
            .value = all[k].value,
            .unit = all[k].unit};
    c->requests = s->requests;
    c->errors = s->errors;
    return MESH_REPORT_SERIES;
}

/* Returns a copy of `s` that uses the last known latencies if the current window has none. */
static struct mesh_info fill_in_latency(const struct mesh_info *s, struct mesh_baseline *c)
{
    struct mesh_info ret = *s;

    if (s->p50_us) {
        c->p50_us = s->p50_us;
        c->p95_us = s->p95_us;
    }
    ret.p50_us = c->p50_us;
    ret.p95_us = c->p95_us;
    return ret;
}

static uint32_t collect_metrics(const struct mesh_report *m, struct mesh_baselines *since,
                                kith_time now_us, struct metric_value *ret, struct arena *mem)
{
    uint64_t interval_us = now_us > since->sampled_us ? (uint64_t)(now_us - since->sampled_us) : 1;
    uint32_t n = 0;

    for (uint32_t i = 0; i < m->status.services_n; i++) {
        const struct mesh_info *s = &m->status.services[i];
        struct mesh_baseline *c = s->requests ? get_baseline(since, s->service) : NULL;

        if (!c)
            continue;
        const struct mesh_info with_latency = fill_in_latency(s, c);

        n += collect_service(since == &m->recent ? &with_latency : s, c, interval_us, ret + n, mem);
    }
    since->sampled_us = now_us;
    return n;
}

uint32_t mesh_report_sample(struct mesh_report *m, kith_time now_us, struct metric_value *ret,
                            struct arena *mem)
{
    return collect_metrics(m, &m->history, now_us, ret, mem);
}

uint32_t mesh_report_sample_recent(struct mesh_report *m, kith_time now_us,
                                   struct metric_value *ret, struct arena *mem)
{
    return now_us - m->recent.sampled_us < MESH_REPORT_MIN_INTERVAL
               ? 0
               : collect_metrics(m, &m->recent, now_us, ret, mem);
}

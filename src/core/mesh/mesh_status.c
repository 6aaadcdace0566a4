#include "core/mesh/mesh_status.h"

#include "core/balance/endpoint_stats.h"
#include "core/mesh/canaries.h"
#include "core/mesh/canary_analysis.h"
#include "core/mesh/haproxy_auth.h"
#include "core/mesh/haproxy_tls.h"
#include "core/mesh/mesh_traffic.h"
#include "core/wire/text.h"
#include "lib/base/default_ports.h"

void mesh_status_end_window(struct mesh *m)
{
    struct mesh_service *s;

    TREE_FOREACH (s, mesh_services, &m->services) {
        struct mesh_service_stats *stats = &s->stats;

        mesh_traffic_end_window(stats);
        stats->p50_us = (uint32_t)histogram_quantile(&stats->latencies, 500);
        stats->p95_us = (uint32_t)histogram_quantile(&stats->latencies, 950);
        stats->p99_us = (uint32_t)histogram_quantile(&stats->latencies, 990);
        stats->latencies = (struct histogram){0};
        canaries_decay(s);
        rollouts_decay(&stats->rollout);
    }
}

/* `ejected_ms` is the remaining time of an ejection. */
static void fill_endpoint(struct mesh_endpoint *ret, const struct mesh_server *server,
                          uint32_t now_ms)
{
    bool ejected = breaker_is_open(server->ejection, now_ms);

    *ret = (struct mesh_endpoint){
        .instance = server->id,
        .addr = server->addr,
        .port = server->port,
        .weight = server->weight,
        .latency_us = server->latency ? ewma_current_us(server->latency, now_ms) + 1 : 0,
        .ejected_ms = ejected ? (uint32_t)server->ejection - now_ms : 0,
        .ejections = (uint32_t)(server->ejection >> BREAKER_EJECTIONS_SHIFT & BREAKER_FIELD_MASK),
        .limit = server->limit,
    };
}

static void fill_service_info(struct mesh_info *ret, const struct mesh_service *s, uint32_t now_ms,
                              struct arena *mem)
{
    const struct mesh_service_stats *stats = &s->stats;
    struct mesh_endpoint *list = arena_array(mem, s->servers_n, sizeof(*list));

    *ret = (struct mesh_info){
        .service = s->name,
        .address = s->address,
        .endpoints = list,
        .requests = stats->requests,
        .errors = stats->errors,
        .p50_us = stats->p50_us,
        .p95_us = stats->p95_us,
        .p99_us = stats->p99_us,
        .panic = stats->panic,
        .listening = s->loaded,
        .withdrawn = bytes_str(stats->why),
        .withdrawn_canaries = stats->withdrawn,
        .canary_healthy = canaries_is_healthy(s),
    };
    if (s->loaded)
        ret->loaded_version = stats->rollout.version;
    if (s->per_instance) {
        struct concurrency_load load = concurrency_load(s->concurrency, s->per_instance, now_ms);

        ret->load = load.load;
        ret->load_ceiling = load.ceiling;
    }
    if (stats->rollout.failed) {
        ret->bad_version = stats->rollout.version;
        ret->bad_requests = stats->rollout.current.requests;
        ret->bad_errors = stats->rollout.current.errors;
    }
    for (uint32_t i = 0; i < s->servers_n && ret->endpoints_n < MESH_INFO_ENDPOINTS_MAX_ITEMS;
         i++) {
        if (s->servers[i].wanted && s->servers[i].canary <= s->spec.traffic_n)
            fill_endpoint(&list[ret->endpoints_n++], &s->servers[i], now_ms);
    }
    ret->fallback_active =
        !ret->endpoints_n && (s->spec.fallback.len || s->spec.fallback_response.status);
}

static struct mesh_info excluded_service_info(const struct mesh_service *s, struct arena *mem)
{
    const char *text = arena_printf(
        mem, "it is excluded from the mesh, because HAProxy refuses its configuration: " BYTES_FMT,
        BYTES_ARG(s->refusal));

    return (struct mesh_info){.service = s->name,
                              .address = s->address,
                              .problem =
                                  wire_text_sanitize(mem, bytes_str(text), MESH_INFO_PROBLEM_MAX)};
}

static void list_traffic(struct mesh_status *status, const struct mesh *m, struct arena *mem)
{
    struct mesh_traffic *list = arena_array(mem, 2 * (size_t)status->services_n, sizeof(*list));
    struct mesh_service *s;

    status->traffic = list;
    TREE_FOREACH (s, mesh_services, (struct mesh_services *)(uintptr_t)&m->services) {
        if (status->traffic_n + 2 <= 2 * status->services_n)
            status->traffic_n += mesh_traffic_list(list + status->traffic_n, s);
    }
}

static size_t count_services(const struct mesh_services *services)
{
    struct mesh_service *s;
    size_t n = 0;

    TREE_FOREACH (s, mesh_services, (struct mesh_services *)(uintptr_t)services)
        n++;
    return n;
}

void mesh_status_write(struct buf *out, const struct mesh *m, const struct mesh_problems *problems,
                       uint32_t now_ms)
{
    struct arena mem = {0};
    struct mesh_info *list = arena_array(
        &mem, count_services(&m->excluded) + count_services(&m->services), sizeof(*list));
    struct mesh_status status = {
        .services = list,
        .still_serving = problems->problem && problems->still_running,
        .cert_problem =
            wire_text_sanitize(&mem, problems->certificates, MESH_STATUS_CERT_PROBLEM_MAX),
        .previous_certs_active = problems->certificates.len && problems->https,
        .ingress_problem = wire_text_sanitize(
            &mem, problems->ingress.len ? problems->ingress : haproxy_auth_find_problem(m, &mem),
            MESH_STATUS_INGRESS_PROBLEM_MAX),
        .starting = problems->starting,
        .stale_reload = problems->stale_reload,
    };
    struct mesh_service *s;

    if (problems->problem)
        status.problem =
            wire_text_sanitize(&mem, bytes_str(problems->problem), MESH_STATUS_PROBLEM_MAX);
    if (m->tls.port_in_use)
        status.inbound_problem =
            bytes_str(arena_printf(&mem,
                                   "another program uses port %u of " BYTES_FMT
                                   ", which is needed for incoming mesh traffic",
                                   PORT_MESH_TLS, BYTES_ARG(buf_bytes(&m->tls.bind))));
    TREE_FOREACH (s, mesh_services, (struct mesh_services *)(uintptr_t)&m->excluded) {
        if (status.services_n < MESH_STATUS_SERVICES_MAX_ITEMS)
            list[status.services_n++] = excluded_service_info(s, &mem);
    }
    TREE_FOREACH (s, mesh_services, (struct mesh_services *)(uintptr_t)&m->services) {
        if (status.services_n < MESH_STATUS_SERVICES_MAX_ITEMS)
            fill_service_info(&list[status.services_n++], s, now_ms, &mem);
    }
    list_traffic(&status, m, &mem);
    mesh_status_encode(out, &status);
    arena_deinit(&mem);
}

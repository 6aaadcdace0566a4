#include "core/mesh/steering.h"

#include "core/balance/budget.h"
#include "core/balance/endpoint_stats.h"
#include "core/mesh/canaries.h"
#include "core/mesh/canary_analysis.h"
#include "core/mesh/mesh_traffic.h"
#include "lib/base/isqrt.h"

#define EJECT_DIVISOR    3  /* at most 1/N of the endpoints are ejected, or one of two */
#define SLOW_FACTOR      3u /* above N times the typical latency, the weight is 0 */
#define MILLI            1000u
#define DEADBAND_DIVISOR 8u /* weight changes of up to 1/N are ignored */

#define LOST_LINES_MAX      256u
#define DUPLICATE_WINDOW_MS 200u
#define LIMIT_SAMPLES       16u /* responses per evaluation of a limit */
#define LIMIT_MIN_IN_FLIGHT 8u  /* no overload with fewer requests in flight */
#define LATENCY_SAMPLES     64u /* responses in the moving average of the latency */
#define PPM                 1000000u
#define ERROR_SAMPLES       32u     /* responses in the moving average of the error rate */
#define OUTLIER_MARGIN_PPM  250000u /* eject at twice the mean error rate plus this */

/* ---- recording results ---- */

static void record_outcome(struct mesh_server *server, bool good, uint32_t now_ms)
{
    server->ejection = breaker_add_result(server->ejection, now_ms, good);
    server->error_ppm -= server->error_ppm / ERROR_SAMPLES;
    server->error_ppm += good ? 0 : PPM / ERROR_SAMPLES;
}

static void record_response(struct mesh_server *server, const struct request *r, uint32_t now_ms)
{
    uint32_t estimate_us = ewma_current_us(server->latency, now_ms);

    if (r->outcome == REQUEST_ABORTED)
        return;
    record_outcome(server, r->outcome == REQUEST_GOOD, now_ms);
    if (!r->timed)
        return;
    server->busy_us += r->latency_us;
    server->responses++;
    if (!server->fastest_us || r->latency_us < server->fastest_us)
        server->fastest_us = r->latency_us;
    if (r->outcome == REQUEST_GOOD || r->latency_us > estimate_us)
        server->latency = ewma_add_sample(server->latency, now_ms, r->latency_us);
}

/* Returns how many requests a log line represents, since lines are lost in bursts. It tolerates lines from an old
 * worker, which has other sequence numbers, and reordering between threads. */
static uint32_t lines_since(uint32_t *last, uint32_t seq)
{
    uint32_t ahead = seq - *last, behind = *last - seq;
    bool known = *last && seq;

    if (known && behind < LOST_LINES_MAX)
        return 0; /* already counted as lost */
    *last = seq ? seq : *last;
    return known && ahead < LOST_LINES_MAX ? ahead : 1;
}

/* After a failed connect, a service's frontend logs the request but may close the connection without a response. The
 * ingress then logs the same request, and either line can arrive first. True for the second of such a pair. */
static bool is_repeated(struct mesh_service_stats *stats, const struct request *r, uint32_t now_ms)
{
    bool unconnected = r->origin == REQUEST_INGRESS && !r->direct && r->outcome == REQUEST_FAILED &&
                       r->state.len > 1 && r->state.data[1] == 'C';

    if (!r->unanswered && !unconnected)
        return false;
    if (now_ms - stats->unpaired_ms > DUPLICATE_WINDOW_MS)
        stats->unpaired = 0;
    bool repeated = r->unanswered ? stats->unpaired > 0 : stats->unpaired < 0;

    stats->unpaired += r->unanswered ? -1 : 1;
    stats->unpaired_ms = now_ms;
    return repeated;
}

void steering_record(struct mesh *m, const struct request *r, uint32_t now_ms)
{
    struct mesh_service *s = mesh_find(m, r->service), *served_by = mesh_find(m, r->served_by);
    struct mesh_server *server = served_by ? mesh_server(served_by, &r->server) : NULL;

    if (!s || is_repeated(&s->stats, r, now_ms))
        return;
    canaries_record(s, r);
    if (served_by && served_by != s) {
        served_by->stats.active = true;
        served_by->stats.last_used_ms = now_ms;
    }
    struct mesh_service_stats *stats = &s->stats;
    uint32_t lines = lines_since(r->direct ? &stats->direct_log_seq : &stats->log_seq, r->log_seq);

    mesh_traffic_record(stats, r, lines);
    stats->requests += lines;
    stats->errors += r->outcome == REQUEST_FAILED || r->outcome == REQUEST_REFUSED;
    stats->retried = stats->retried || r->retries > 0;
    stats->budget = budget_add_request(stats->budget, now_ms);
    for (uint32_t i = 0; i < r->retries; i++) {
        if (budget_take(&stats->budget, now_ms))
            continue;
        stats->no_retries = true;
        stats->exhausted_ms = now_ms;
    }
    stats->last_used_ms = now_ms;
    stats->active = true;
    if (r->outcome == REQUEST_REFUSED) {
        stats->saturated = true;
        stats->saturated_ms = now_ms;
    }
    if (r->timed)
        histogram_add(&stats->latencies, r->latency_us);
    if (r->timed && r->outcome == REQUEST_GOOD)
        stats->typical_us = stats->typical_us
                                ? stats->typical_us - stats->typical_us / LATENCY_SAMPLES +
                                      r->latency_us / LATENCY_SAMPLES
                                : r->latency_us;
    if (!server)
        return;
    record_response(server, r, now_ms);
    if (served_by == s)
        rollouts_record(&stats->rollout, &server->version, r);
}

void steering_record_failures(struct mesh_service *s, const struct ulid *id, uint64_t times,
                              uint32_t now_ms)
{
    struct mesh_server *server = mesh_server(s, id);

    for (uint64_t i = 0; server && i < times && i < BREAKER_ERRORS; i++)
        record_outcome(server, /* good= */ false, now_ms);
}

/* ---- ejection ---- */

struct group_totals { /* totals for the endpoints of a service, or of one of its canaries */
    uint32_t wanted, ejected, slow;
    uint64_t error_ppm_sum;
};

static bool is_slow(const struct mesh_service *s, const struct mesh_server *server, uint32_t now_ms)
{
    return s->spec.balance == BALANCING_ADAPTIVE && s->stats.typical_us &&
           ewma_current_us(server->latency, now_ms) / SLOW_FACTOR > s->stats.typical_us;
}

static struct group_totals sum_group(const struct mesh_service *s, uint32_t canary, uint32_t now_ms)
{
    struct group_totals totals = {0};

    for (uint32_t i = 0; i < s->servers_n; i++) {
        const struct mesh_server *server = &s->servers[i];

        if (!server->wanted || server->canary != canary)
            continue;
        bool ejected = breaker_is_open(server->ejection, now_ms);

        totals.wanted++;
        totals.ejected += ejected;
        totals.slow += !ejected && is_slow(s, server, now_ms);
        totals.error_ppm_sum += server->error_ppm;
    }
    return totals;
}

static uint32_t max_ejected(const struct group_totals *totals)
{
    return totals->wanted / EJECT_DIVISOR ? totals->wanted / EJECT_DIVISOR : totals->wanted > 1;
}

static bool is_panic(const struct group_totals *totals)
{
    return totals->ejected > max_ejected(totals);
}

/* ---- weights ---- */

static uint32_t clamp_to(uint64_t value, uint32_t min, uint32_t max)
{
    return value < min ? min : value > max ? max : (uint32_t)value;
}

/* The weight is inversely proportional to the latency estimate. An unused endpoint's estimate decays, so the weight
 * is capped at twice the typical one. Otherwise it would get all requests until its first response. */
static uint32_t latency_weight(const struct mesh_service *s, const struct mesh_server *server,
                               const struct group_totals *totals, uint32_t now_ms)
{
    uint64_t typical_us = s->stats.typical_us,
             estimate_us = ewma_current_us(server->latency, now_ms);

    if (!typical_us || !server->latency)
        return MESH_WEIGHT_MAX / 2;
    if (is_slow(s, server, now_ms) && totals->slow + totals->ejected <= max_ejected(totals))
        return 0;
    return clamp_to(MESH_WEIGHT_MAX / 2 * typical_us / (estimate_us + 1), 1, MESH_WEIGHT_MAX);
}

static uint32_t weight_of(const struct mesh_service *s, const struct mesh_server *server,
                          const struct group_totals *totals, uint32_t now_ms)
{
    uint32_t base = clamp_to(server->base_weight, 0, MESH_WEIGHT_MAX);
    uint64_t weight = 0;

    switch (s->spec.balance) {
    case BALANCING_ADAPTIVE:
    case BALANCING_RESPONSE_TIME:
        weight = latency_weight(s, server, totals, now_ms);
        if (!weight || !base)
            return 0;
        /* Errors never reduce the weight to 0: an endpoint needs requests to recover. */
        weight =
            weight * (PPM - server->error_ppm) / PPM * (base < MESH_WEIGHT ? base : MESH_WEIGHT);
        return clamp_to(weight / MESH_WEIGHT, 1, MESH_WEIGHT_MAX);
    case BALANCING_WEIGHTED:
    case BALANCING_HASH:
        return base;
    case BALANCING_ROUND_ROBIN:
    case BALANCING_LEAST_CONNECTIONS:
        break;
    }
    return MESH_WEIGHT;
}

/* Each change costs a runtime command, so small ones are skipped. */
static bool is_significant_change(uint32_t a, uint32_t b)
{
    uint32_t diff = a > b ? a - b : b - a;

    return a != b && (!a || !b || diff * DEADBAND_DIVISOR > a);
}

/* ---- limits ---- */

/* Uses the fastest of several responses: queueing delays all requests, whereas inherently slow requests do not
 * affect the minimum. */
static void update_limit(const struct mesh_service *s, struct mesh_server *server)
{
    if (server->responses < LIMIT_SAMPLES)
        return;
    uint32_t fastest_us = server->fastest_us ? server->fastest_us : 1;

    server->responses = server->fastest_us = 0;
    if (!server->baseline_us || fastest_us < server->baseline_us)
        server->baseline_us = fastest_us;
    else
        /* Drift upwards, in case it has become permanently slower. */
        server->baseline_us += server->baseline_us / MILLI;
    uint64_t gradient = (uint64_t)server->baseline_us * 5 / 4 * MILLI / fastest_us;

    if (!server->limit) {
        /* Estimate the capacity: the requests in flight, divided by the slowdown. */
        if (server->in_flight_milli > LIMIT_MIN_IN_FLIGHT * MILLI &&
            fastest_us / 2 > server->baseline_us)
            server->limit = clamp_to(server->in_flight_milli * gradient / MILLI / MILLI,
                                     STEERING_LIMIT_MIN, STEERING_LIMIT_INITIAL);
        return;
    }
    /* Lift an underused limit, unless the service is saturated: the whole queue would then go to this endpoint. */
    if (gradient >= MILLI && !s->stats.saturated &&
        server->in_flight_milli < server->limit * MILLI / 2) {
        server->limit = 0;
        return;
    }
    gradient = clamp_to(gradient, MILLI / 2, MILLI);
    server->limit =
        clamp_to(server->limit * gradient / MILLI + ((uint32_t)isqrt(server->limit) + 1) / 2,
                 STEERING_LIMIT_MIN, STEERING_LIMIT_MAX);
}

/* HAProxy counts WebSockets and streams against a limit, while only completed requests are measured here. If they
 * use up the limit, no request completes that could raise it. */
static void expire_limit(struct mesh_server *server, uint32_t now_ms)
{
    if (!server->limit || server->in_flight_milli >= server->limit * MILLI / 2)
        server->limit_used_ms = now_ms;
    else if (now_ms - server->limit_used_ms >= STEERING_UNUSED_MS)
        server->limit = 0;
}

/* ---- the periodic update ---- */

static void eject_if_outlier(struct mesh_server *server, const struct group_totals *totals,
                             uint32_t now_ms)
{
    if (totals->wanted < 2 || breaker_is_open(server->ejection, now_ms) ||
        server->error_ppm < OUTLIER_MARGIN_PPM + 2 * totals->error_ppm_sum / totals->wanted)
        return;
    for (int i = 0; i < BREAKER_ERRORS; i++)
        server->ejection = breaker_add_result(server->ejection, now_ms, /* good= */ false);
    server->error_ppm = 0;
}

static void update_group(struct mesh_service *s, uint32_t canary, uint32_t now_ms)
{
    struct group_totals totals = sum_group(s, canary, now_ms);
    bool panic = is_panic(&totals);

    s->stats.panic = s->stats.panic || panic;
    for (uint32_t i = 0; i < s->servers_n; i++) {
        struct mesh_server *server = &s->servers[i];

        if (!server->wanted || server->canary != canary)
            continue;
        eject_if_outlier(server, &totals, now_ms);
        bool ejected = !panic && breaker_is_open(server->ejection, now_ms);
        uint32_t weight = ejected ? 0 : weight_of(s, server, &totals, now_ms);

        if (is_significant_change(weight, server->weight))
            server->weight = weight;
        expire_limit(server, now_ms);
        if (s->spec.sheds_load)
            update_limit(s, server);
        else
            server->limit = 0;
    }
}

static void update_service(struct mesh_service *s, uint32_t now_ms, uint32_t elapsed_ms)
{
    for (uint32_t i = 0; i < s->servers_n; i++) {
        struct mesh_server *server = &s->servers[i];
        uint64_t in_flight_milli = server->busy_us / (elapsed_ms ? elapsed_ms : 1);

        /* A moving average over about 8 intervals, since few requests complete in each. */
        server->in_flight_milli = (uint32_t)((7 * (uint64_t)server->in_flight_milli +
                                              clamp_to(in_flight_milli, 0, 1u << 30)) /
                                             8);
    }
    s->stats.panic = false;
    for (uint32_t canary = 0; canary < mesh_backend_count(s); canary++)
        update_group(s, canary, now_ms);
    for (uint32_t i = 0; i < s->servers_n; i++)
        s->servers[i].busy_us = 0;
    canaries_evaluate(s);
    rollouts_evaluate(&s->stats.rollout);
    s->stats.active = now_ms - s->stats.last_used_ms < STEERING_IDLE_MS;
}

bool steering_update(struct mesh *m, uint32_t now_ms, uint32_t elapsed_ms)
{
    struct mesh_service *s;
    bool active = false;

    TREE_FOREACH (s, mesh_services, &m->services) {
        if (!s->stats.active)
            continue;
        struct mesh_service_stats *stats = &s->stats;

        if (stats->no_retries && now_ms - stats->exhausted_ms >= STEERING_NO_RETRIES_MS)
            stats->no_retries = false;
        if (stats->saturated && now_ms - stats->saturated_ms >= STEERING_SATURATED_MS)
            stats->saturated = false;
        update_service(s, now_ms, elapsed_ms);
        active = active || s->stats.active;
    }
    return active;
}

#include "core/mesh/steering.h"

#include "core/balance/budget.h"
#include "core/balance/endpoint_stats.h"
#include "core/mesh/canaries.h"
#include "core/mesh/canary_analysis.h"
#include "core/mesh/mesh_traffic.h"

#define PART_OUT 3  /* at most 1/N of the endpoints are ejected */
#define SLOW     3u /* above N times the typical latency, the weight is 0 */
#define MILLI    1000u
#define STEADY   8u /* weight changes of up to 1/N are ignored */

#define LOST_MAX      256u
#define REPEAT_MS     200u
#define LIMIT_ANSWERS 16u /* responses per evaluation of a limit */
#define LIMIT_IN_HAND 8u  /* no overload with fewer requests in flight */
#define USUAL         64u /* responses in the moving average of the latency */
#define PPM           1000000u
#define SHARE_OF      32u     /* responses in the moving average of the error rate */
#define BAD_PPM       250000u /* eject at twice the mean error rate plus this */

/* ---- recording results ---- */

static void note_end(struct mesh_server *server, bool good, uint32_t now_ms)
{
    server->standing = standing_after(server->standing, now_ms, good);
    server->bad_ppm -= server->bad_ppm / SHARE_OF;
    server->bad_ppm += good ? 0 : PPM / SHARE_OF;
}

static void note_server(struct mesh_server *server, const struct request *r, uint32_t now_ms)
{
    uint32_t pace_us = pace_now_us(server->pace, now_ms);

    if (r->end == REQUEST_GIVEN_UP)
        return;
    note_end(server, r->end == REQUEST_GOOD, now_ms);
    if (!r->timed)
        return;
    server->busy_us += r->took_us;
    server->answers++;
    if (!server->least_us || r->took_us < server->least_us)
        server->least_us = r->took_us;
    if (r->end == REQUEST_GOOD || r->took_us > pace_us)
        server->pace = pace_after(server->pace, now_ms, r->took_us);
}

/* Returns how many requests a log line represents, since lines are lost in bursts. It tolerates lines from an old
 * worker, which has other sequence numbers, and reordering between threads. */
static uint32_t lines_since(struct mesh_numbers *n, uint32_t number)
{
    uint32_t ahead = number - n->number, behind = n->number - number;
    bool known = n->number && number;

    if (known && behind < LOST_MAX)
        return 0; /* already counted as lost */
    n->number = number ? number : n->number;
    return known && ahead < LOST_MAX ? ahead : 1;
}

/* After a failed connect, a service's frontend logs the request but may close the connection without a response. The
 * ingress then logs the same request, and either line can arrive first. True for the second of such a pair. */
static bool is_repeated(struct mesh_numbers *n, const struct request *r, uint32_t now_ms)
{
    bool unconnected = r->origin == REQUEST_OUTSIDE && r->end == REQUEST_FAILED &&
                       r->state.len > 1 && r->state.data[1] == 'C';

    if (!r->unanswered && !unconnected)
        return false;
    if (now_ms - n->unpaired_ms > REPEAT_MS)
        n->unpaired = 0;
    bool repeated = r->unanswered ? n->unpaired > 0 : n->unpaired < 0;

    n->unpaired += r->unanswered ? -1 : 1;
    n->unpaired_ms = now_ms;
    return repeated;
}

void steering_note(struct mesh *m, const struct request *r, uint32_t now_ms)
{
    struct mesh_service *s = mesh_find(m, r->service), *by = mesh_find(m, r->by);
    struct mesh_server *server = by ? mesh_server(by, &r->server) : NULL;

    if (!s || is_repeated(&s->numbers, r, now_ms))
        return;
    canaries_note(s, r);
    if (by && by != s) {
        by->numbers.active = true;
        by->numbers.used_ms = now_ms;
    }
    struct mesh_numbers *n = &s->numbers;
    uint32_t lines = lines_since(n, r->number);

    mesh_traffic_note(n, r, lines);
    n->requests += lines;
    n->errors += r->end == REQUEST_FAILED || r->end == REQUEST_REFUSED;
    n->retried = n->retried || r->retries > 0;
    n->budget = budget_after_request(n->budget, now_ms);
    for (uint32_t i = 0; i < r->retries; i++) {
        if (budget_take(&n->budget, now_ms))
            continue;
        n->bare = true;
        n->spent_ms = now_ms;
    }
    n->used_ms = now_ms;
    n->active = true;
    if (r->end == REQUEST_REFUSED) {
        n->full = true;
        n->full_ms = now_ms;
    }
    if (r->timed)
        histogram_add(&n->took, r->took_us);
    if (r->timed && r->end == REQUEST_GOOD)
        n->typical_us =
            n->typical_us ? n->typical_us - n->typical_us / USUAL + r->took_us / USUAL : r->took_us;
    if (!server)
        return;
    note_server(server, r, now_ms);
    if (by == s)
        rollouts_note(&n->rollout, &server->version, r);
}

void steering_failed(struct mesh_service *s, const struct ulid *id, uint64_t times, uint32_t now_ms)
{
    struct mesh_server *server = mesh_server(s, id);

    for (uint64_t i = 0; server && i < times && i < STANDING_ERRORS; i++)
        note_end(server, /* good= */ false, now_ms);
}

/* ---- ejection ---- */

struct all { /* totals for the endpoints of a service, or of one of its canaries */
    uint32_t wanted, out, slow;
    uint64_t bad_ppm;
};

static bool is_slow(const struct mesh_service *s, const struct mesh_server *server, uint32_t now_ms)
{
    return s->spec.balance == BALANCING_ADAPTIVE && s->numbers.typical_us &&
           pace_now_us(server->pace, now_ms) / SLOW > s->numbers.typical_us;
}

static struct all look(const struct mesh_service *s, uint32_t trial, uint32_t now_ms)
{
    struct all all = {0};

    for (uint32_t i = 0; i < s->servers_n; i++) {
        const struct mesh_server *server = &s->servers[i];

        if (!server->wanted || server->trial != trial)
            continue;
        bool out = standing_is_out(server->standing, now_ms);

        all.wanted++;
        all.out += out;
        all.slow += !out && is_slow(s, server, now_ms);
        all.bad_ppm += server->bad_ppm;
    }
    return all;
}

static uint32_t most_out(const struct all *all)
{
    return all->wanted / PART_OUT ? all->wanted / PART_OUT : all->wanted > 1;
}

static bool is_panic(const struct all *all)
{
    return all->out > most_out(all);
}

/* ---- weights ---- */

static uint32_t within(uint64_t value, uint32_t least, uint32_t most)
{
    return value < least ? least : value > most ? most : (uint32_t)value;
}

/* The weight is inversely proportional to the latency estimate. An unused endpoint's estimate decays, so the weight
 * is capped at twice the typical one. Otherwise it would get all requests until its first response. */
static uint32_t by_pace(const struct mesh_service *s, const struct mesh_server *server,
                        const struct all *all, uint32_t now_ms)
{
    uint64_t typical_us = s->numbers.typical_us, pace_us = pace_now_us(server->pace, now_ms);

    if (!typical_us || !server->pace)
        return MESH_WEIGHT_MAX / 2;
    if (is_slow(s, server, now_ms) && all->slow + all->out <= most_out(all))
        return 0;
    return within(MESH_WEIGHT_MAX / 2 * typical_us / (pace_us + 1), 1, MESH_WEIGHT_MAX);
}

static uint32_t weight_of(const struct mesh_service *s, const struct mesh_server *server,
                          const struct all *all, uint32_t now_ms)
{
    uint32_t share = within(server->share, 0, MESH_WEIGHT_MAX);
    uint64_t by = 0;

    switch (s->spec.balance) {
    case BALANCING_ADAPTIVE:
    case BALANCING_RESPONSE_TIME:
        by = by_pace(s, server, all, now_ms);
        if (!by || !share)
            return 0;
        /* Errors never reduce the weight to 0: an endpoint needs requests to recover. */
        by = by * (PPM - server->bad_ppm) / PPM * (share < MESH_WEIGHT ? share : MESH_WEIGHT);
        return within(by / MESH_WEIGHT, 1, MESH_WEIGHT_MAX);
    case BALANCING_WEIGHTED:
    case BALANCING_HASH:
        return share;
    case BALANCING_ROUND_ROBIN:
    case BALANCING_LEAST_CONNECTIONS:
        break;
    }
    return MESH_WEIGHT;
}

/* Each change costs a runtime command, so small ones are skipped. */
static bool differs(uint32_t a, uint32_t b)
{
    uint32_t apart = a > b ? a - b : b - a;

    return a != b && (!a || !b || apart * STEADY > a);
}

/* ---- limits ---- */

static uint32_t root(uint32_t value)
{
    uint32_t r = 0;

    while ((r + 1) * (r + 1) <= value)
        r++;
    return r;
}

/* Uses the fastest of several responses: queueing delays all requests, whereas inherently slow requests do not
 * affect the minimum. */
static void limit(const struct mesh_service *s, struct mesh_server *server)
{
    if (server->answers < LIMIT_ANSWERS)
        return;
    uint32_t least_us = server->least_us ? server->least_us : 1;

    server->answers = server->least_us = 0;
    if (!server->best_us || least_us < server->best_us)
        server->best_us = least_us;
    else
        /* Drift upwards, in case it has become permanently slower. */
        server->best_us += server->best_us / MILLI;
    uint64_t gradient = (uint64_t)server->best_us * 5 / 4 * MILLI / least_us;

    if (!server->limit) {
        /* Estimate the capacity: the requests in flight, divided by the slowdown. */
        if (server->in_hand_milli > LIMIT_IN_HAND * MILLI && least_us / 2 > server->best_us)
            server->limit = within(server->in_hand_milli * gradient / MILLI / MILLI,
                                   STEERING_LIMIT_MIN, STEERING_LIMIT);
        return;
    }
    /* Lift an underused limit, unless the service is saturated: the whole queue would then go to this endpoint. */
    if (gradient >= MILLI && !s->numbers.full &&
        server->in_hand_milli < server->limit * MILLI / 2) {
        server->limit = 0;
        return;
    }
    gradient = within(gradient, MILLI / 2, MILLI);
    server->limit = within(server->limit * gradient / MILLI + (root(server->limit) + 1) / 2,
                           STEERING_LIMIT_MIN, STEERING_LIMIT_MAX);
}

/* HAProxy counts WebSockets and streams against a limit, while only completed requests are measured here. If they
 * use up the limit, no request completes that could raise it. */
static void expire_limit(struct mesh_server *server, uint32_t now_ms)
{
    if (!server->limit || server->in_hand_milli >= server->limit * MILLI / 2)
        server->needed_ms = now_ms;
    else if (now_ms - server->needed_ms >= STEERING_UNUSED_MS)
        server->limit = 0;
}

/* ---- the periodic update ---- */

static void judge(struct mesh_server *server, const struct all *all, uint32_t now_ms)
{
    if (all->wanted < 2 || standing_is_out(server->standing, now_ms) ||
        server->bad_ppm < BAD_PPM + 2 * all->bad_ppm / all->wanted)
        return;
    for (int i = 0; i < STANDING_ERRORS; i++)
        server->standing = standing_after(server->standing, now_ms, /* good= */ false);
    server->bad_ppm = 0;
}

static void settle_group(struct mesh_service *s, uint32_t trial, uint32_t now_ms)
{
    struct all all = look(s, trial, now_ms);
    bool panic = is_panic(&all);

    s->numbers.panic = s->numbers.panic || panic;
    for (uint32_t i = 0; i < s->servers_n; i++) {
        struct mesh_server *server = &s->servers[i];

        if (!server->wanted || server->trial != trial)
            continue;
        judge(server, &all, now_ms);
        bool out = !panic && standing_is_out(server->standing, now_ms);
        uint32_t weight = out ? 0 : weight_of(s, server, &all, now_ms);

        if (differs(weight, server->weight))
            server->weight = weight;
        expire_limit(server, now_ms);
        if (s->spec.sheds_load)
            limit(s, server);
        else
            server->limit = 0;
    }
}

static void settle(struct mesh_service *s, uint32_t now_ms, uint32_t elapsed_ms)
{
    for (uint32_t i = 0; i < s->servers_n; i++) {
        struct mesh_server *server = &s->servers[i];
        uint64_t in_hand_milli = server->busy_us / (elapsed_ms ? elapsed_ms : 1);

        /* A moving average over about 8 intervals, since few requests complete in each. */
        server->in_hand_milli =
            (uint32_t)((7 * (uint64_t)server->in_hand_milli + within(in_hand_milli, 0, 1u << 30)) /
                       8);
    }
    s->numbers.panic = false;
    for (uint32_t trial = 0; trial <= s->spec.traffic_n; trial++)
        settle_group(s, trial, now_ms);
    for (uint32_t i = 0; i < s->servers_n; i++)
        s->servers[i].busy_us = 0;
    canaries_evaluate(s);
    rollouts_evaluate(&s->numbers.rollout);
    s->numbers.active = now_ms - s->numbers.used_ms < STEERING_IDLE_MS;
}

bool steering_settle(struct mesh *m, uint32_t now_ms, uint32_t elapsed_ms)
{
    struct mesh_service *s;
    bool active = false;

    TREE_FOREACH (s, mesh_services, &m->services) {
        if (!s->numbers.active)
            continue;
        struct mesh_numbers *n = &s->numbers;

        if (n->bare && now_ms - n->spent_ms >= STEERING_BARE_MS)
            n->bare = false;
        if (n->full && now_ms - n->full_ms >= STEERING_FULL_MS)
            n->full = false;
        settle(s, now_ms, elapsed_ms);
        active = active || s->numbers.active;
    }
    return active;
}

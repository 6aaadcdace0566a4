#include "core/mesh/steering.h"

#include "core/balance/endpoint_stats.h"
#include "core/mesh/canaries.h"
#include "core/mesh/canary_analysis.h"
#include "core/mesh/haproxy_config.h"
#include "core/mesh/haproxy_marks.h"
#include "core/mesh/haproxy_steps.h"
#include "lib/base/rng.h"
#include "registry.h"
#include "test.h"

#include <stdlib.h>
#include <string.h>

static struct mesh_service *begin(struct mesh *m, uint32_t endpoints, enum balancing balance)
{
    struct registry_service web = {.name = "web",
                                   .address = "127.77.0.1:5480",
                                   .spec = {.kind = MESH_KIND_HTTP, .balance = balance},
                                   .endpoints_n = endpoints};

    for (uint32_t i = 0; i < endpoints; i++)
        web.endpoints[i] = registry_endpoint((uint8_t)(i + 1), 8000);
    registry_say(m, &web, 1);
    return mesh_find(m, bytes_str("web"));
}

static void ended(struct mesh *m, const struct mesh_server *server, enum request_outcome end,
                  uint32_t took_us, uint32_t now_ms)
{
    steering_record(m,
                    &(struct request){.service = bytes_str("web"),
                                      .served_by = bytes_str("web"),
                                      .canary = server->canary,
                                      .server = server->id,
                                      .outcome = end,
                                      .latency_us = took_us,
                                      .timed = true},
                    now_ms);
}

static void failing_endpoint_is_ejected_and_restored(void **state)
{
    (void)state;
    struct mesh m = {0};
    struct mesh_service *s = begin(&m, 3, BALANCING_ROUND_ROBIN);

    for (int i = 0; i < BREAKER_ERRORS; i++)
        ended(&m, &s->servers[1], REQUEST_FAILED, 100, 1000);
    assert_true(steering_update(&m, 1050, 50));
    assert_int_equal(s->servers[0].weight, MESH_WEIGHT);
    assert_int_equal(s->servers[1].weight, 0);
    steering_update(&m, 1000 + BREAKER_EJECT_MS, 50);
    assert_int_equal(s->servers[1].weight, MESH_WEIGHT);
    assert_int_equal(s->stats.errors, BREAKER_ERRORS);
    mesh_deinit(&m);
}

static void note_line(struct mesh *m, const char *line, uint32_t now_ms)
{
    struct request r;

    assert_int_equal(request_read(&r, bytes_str(line)), 0);
    steering_record(m, &r, now_ms);
}

static void a_request_that_the_ingress_logs_again_counts_once(void **state)
{
    (void)state;
    static const char unconnected[] = "web web 01ARZ3NDEKTSV4RRFFQ69G5FAV 503 SC 2 - us 0 1 _in";
    static const char unanswered[] = "- .to.web <NOSRV> 502 SH 0 - us 0 0 _in";
    struct mesh m = {0};
    struct mesh_service *s = begin(&m, 1, BALANCING_ROUND_ROBIN);

    note_line(&m, unconnected, 1000);
    note_line(&m, unanswered, 1001);
    assert_int_equal(s->stats.ingress.errors, 1);
    note_line(&m, unanswered, 1002);
    assert_int_equal(s->stats.ingress.errors, 2);
    note_line(&m, unconnected, 2000);
    note_line(&m, unanswered, 3000);
    assert_int_equal(s->stats.ingress.errors, 4);
    note_line(&m, unconnected, 3001);
    assert_int_equal(s->stats.ingress.errors, 4);
    note_line(&m, "web web 01ARZ3NDEKTSV4RRFFQ69G5FAV 503 SC 2 - us 0 1 _in |-", 4000);
    note_line(&m, unanswered, 4001); /* another request, since a direct one has a single line */
    assert_int_equal(s->stats.ingress.errors, 6);
    mesh_deinit(&m);
}

/* As after a start, when all endpoints were unreachable for a while. */
static void weights_recover_after_all_endpoints_failed(void **state)
{
    (void)state;
    struct mesh m = {0};
    struct mesh_service *s = begin(&m, 2, BALANCING_ADAPTIVE);
    uint32_t now_ms = 1000;

    for (; now_ms < 60000; now_ms += 100) {
        for (uint32_t i = 0; i < 2; i++)
            ended(&m, &s->servers[i], REQUEST_FAILED, 3000000, now_ms);
        steering_update(&m, now_ms, 100);
        assert_true(s->servers[0].weight || s->servers[1].weight);
    }
    for (; now_ms < 180000; now_ms += 100) {
        for (uint32_t i = 0; i < 2; i++) {
            if (s->servers[i].weight)
                ended(&m, &s->servers[i], REQUEST_GOOD, 1000, now_ms);
        }
        steering_update(&m, now_ms, 100);
    }
    assert_true(s->servers[0].weight > MESH_WEIGHT_MAX / 8);
    assert_true(s->servers[1].weight > MESH_WEIGHT_MAX / 8);
    mesh_deinit(&m);
}

static void errors_masked_by_a_retry_still_count(void **state)
{
    (void)state;
    struct mesh m = {0};
    struct mesh_service *s = begin(&m, 3, BALANCING_ROUND_ROBIN);

    steering_record_failures(s, &s->servers[2].id, BREAKER_ERRORS, 1000);
    steering_update(&m, 1050, 50);
    assert_int_equal(s->servers[2].weight, 0);
    assert_int_equal(s->stats.errors, 0); /* clients did not notice */
    mesh_deinit(&m);
}

static void failing_canary_is_withdrawn(void **state)
{
    (void)state;
    struct mesh_split share = {.tag = bytes_str("v2"), .ppm = 100000};
    struct bytes tag = bytes_str("v2");
    struct registry_service web = {
        .name = "web",
        .address = "127.77.0.1:5480",
        .spec = {.kind = MESH_KIND_HTTP, .traffic = &share, .traffic_n = 1},
        .endpoints = {registry_endpoint(1, 8001), registry_endpoint(2, 8002)},
        .endpoints_n = 2};
    struct mesh m = {0};

    web.endpoints[1].own_tags = true;
    web.endpoints[1].tags = &tag;
    web.endpoints[1].tags_n = 1;
    registry_say(&m, &web, 1);
    struct mesh_service *s = mesh_find(&m, bytes_str("web"));

    struct buf out = {0};

    haproxy_write_config(&out, &m, &(struct haproxy_setup){0});
    for (uint32_t i = 0; i < 10 * CANARY_REQUESTS; i++) {
        ended(&m, &s->servers[0], REQUEST_GOOD, 100, 1000);
        steering_update(&m, 1000, 50);
        assert_true(i > CANARY_REQUESTS || !s->stats.withdrawn);
        ended(&m, &s->servers[1], i % 4 ? REQUEST_GOOD : REQUEST_FAILED, 100, 1000);
    }
    steering_update(&m, 1050, 50);
    assert_int_equal(s->stats.withdrawn, 1);
    assert_false(m.needs_reload);
    buf_reset(&out);
    haproxy_steps_write(&out, &m);
    assert_non_null(strstr(buf_cstr(&out), "add map marks.map web.1 1\n"));
    buf_deinit(&out);
    assert_non_null(strstr(s->stats.why, " % errors and 0 ms; others: 0 % and 0 ms"));
    registry_say(&m, &web, 1); /* an endpoint came or went */
    assert_int_equal(mesh_find(&m, bytes_str("web"))->stats.withdrawn, 1);
    share.ppm = 50000; /* somebody tries it again */
    registry_say(&m, &web, 1);
    assert_int_equal(mesh_find(&m, bytes_str("web"))->stats.withdrawn, 0);
    mesh_deinit(&m);
}

/* A rarely called canary on a mostly idle host. */
static void few_errors_suffice_at_low_traffic(void **state)
{
    (void)state;
    struct mesh_split share = {.tag = bytes_str("v2"), .ppm = 100000};
    struct mesh_service s = {.name = bytes_str("web"), .spec = {.traffic = &share, .traffic_n = 1}};

    for (uint32_t i = 0; i < 3 * CANARY_REQUESTS; i++)
        canaries_record(&s, &(struct request){.served_by = s.name, .outcome = REQUEST_GOOD});
    for (uint32_t i = 0; i < ARM_MIN_ERRORS; i++) {
        canaries_evaluate(&s);
        assert_int_equal(s.stats.withdrawn, 0);
        canaries_record(
            &s, &(struct request){.served_by = s.name, .canary = 1, .outcome = REQUEST_FAILED});
        canaries_decay(&s);
    }
    canaries_evaluate(&s);
    assert_int_equal(s.stats.withdrawn, 1);
}

static void lines_that_were_lost_count(void **state)
{
    (void)state;
    static const uint32_t numbers[] = {1, 2, 5, 4, 6, 1001, 7, 1002}; /* 3 is lost */
    struct mesh m = {0};
    struct mesh_service *s = begin(&m, 1, BALANCING_ADAPTIVE);

    for (size_t i = 0; i < sizeof(numbers) / sizeof(*numbers); i++)
        steering_record(&m,
                        &(struct request){.service = bytes_str("web"),
                                          .served_by = bytes_str("web"),
                                          .log_seq = numbers[i]},
                        1000);
    assert_int_equal(s->stats.requests, 9);
    mesh_deinit(&m);
}

static void direct_requests_have_their_own_sequence(void **state)
{
    (void)state;
    struct mesh m = {0};
    struct mesh_service *s = begin(&m, 1, BALANCING_ADAPTIVE);

    note_line(&m, "web web - 200 -- 0 9 us 0 50 _in", 1000);
    note_line(&m, "web web - 200 -- 0 9 us 0 1 _in |-", 1000);
    note_line(&m, "web web - 200 -- 0 9 us 0 51 _in", 1000);
    note_line(&m, "web web - 200 -- 0 9 us 0 4 _in |-", 1000);
    assert_int_equal(s->stats.requests, 6);
    assert_int_equal(s->stats.missing, 2);
    mesh_deinit(&m);
}

static void retries_have_a_budget(void **state)
{
    (void)state;
    struct mesh m = {0};
    struct mesh_service *s = begin(&m, 2, BALANCING_ADAPTIVE);
    struct request r = {.service = bytes_str("web"), .served_by = bytes_str("web"), .retries = 1};
    struct buf out = {0};
    uint32_t now_ms = 1000;

    haproxy_write_config(&out, &m, &(struct haproxy_setup){0});
    for (int i = 0; i < 100; i++) /* what was saved up */
        steering_record(&m, &r, now_ms);
    steering_update(&m, now_ms, 50);
    assert_false(m.needs_reload);
    for (int i = 0; i < 100; i++)
        steering_record(&m, &r, now_ms);
    steering_update(&m, now_ms, 50);
    assert_true(s->stats.no_retries);
    assert_false(m.needs_reload); /* HAProxy has trouble enough */
    buf_reset(&out);
    haproxy_steps_write(&out, &m);
    assert_non_null(strstr(buf_cstr(&out), "add map marks.map web 1\n"));
    buf_reset(&out);
    haproxy_marks_write_file(&out, &m);
    assert_string_equal(buf_cstr(&out), "web 1\n");
    steering_update(&m, now_ms + STEERING_NO_RETRIES_MS, 50);
    buf_reset(&out);
    haproxy_steps_write(&out, &m);
    assert_non_null(strstr(buf_cstr(&out), "del map marks.map web\n"));
    buf_deinit(&out);
    mesh_deinit(&m);
}

static void when_most_fail_all_get_requests(void **state)
{
    (void)state;
    struct mesh m = {0};
    struct mesh_service *s = begin(&m, 4, BALANCING_ADAPTIVE);

    for (int i = 0; i < 2 * BREAKER_ERRORS; i++)
        ended(&m, &s->servers[i % 2], REQUEST_FAILED, 100, 1000);
    ended(&m, &s->servers[2], REQUEST_GOOD, 100, 1000);
    steering_update(&m, 1050, 50);
    assert_true(s->stats.panic);
    for (int i = 0; i < BREAKER_ERRORS; i++)
        ended(&m, &s->servers[0], REQUEST_GOOD, 100, 1000 + BREAKER_EJECT_MS);
    steering_update(&m, 1050 + BREAKER_EJECT_MS, 50);
    assert_false(s->stats.panic);
    mesh_deinit(&m);
}

static void last_endpoint_is_never_ejected(void **state)
{
    (void)state;
    struct mesh m = {0};
    struct mesh_service *s = begin(&m, 1, BALANCING_WEIGHTED);

    for (int i = 0; i < 2 * BREAKER_ERRORS; i++)
        ended(&m, &s->servers[0], REQUEST_FAILED, 100, 1000);
    steering_update(&m, 1050, 50);
    assert_int_equal(s->servers[0].weight, LOOKUP_WEIGHT);
    mesh_deinit(&m);
}

/* ---- a service in virtual time, behind what HAProxy does with these weights ---- */

#define SERVERS  8
#define WORKERS  4 /* requests that a server works on at once */
#define REQUESTS 60000
#define BUSY     70 /* percent */

struct model {
    uint32_t work_us[SERVERS]; /* of one request */
    uint64_t free_us[SERVERS][WORKERS];
    struct pending {
        uint64_t end_us, begin_us;
        int server;
    } pending[4096];
    uint32_t pending_n, in_flight[SERVERS], next;
    uint32_t took_us[REQUESTS], refused;
};

/* HAProxy's leastconn: fwlc_get_next_server() takes in turn who has the lowest of these. */
static int choose(struct model *h, const struct mesh_service *s)
{
    uint64_t best = UINT64_MAX;
    int chosen = -1;

    for (uint32_t k = 1; k <= SERVERS; k++) {
        uint32_t i = (h->next + k) % SERVERS;
        uint32_t weight = s->servers[i].weight;
        uint32_t limit = s->servers[i].limit;
        uint64_t key = !weight || (limit && h->in_flight[i] >= limit) ? UINT64_MAX
                       : !h->in_flight[i]
                           ? 0
                           : (h->in_flight[i] + 1) * (uint64_t)MESH_WEIGHT_MAX / weight;

        if (key < best) {
            best = key;
            chosen = (int)i;
        }
    }
    h->next = chosen < 0 ? h->next : (uint32_t)chosen;
    return chosen;
}

static void end_until(struct model *h, struct mesh *m, const struct mesh_service *s,
                      uint64_t now_us)
{
    for (uint32_t i = 0; i < h->pending_n;) {
        struct pending *p = &h->pending[i];

        if (p->end_us > now_us) {
            i++;
            continue;
        }
        h->in_flight[p->server]--;
        ended(m, &s->servers[p->server], REQUEST_GOOD, (uint32_t)(p->end_us - p->begin_us),
              (uint32_t)(p->end_us / 1000));
        *p = h->pending[--h->pending_n];
    }
}

static int compare_u32(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

    return x < y ? -1 : x > y;
}

/* So many requests; returns the time that so many percent of those that were not refused do not exceed. */
static uint32_t run(struct model *h, struct mesh *m, struct mesh_service *s, struct rng *rng,
                    uint64_t *now_us, uint32_t apart_us, uint32_t percent)
{
    uint32_t served = 0;
    uint64_t settled_us = *now_us;

    for (uint32_t n = 0; n < REQUESTS; n++) {
        *now_us += rng_below(rng, 2 * apart_us);
        end_until(h, m, s, *now_us);
        if (*now_us - settled_us > STEERING_EVERY_MS * 1000) {
            steering_update(m, (uint32_t)(*now_us / 1000),
                            (uint32_t)((*now_us - settled_us) / 1000));
            settled_us = *now_us;
        }
        int server = choose(h, s), worker = 0;

        if (server < 0) /* in HAProxy's queue, and refused after 100 ms */
            continue;
        for (int k = 1; k < WORKERS; k++) {
            if (h->free_us[server][k] < h->free_us[server][worker])
                worker = k;
        }
        uint64_t *free_us = &h->free_us[server][worker];
        uint64_t work_us = h->work_us[server] / 2 + rng_below(rng, h->work_us[server]);

        *free_us = (*free_us > *now_us ? *free_us : *now_us) + work_us;
        h->took_us[served++] = (uint32_t)(*free_us - *now_us);
        h->in_flight[server]++;
        assert_true(h->pending_n < 4096);
        h->pending[h->pending_n++] = (struct pending){*free_us, *now_us, server};
    }
    h->refused = REQUESTS - served;
    qsort(h->took_us, served, sizeof(*h->took_us), compare_u32);
    return h->took_us[served / 100 * percent];
}

/* Unequal servers, and the time between requests that is so many percent of what they can do. */
static uint32_t prepare(struct model *h, uint32_t first_us, uint32_t percent)
{
    uint64_t per_s = 0;

    for (int i = 0; i < SERVERS; i++) {
        h->work_us[i] = first_us + first_us / 5 * (uint32_t)i;
        per_s += WORKERS * UINT64_C(1000000) / h->work_us[i];
    }
    return (uint32_t)(1000000 * 100 / (per_s * percent));
}

static void slow_endpoint_barely_affects_latency(void **state)
{
    (void)state;
    struct model *h = calloc(1, sizeof(*h));
    struct mesh m = {0};
    struct mesh_service *s = begin(&m, SERVERS, BALANCING_ADAPTIVE);
    uint64_t now_us = 1000000;
    struct rng rng;

    s->spec.sheds_load = true;
    rng_seed(&rng, 3);
    uint32_t apart_us = prepare(h, 40000, 70);

    run(h, &m, s, &rng, &now_us, apart_us, 99);
    uint32_t before = run(h, &m, s, &rng, &now_us, apart_us, 99), refused = h->refused;

    now_us += 30000000; /* nobody asks, and what is known fades */
    h->work_us[2] *= 10;
    uint32_t turn = run(h, &m, s, &rng, &now_us, apart_us, 99);

    refused += h->refused;
    uint32_t after = run(h, &m, s, &rng, &now_us, apart_us, 99);

    print_message("p99 %u us; one 10 times slower: %u, then %u\n", before, turn, after);
    assert_true(turn <= before * 13 / 10);
    assert_true(after <= before * 13 / 10);
    assert_int_equal(refused + h->refused, 0);
    mesh_deinit(&m);
    free(h);
}

static void excess_load_is_shed(void **state)
{
    (void)state;
    struct model *h = calloc(1, sizeof(*h));
    struct mesh m = {0};
    struct mesh_service *s = begin(&m, SERVERS, BALANCING_ADAPTIVE);
    uint64_t now_us = 1000000;
    struct rng rng;

    s->spec.sheds_load = true;
    rng_seed(&rng, 4);
    uint32_t apart_us = prepare(h, 5000, 50);

    run(h, &m, s, &rng, &now_us, apart_us, 50);
    assert_int_equal(h->refused, 0);
    apart_us = prepare(h, 5000, 160);
    run(h, &m, s, &rng, &now_us, apart_us, 50);
    uint32_t median = run(h, &m, s, &rng, &now_us, apart_us, 50);

    print_message("at 160 %%: p50 %u us, %u %% refused\n", median, h->refused * 100 / REQUESTS);
    assert_true(median < 100000);
    assert_in_range(h->refused * 100 / REQUESTS, 30, 50);
    mesh_deinit(&m);
    free(h);
}

/* Quick pages, then 16 requests of 300 ms in flight. Returns the time afterwards. */
static uint32_t rush(struct mesh *m, const struct mesh_server *server)
{
    uint32_t now_ms = 1000;

    for (int i = 0; i < 60 && !server->limit; i++, now_ms += 50) {
        for (int k = 0; k < 3; k++)
            ended(m, server, REQUEST_GOOD, i < 10 ? 1000 : 300000, now_ms);
        steering_update(m, now_ms, 50);
    }
    return now_ms;
}

static void a_limit_is_opt_in_and_expires(void **state)
{
    (void)state;
    for (int sheds = 0; sheds < 2; sheds++) {
        struct mesh m = {0};
        struct mesh_service *s = begin(&m, 1, BALANCING_ADAPTIVE);

        s->spec.sheds_load = sheds;
        uint32_t now_ms = rush(&m, s->servers);

        assert_int_equal(s->servers->limit != 0, sheds);
        for (int i = 0; i < 100; i++, now_ms += 50) { /* WebSockets hold all places */
            steering_record(&m, &(struct request){.service = s->name, .outcome = REQUEST_REFUSED},
                            now_ms);
            steering_update(&m, now_ms, 50);
        }
        assert_int_equal(s->servers->limit, 0);
        mesh_deinit(&m);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(failing_endpoint_is_ejected_and_restored),
        cmocka_unit_test(a_request_that_the_ingress_logs_again_counts_once),
        cmocka_unit_test(weights_recover_after_all_endpoints_failed),
        cmocka_unit_test(errors_masked_by_a_retry_still_count),
        cmocka_unit_test(failing_canary_is_withdrawn),
        cmocka_unit_test(few_errors_suffice_at_low_traffic),
        cmocka_unit_test(lines_that_were_lost_count),
        cmocka_unit_test(direct_requests_have_their_own_sequence),
        cmocka_unit_test(retries_have_a_budget),
        cmocka_unit_test(when_most_fail_all_get_requests),
        cmocka_unit_test(last_endpoint_is_never_ejected),
        cmocka_unit_test(slow_endpoint_barely_affects_latency),
        cmocka_unit_test(excess_load_is_shed),
        cmocka_unit_test(a_limit_is_opt_in_and_expires),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

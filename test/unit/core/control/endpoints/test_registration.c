#include "core/control/endpoints/registration.h"

#include "world.h"

#include "test.h"

#include <stdio.h>
#include <string.h>

static void ask_register(struct world *w, unsigned node, const struct register_endpoint *request)
{
    struct buf payload = {0};

    register_endpoint_encode(&payload, request);
    world_request(w, node, WIRE_REGISTER_ENDPOINT, buf_bytes(&payload));
    buf_deinit(&payload);
}

static void ask_deregister(struct world *w, unsigned node, const char *name)
{
    struct deregister_endpoint request = {.name = bytes_str(name)};
    struct buf payload = {0};

    deregister_endpoint_encode(&payload, &request);
    world_request(w, node, WIRE_DEREGISTER_ENDPOINT, buf_bytes(&payload));
    buf_deinit(&payload);
}

static const struct bound_port ports[] = {{.name = {(const uint8_t *)"sql", 3}, .port = 5432}};
static const struct bytes tags[] = {{(const uint8_t *)"main", 4}};

/* db at 10.0.0.7:5432 with the tag main; a TTL of 0: it stays. */
static struct register_endpoint db(uint32_t ttl_ms)
{
    return (struct register_endpoint){
        .service = bytes_str("db"),
        .addr = bytes_str("10.0.0.7"),
        .ports = ports,
        .ports_n = 1,
        .tags = tags,
        .tags_n = 1,
        .ttl_ms = ttl_ms,
    };
}

#define DB_NAME "db@10.0.0.7:5432"

static bool registered(struct world *w)
{
    return w->reply_kind == WIRE_REGISTERED;
}

/* How many endpoints of the service this node lists; UINT32_MAX: it knows no such service. */
static uint32_t endpoints(struct world *w, unsigned node, const char *service,
                          struct endpoints *ret, struct arena *mem)
{
    struct get_endpoints request = {.service = bytes_str(service)};
    struct buf payload = {0};
    struct wire_error err;

    get_endpoints_encode(&payload, &request);
    world_request(w, node, WIRE_GET_ENDPOINTS, buf_bytes(&payload));
    buf_deinit(&payload);
    if (w->reply_kind != WIRE_ENDPOINTS)
        return UINT32_MAX;
    assert_int_equal(endpoints_decode(ret, buf_bytes(&w->reply), mem, &err), 0);
    return ret->endpoints_n;
}

static uint32_t endpoints_n(struct world *w, unsigned node, const char *service)
{
    struct endpoints e;
    struct arena mem = {0};
    uint32_t n = endpoints(w, node, service, &e, &mem);

    arena_deinit(&mem);
    return n;
}

static void registration_is_visible_on_every_host(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    struct register_endpoint request = db(0);
    struct arena mem = {0};
    struct endpoints e;

    ask_register(w, 0, &request);
    assert_true(registered(w));
    assert_true(w->reply_wait > 0); /* not before it is on disk */
    world_until(w, endpoints_n(w, 1, "db") == 1, 1 * KITH_SEC);
    endpoints(w, 1, "db", &e, &mem);
    assert_true(bytes_equal_str(e.endpoints[0].addr, "10.0.0.7"));
    assert_true(bytes_equal_str(e.endpoints[0].port_name, "sql"));
    assert_int_equal(e.endpoints[0].port, 5432);
    assert_true(bytes_equal_str(e.endpoints[0].tags[0], "main"));
    assert_true(bytes_equal_str(e.endpoints[0].registration, DB_NAME));
    assert_true(world_logged(w, "told db 1@b", 0) > 0);
    arena_deinit(&mem);
    world_free(w);
}

/* Of a TTL each, in ms. */
static void ask_register_all(struct world *w, const uint32_t *ttls_ms, uint32_t n)
{
    struct bytes encoded[8];
    struct register_endpoints request = {.endpoints = encoded, .endpoints_n = n};
    struct arena mem = {0};
    struct buf payload = {0};

    for (uint32_t i = 0; i < n; i++) {
        struct register_endpoint one = db(ttls_ms[i]);
        struct buf out = {0};

        one.name = bytes_str(arena_printf(&mem, "db-%u", i));
        register_endpoint_encode(&out, &one);
        encoded[i] = arena_bytes(&mem, buf_bytes(&out));
        buf_deinit(&out);
    }
    register_endpoints_encode(&payload, &request);
    world_request(w, 0, WIRE_REGISTER_ENDPOINTS, buf_bytes(&payload));
    buf_deinit(&payload);
    arena_deinit(&mem);
}

static void bulk_registration_is_atomic(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    struct registered_endpoints done;
    struct arena mem = {0};
    struct wire_error err;

    ask_register_all(w, (uint32_t[]){0, 0, 100}, 3); /* the last one cannot be kept */
    assert_true(world_refused(w, "db-2: a TTL must be at least 500 ms"));
    assert_int_equal(endpoints_n(w, 0, "db"), UINT32_MAX);
    ask_register_all(w, (uint32_t[]){0, 0, 9000}, 3);
    assert_int_equal(w->reply_kind, WIRE_REGISTERED_ENDPOINTS);
    assert_true(w->reply_wait > 0); /* not before all are on disk */
    assert_int_equal(registered_endpoints_decode(&done, buf_bytes(&w->reply), &mem, &err), 0);
    assert_int_equal(done.registered_n, 3);
    assert_true(bytes_equal_str(done.registered[2].name, "db-2"));
    world_until(w, endpoints_n(w, 1, "db") == 3, 1 * KITH_SEC);
    arena_deinit(&mem);
    world_free(w);
}

static void registration_coexists_with_managed_instances(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct service_spec specs[] = {world_spec("db", 1, NULL)};
    struct register_endpoint request = db(0);

    world_apply(w, 0, specs, 1);
    world_until(w, world_healthy(w, 0, "db") == 1, 5 * KITH_SEC);
    ask_register(w, 0, &request);
    assert_int_equal(endpoints_n(w, 0, "db"), 2);
    world_pass(w, DISCOVERY_DELAY);
    assert_true(world_logged(w, "told db 2@a", 0) > 0);
    world_free(w);
}

static void deregistration_reaches_every_host(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    struct register_endpoint request = db(0);

    ask_register(w, 0, &request);
    world_until(w, endpoints_n(w, 1, "db") == 1, 1 * KITH_SEC);
    ask_deregister(w, 1, DB_NAME); /* the wrong peer */
    assert_true(world_refused(w, "use the host that it was registered with"));
    ask_deregister(w, 0, DB_NAME);
    assert_true(registered(w));
    assert_true(w->reply_wait > 0);
    world_until(w, endpoints_n(w, 1, "db") == UINT32_MAX, 1 * KITH_SEC);
    world_pass(w, DISCOVERY_DELAY);
    assert_true(world_logged(w, "told db gone@b", 0) > 0);
    ask_deregister(w, 0, DB_NAME);
    assert_int_equal(w->reply_kind, WIRE_FAILED);
    world_free(w);
}

static void registering_the_same_name_updates_the_endpoint(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct register_endpoint request = db(0);

    request.name = bytes_str("primary");
    ask_register(w, 0, &request);
    request.addr = bytes_str("10.0.0.8");
    ask_register(w, 0, &request);
    assert_int_equal(endpoints_n(w, 0, "db"), 1);
    request.service = bytes_str("sql"); /* another service, even */
    ask_register(w, 0, &request);
    assert_int_equal(endpoints_n(w, 0, "db"), UINT32_MAX);
    assert_int_equal(endpoints_n(w, 0, "sql"), 1);
    world_free(w);
}

static void registration_expires_without_renewal(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    struct register_endpoint request = db(2000);

    ask_register(w, 0, &request);
    for (unsigned k = 0; k < 4; k++) {
        world_pass(w, 1500 * KITH_MS);
        assert_int_equal(endpoints_n(w, 1, "db"), 1);
        ask_register(w, 0, &request);
        assert_true(registered(w));
    }
    world_pass(w, 1900 * KITH_MS);
    assert_int_equal(endpoints_n(w, 1, "db"), 1);
    world_pass(w, 200 * KITH_MS);
    assert_int_equal(endpoints_n(w, 1, "db"), UINT32_MAX);
    world_free(w);
}

static void renewing_writes_nothing(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct register_endpoint request = db(2000);

    ask_register(w, 0, &request);
    world_pass(w, 100 * KITH_MS);
    uint64_t digest = state_digest(w->nodes[0].state);

    ask_register(w, 0, &request);
    assert_true(registered(w));
    assert_int_equal(w->reply_wait, 0); /* it is on disk already */
    assert_int_equal(state_digest(w->nodes[0].state), digest);
    world_free(w);
}

/* The endpoint is hidden as soon as its owning peer is gone. It returns with the peer, and its TTL restarts. */
static void registration_disappears_and_returns_with_its_peer(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    struct register_endpoint request = db(2000);

    ask_register(w, 0, &request);
    world_until(w, endpoints_n(w, 1, "db") == 1, 1 * KITH_SEC);
    world_kill(w, 0);
    world_until(w, endpoints_n(w, 1, "db") == UINT32_MAX, 1 * KITH_SEC);
    world_pass(w, DISCOVERY_DELAY);
    assert_true(world_logged(w, "told db gone@b", 0) > 0);
    world_pass(w, 10 * KITH_SEC);
    world_restart(w, 0);
    world_until(w, endpoints_n(w, 1, "db") == 1, 5 * KITH_SEC);
    world_pass(w, 1500 * KITH_MS);
    assert_int_equal(endpoints_n(w, 0, "db"), 1);
    world_pass(w, 1 * KITH_SEC);
    assert_int_equal(endpoints_n(w, 1, "db"), UINT32_MAX);
    world_free(w);
}

/* The endpoint stays while its owning peer restarts, as long as that host responds. */
static void registration_survives_a_peer_restart(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    struct register_endpoint request = db(0);

    ask_register(w, 0, &request);
    world_until(w, endpoints_n(w, 1, "db") == 1, 1 * KITH_SEC);
    world_pause(w, 0, 60 * KITH_SEC);
    world_dead(w, 0, 1);
    world_pass(w, 10 * KITH_SEC);
    world_restart(w, 0);
    world_pass(w, 10 * KITH_SEC);
    assert_false(world_logged(w, "told db gone@b", 0));
    world_pause(w, 0, 20 * KITH_SEC);
    world_pass(w, 10 * KITH_SEC);
    assert_int_equal(endpoints_n(w, 1, "db"), 1);
    world_pass(w, 15 * KITH_SEC); /* it should be back by now */
    assert_int_equal(endpoints_n(w, 1, "db"), UINT32_MAX);
    world_restart(w, 0);
    world_until(w, endpoints_n(w, 1, "db") == 1, 5 * KITH_SEC);
    world_pause(w, 0, 60 * KITH_SEC);
    world_pass(w, 2 * KITH_SEC);
    assert_int_equal(endpoints_n(w, 1, "db"), 1);
    world_darken(w, 0);
    world_until(w, endpoints_n(w, 1, "db") == UINT32_MAX, 3 * KITH_SEC);
    world_free(w);
}

/* Of a program on the host of the peer that is notified of it; its port is that of the node's first process. */
static void register_here(struct world *w, unsigned node)
{
    const struct bound_port port = {.name = bytes_str("sql"),
                                    .port = w->nodes[node].processes->ports[0].port};
    struct register_endpoint request = {.service = bytes_str("db"),
                                        .addr = bytes_str(w->nodes[node].host),
                                        .ports = &port,
                                        .ports_n = 1};

    ask_register(w, node, &request);
    assert_true(registered(w));
}

/* Only the daemon was killed. Endpoints stay listed for as long as they respond. */
static void responding_endpoint_stays_listed_without_its_peer(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec spec = world_spec("redis", 3, NULL);

    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 1, "redis") == 3, 5 * KITH_SEC);
    register_here(w, 0);
    world_until(w, endpoints_n(w, 1, "db") == 1, 1 * KITH_SEC);
    world_crash(w, 0);
    world_dead(w, 0, 1);
    world_pass(w, 5 * KITH_MIN);
    assert_int_equal(endpoints_n(w, 1, "db"), 1);
    assert_false(world_logged(w, "told db gone@b", 0));
    assert_false(world_logged(w, "told db 0@b", 0));
    shell_exit(&w->nodes[0], w->nodes[0].processes, 1);
    world_until(w, endpoints_n(w, 1, "db") == UINT32_MAX, 10 * KITH_SEC);
    world_free(w);
}

static void invalid_registrations_are_rejected(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct register_endpoint request = db(100);
    struct buf payload = {0};

    ask_register(w, 0, &request);
    assert_true(world_refused(w, "TTL"));
    request = db(0);
    request.service = (struct bytes){0};
    ask_register(w, 0, &request);
    assert_int_equal(w->reply_kind, WIRE_FAILED);
    world_request(w, 0, WIRE_REGISTER_ENDPOINT, bytes_str("garbage"));
    assert_int_equal(w->reply_kind, WIRE_FAILED);
    request = db(0);
    register_endpoint_encode(&payload, &request);
    world_request_as(w, 0, PRINCIPAL_KIND_CLIENT, WIRE_REGISTER_ENDPOINT, buf_bytes(&payload));
    assert_true(world_refused(w, "may not"));
    buf_deinit(&payload);
    assert_int_equal(endpoints_n(w, 0, "db"), UINT32_MAX);
    world_free(w);
}

static void report(struct world *w, unsigned node, const char *name, enum endpoint_health health,
                   const char *output)
{
    struct report_endpoint request = {
        .name = bytes_str(name), .health = health, .output = bytes_str(output)};
    struct buf payload = {0};

    report_endpoint_encode(&payload, &request);
    world_request(w, node, WIRE_REPORT_ENDPOINT, buf_bytes(&payload));
    buf_deinit(&payload);
}

/* An endpoint that reports itself as critical is hidden from lookups, but stays registered. */
static void critical_endpoint_is_hidden(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    struct register_endpoint request = db(0);

    ask_register(w, 0, &request);
    world_until(w, endpoints_n(w, 1, "db") == 1, 1 * KITH_SEC);
    report(w, 0, DB_NAME, ENDPOINT_HEALTH_CRITICAL, "disk full");
    assert_true(registered(w));
    assert_true(w->reply_wait > 0);
    world_until(w, endpoints_n(w, 1, "db") == 0, 1 * KITH_SEC);
    world_pass(w, 2 * DISCOVERY_DELAY);
    assert_true(world_logged(w, "failing db 1: disk full@b", 0) > 0);
    report(w, 0, DB_NAME, ENDPOINT_HEALTH_WARNING, "");
    world_until(w, endpoints_n(w, 1, "db") == 1, 1 * KITH_SEC);
    report(w, 1, DB_NAME, ENDPOINT_HEALTH_PASSING, ""); /* the wrong peer */
    assert_true(world_refused(w, "use the host that it was registered with"));
    world_free(w);
}

static void expired_ttl_can_turn_critical_before_deregistration(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    struct register_endpoint request = db(2000);

    request.keep_on_expiry = true;
    request.deregister_after_ms = 5000;
    ask_register(w, 0, &request);
    for (unsigned k = 0; k < 3; k++) {
        world_pass(w, 1500 * KITH_MS);
        report(w, 0, DB_NAME, ENDPOINT_HEALTH_PASSING, "");
        assert_int_equal(endpoints_n(w, 1, "db"), 1);
    }
    world_pass(w, 2200 * KITH_MS);
    assert_int_equal(endpoints_n(w, 1, "db"), 0);
    assert_true(world_logged(w, "failing db 1: TTL expired@b", 0) > 0);
    ask_register(w, 0, &request); /* says nothing of its health */
    assert_int_equal(endpoints_n(w, 0, "db"), 0);
    world_pass(w, 1 * KITH_SEC);
    report(w, 0, DB_NAME, ENDPOINT_HEALTH_PASSING, "");
    assert_int_equal(endpoints_n(w, 0, "db"), 1);
    world_pass(w, 2200 * KITH_MS);
    assert_int_equal(endpoints_n(w, 0, "db"), 0);
    world_pass(w, 4 * KITH_SEC);
    report(w, 0, DB_NAME, ENDPOINT_HEALTH_CRITICAL, "still"); /* no reason to wait longer */
    world_pass(w, 1 * KITH_SEC);
    assert_int_equal(endpoints_n(w, 1, "db"), UINT32_MAX);
    world_free(w);
}

/* A host that is not a member and has no endpoint. Every peer knows it while a peer that registered it is alive. */
static void a_host_can_be_registered_without_a_service(void **state)
{
    static const struct pair meta[] = {
        {{(const uint8_t *)"kith-host", 9}, {(const uint8_t *)"attic", 5}},
        {{(const uint8_t *)"kith-host-address", 17}, {(const uint8_t *)"192.0.2.7", 9}}};
    struct register_endpoint request = {.name = bytes_str("attic/"), .meta = meta, .meta_n = 2};

    (void)state;
    struct world *w = world_new(3);

    ask_register(w, 0, &request);
    assert_true(registered(w));
    assert_true(w->reply_wait > 0);
    world_pass(w, 1 * KITH_SEC);
    size_t at = world_logged(w, "member attic alive@c", 0);

    assert_true(at > 0);
    assert_int_equal(endpoints_n(w, 1, ""), UINT32_MAX);
    world_kill(w, 0);
    world_pass(w, 1 * KITH_SEC);
    at = world_logged(w, "member  unknown@c", at);
    assert_true(at > 0);
    world_restart(w, 0);
    world_pass(w, 5 * KITH_SEC);
    at = world_logged(w, "member attic alive@c", at);
    assert_true(at > 0);
    ask_deregister(w, 0, "attic/");
    assert_true(registered(w));
    world_pass(w, 1 * KITH_SEC);
    assert_true(world_logged(w, "member  unknown@c", at) > 0);
    world_free(w);
}

/* Returns the service's address as published on its peer's host, allocated from `mem`. */
static const char *address_of(struct world *w, const char *service, struct arena *mem)
{
    struct endpoints e;

    assert_int_equal(endpoints(w, 0, service, &e, mem), 1);
    return arena_str(mem, e.endpoints[0].addr);
}

static void register_at(struct world *w, const char *service, const char *addr, const char *name)
{
    struct register_endpoint request = db(0);

    request.service = bytes_str(service);
    request.addr = bytes_str(addr);
    request.name = bytes_str(name);
    ask_register(w, 0, &request);
    assert_true(registered(w));
}

static void restart_at(struct world *w, const char *host)
{
    world_crash(w, 0);
    snprintf(w->nodes[0].host, sizeof(w->nodes[0].host), "%s", host);
    world_restart(w, 0);
    world_run(w, KITH_SEC);
}

static void registration_follows_a_host_address_change(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct arena mem = {0};

    register_at(w, "here", "", "");
    register_at(w, "named", "", "mine");
    register_at(w, "given", "127.0.0.1", "");
    register_at(w, "other", "10.9.9.9", "");

    restart_at(w, "10.0.0.5"); /* beside the loopback, which it has as before */
    assert_string_equal(address_of(w, "here", &mem), "10.0.0.5");
    assert_string_equal(address_of(w, "named", &mem), "10.0.0.5");
    assert_string_equal(address_of(w, "given", &mem), "127.0.0.1");
    assert_string_equal(address_of(w, "other", &mem), "10.9.9.9");

    register_at(w, "here", "", ""); /* its registrant says the same again: it is still one */
    assert_string_equal(address_of(w, "here", &mem), "10.0.0.5");
    register_at(w, "gone", "10.0.0.5", "");

    restart_at(w,
               "10.0.0.6"); /* in place of the former one: nobody finds anything there any more */
    assert_string_equal(address_of(w, "here", &mem), "10.0.0.6");
    assert_string_equal(address_of(w, "gone", &mem), "10.0.0.6");
    assert_string_equal(address_of(w, "given", &mem), "127.0.0.1");
    arena_deinit(&mem);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(registration_is_visible_on_every_host),
        cmocka_unit_test(bulk_registration_is_atomic),
        cmocka_unit_test(registration_coexists_with_managed_instances),
        cmocka_unit_test(deregistration_reaches_every_host),
        cmocka_unit_test(registering_the_same_name_updates_the_endpoint),
        cmocka_unit_test(registration_expires_without_renewal),
        cmocka_unit_test(renewing_writes_nothing),
        cmocka_unit_test(registration_disappears_and_returns_with_its_peer),
        cmocka_unit_test(registration_survives_a_peer_restart),
        cmocka_unit_test(responding_endpoint_stays_listed_without_its_peer),
        cmocka_unit_test(invalid_registrations_are_rejected),
        cmocka_unit_test(critical_endpoint_is_hidden),
        cmocka_unit_test(expired_ttl_can_turn_critical_before_deregistration),
        cmocka_unit_test(registration_follows_a_host_address_change),
        cmocka_unit_test(a_host_can_be_registered_without_a_service),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Which connections are encrypted, and how HAProxy's certificates are updated as hosts and instances change. */
#include "core/mesh/haproxy_tls.h"

#include "core/mesh/haproxy_config.h"
#include "core/mesh/haproxy_steps.h"
#include "core/mesh/reloads.h"
#include "registry.h"
#include "test.h"

#include <string.h>

#define NOW_S 1790000000
#define HERE  1 /* number of this host */

static struct arena mem;
static struct mesh mesh;
static struct buf out;

static struct ulid id_of(uint32_t number)
{
    return (struct ulid){{[14] = (uint8_t)(number >> 8), [15] = (uint8_t)number}};
}

static struct mesh_peer member(uint32_t number)
{
    struct mesh_peer p = {.node = id_of(number)};
    struct key32 seed = {{(uint8_t)number, (uint8_t)(number >> 8)}};
    struct ulid cluster = {0};
    struct mesh_authority a;
    struct sign_pair identity;

    keys_make_sign_pair(&identity, &seed);
    mesh_authority_derive(&a, &p.node, &seed);
    mesh_authority_make_row(&p.ca, &a, &cluster, &identity, &mem);
    p.identity = identity.public_key;
    return p;
}

static void trust(struct mesh_peer *peers, uint32_t n)
{
    struct key32 seed = {{HERE}};
    struct mesh_authority own;

    mesh_authority_derive(&own, &(struct ulid){{[15] = HERE}}, &seed);
    mesh_apply_trust(&mesh, &(struct effect_mesh_trust){.self = own.node,
                                                        .secret = own.seed,
                                                        .bind = bytes_str("0.0.0.0"),
                                                        .local_addr = bytes_str("127.0.0.1"),
                                                        .peers = peers,
                                                        .peers_n = n});
}

/* An instance of api on each of these hosts, with the host's number. */
static void api_on(const uint8_t *hosts, uint32_t n)
{
    struct registry_service api = {
        .name = "api", .address = "127.77.0.1:5480", .spec.kind = MESH_KIND_HTTP, .endpoints_n = n};

    for (uint32_t i = 0; i < n; i++) {
        api.endpoints[i] = registry_endpoint(hosts[i], 8001);
        api.endpoints[i].node = id_of(hosts[i]);
    }
    registry_say(&mesh, &api, 1);
}

static const char *config(void)
{
    buf_reset(&out);
    haproxy_write_config(&out, &mesh, &(struct haproxy_setup){0});
    return buf_cstr(&out);
}

static const char *steps(int64_t now_s)
{
    buf_reset(&out);
    (void)haproxy_tls_write_commands(&out, &mesh, now_s);
    return buf_cstr(&out);
}

static void load(void)
{
    const struct haproxy_file *files;

    assert_true(haproxy_tls_build_files(&files, &mesh, NOW_S, &mem) > 0);
    (void)config();
}

static int end(void **state)
{
    (void)state;
    mesh_deinit(&mesh);
    mesh = (struct mesh){0};
    buf_deinit(&out);
    arena_deinit(&mem);
    return 0;
}

static void an_ipv6_address_ends_with_a_colon(void **state)
{
    (void)state;
    struct mesh_peer peers[] = {member(1), member(2)};

    trust(peers, 2);
    buf_reset(&mesh.tls.local_addr);
    buf_str(&mesh.tls.local_addr, "2001:db8::1");
    assert_non_null(strstr(config(), "  server here 2001:db8::1:\n"));
}

static void require_tls_skips_hosts_without_it(void **state)
{
    (void)state;
    struct mesh_peer peers[] = {member(1), member(2)};
    struct registry_service api = {.name = "api",
                                   .address = "127.77.0.1:5480",
                                   .spec = {.kind = MESH_KIND_HTTP, .require_tls = true},
                                   .endpoints_n = 3};

    for (uint8_t host = 1; host <= 3; host++) {
        api.endpoints[host - 1] = registry_endpoint(host, (uint16_t)(8000 + host));
        api.endpoints[host - 1].node = id_of(host);
    }
    for (int round = 0; round < 4; round++) {
        peers[1].ca.outbound_only = round % 2 == 0;
        trust(peers, 2);
        if (round == 0)
            registry_say(&mesh, &api, 1);
        assert_non_null(strstr(config(), ":8001 "));
        assert_null(strstr(config(), ":8002 "));
        assert_null(strstr(config(), ":8003 "));
        assert_int_equal(strstr(config(), ":5481 ssl crt host.pem") != NULL, round % 2);
    }
}

static void a_removed_allow_list_ends_before_the_reload(void **state)
{
    (void)state;
    struct mesh_peer peers[] = {member(1), member(2)};
    struct bytes caller = bytes_str("shop");
    struct registry_service api = {
        .name = "api",
        .address = "127.77.0.1:5480",
        .spec = {.kind = MESH_KIND_HTTP, .allow = &caller, .allow_n = 1}};

    trust(peers, 2);
    registry_say(&mesh, &api, 1);
    assert_non_null(strstr(config(), "!may.api !{ str(api.9),map(marks.map) -m found }\n"));
    buf_reset(&out);
    caller = bytes_str("admin");
    registry_say(&mesh, &api, 1);
    haproxy_steps_write_pre_reload(&out, &mesh);
    assert_int_equal(out.len, 0);
    api.spec.allow_n = 0;
    registry_say(&mesh, &api, 1);
    haproxy_steps_write_pre_reload(&out, &mesh);
    haproxy_steps_write_pre_reload(&out, &mesh);
    assert_string_equal(buf_cstr(&out), "add map marks.map api.9 1\n");
}

static void tls_is_used_only_with_trusted_hosts(void **state)
{
    (void)state;
    struct mesh_peer peers[] = {member(1), member(2), member(3)};

    peers[2].identity = peers[1].identity; /* it is not its */
    trust(peers, 3);
    api_on((const uint8_t[]){1, 2, 3}, 3);
    const char *text = config();

    assert_non_null(strstr(text, "server 00000000000000000000000001 10.0.0.7:8001 id"));
    assert_non_null(strstr(text, "server 00000000000000000000000002 10.0.0.7:5481 ssl "));
    assert_non_null(strstr(text, "server 00000000000000000000000003 10.0.0.7:8001 id"));
    assert_non_null(strstr(text, "ca-file 00000000000000000000000002.crt verify required"));
}

/* Another program holds the mesh port on that host. The host can still call others. */
static void host_with_a_closed_mesh_port_is_reached_directly(void **state)
{
    (void)state;
    struct mesh_peer peers[] = {member(1), member(2)};

    trust(peers, 2);
    api_on((const uint8_t[]){2}, 1);
    load();
    peers[1].ca.outbound_only = true;
    trust(peers, 2);
    assert_true(mesh.needs_reload);
    assert_non_null(strstr(config(), "server 00000000000000000000000002 10.0.0.7:8001 id"));
    assert_non_null(mesh_tls_find_node(&mesh.tls, &peers[1].node));
}

/* The mesh port of a joining host is closed at first. */
static void a_host_without_servers_opens_without_a_reload(void **state)
{
    (void)state;
    struct mesh_peer peers[] = {member(1), member(2)};

    peers[1].ca.outbound_only = true;
    trust(peers, 2);
    api_on((const uint8_t[]){1}, 1);
    load();
    peers[1].ca.outbound_only = false;
    trust(peers, 2);
    assert_false(mesh.needs_reload);
}

static void without_keys_nothing_is_encrypted(void **state)
{
    (void)state;
    api_on((const uint8_t[]){1, 2}, 2);
    assert_null(strstr(config(), "ssl"));
    assert_string_equal(steps(NOW_S), "");
}

static void file_is_rewritten_when_trusted_hosts_change(void **state)
{
    (void)state;
    struct mesh_peer peers[] = {member(1), member(2)};

    trust(peers, 1);
    api_on((const uint8_t[]){1, 2}, 2);
    load();
    assert_false(mesh.needs_reload);
    trust(peers, 1);
    assert_false(mesh.needs_reload);
    trust(peers, 2);
    assert_true(mesh.needs_reload);
    load();
    trust(peers, 1); /* it left */
    assert_true(mesh.needs_reload);
    assert_null(strstr(config(), "ssl crt host.pem"));
}

/* Works while all certificates fit into one runtime command. Beyond that, HAProxy reloads. */
static void new_host_is_trusted_without_a_reload(void **state)
{
    (void)state;
    struct mesh_peer peers[40];
    uint32_t n = 2;

    for (uint32_t i = 0; i < 40; i++)
        peers[i] = member(i + 1);
    trust(peers, n);
    api_on((const uint8_t[]){1, 2}, 2);
    load();
    assert_null(strstr(steps(NOW_S), "peers.crt"));
    for (; n < 40 && !mesh.tls.cas_need_reload; n++) {
        trust(peers, n + 1);
        const char *text = steps(NOW_S);

        assert_true(mesh.tls.cas_need_reload ==
                    !strstr(text, "\n\ncommit ssl ca-file peers.crt\n"));
        assert_false(mesh.needs_reload);
        assert_true(strlen(text) < 16384);
    }
    assert_in_range(n, 18, 30);
    load();
    assert_false(mesh.tls.cas_need_reload);
    assert_null(strstr(steps(NOW_S), "peers.crt"));
}

/* As in the daemon, HAProxy reloads periodically, and each reload includes all hosts that have joined. */
static void five_hundred_join_within_a_minute(void **state)
{
    (void)state;
    enum { HOSTS = 500 };
    struct mesh_peer *peers = arena_array(&mem, HOSTS, sizeof(*peers));
    struct reloads reloads = {0};
    const struct haproxy_file *files;
    kith_time now_us = KITH_MIN, waits_us = 0, since_us = 0;
    uint32_t loads = 0;

    for (uint32_t i = 0; i < HOSTS; i++)
        peers[i] = member(i + 1);
    trust(peers, 2);
    api_on((const uint8_t[]){1, 2}, 2);
    load();
    for (uint32_t n = 3; n <= HOSTS || mesh.tls.cas_need_reload; now_us += KITH_MIN / HOSTS) {
        if (n <= HOSTS)
            trust(peers, n++);
        assert_false(mesh.needs_reload);
        (void)steps(NOW_S);
        since_us = mesh.tls.cas_need_reload ? since_us : now_us;
        if (!mesh.tls.cas_need_reload || !reloads_is_allowed(&reloads, now_us))
            continue;
        waits_us = now_us - since_us > waits_us ? now_us - since_us : waits_us;
        reloads_record(&reloads, now_us);
        since_us = now_us;
        load();
        loads++;
    }
    assert_in_range(loads, 10, 20);
    assert_in_range(waits_us, 0, RELOADS_INTERVAL + KITH_SEC);
    uint32_t n = haproxy_tls_build_files(&files, &mesh, NOW_S, &mem), found = 0;

    for (uint32_t i = 0; i < n; i++) {
        if (!bytes_equal_str(files[i].name, "peers.crt"))
            continue;
        for (const char *at = arena_str(&mem, files[i].text); (at = strstr(at, "BEGIN")); at++)
            found++;
    }
    assert_int_equal(found, HOSTS);
}

static void certificates_follow_local_instances(void **state)
{
    (void)state;
    struct mesh_peer peers[] = {member(1), member(2)};

    trust(peers, 2);
    api_on((const uint8_t[]){2}, 1);
    load();
    assert_string_equal(steps(NOW_S), "");
    api_on((const uint8_t[]){1, 2}, 2);
    const char *text = steps(NOW_S);

    assert_non_null(strstr(text, "new ssl cert 00000000000000000000000001.pem\n"));
    assert_non_null(strstr(text, "add ssl crt-list shown.list 00000000000000000000000001.pem\n"));
    assert_non_null(strstr(text, "add map ports.map 00000000000000000000000001 8001\n"));
    assert_string_equal(steps(NOW_S), "");
    haproxy_steps_write(&out, &mesh);
    api_on((const uint8_t[]){2}, 1);
    assert_non_null(strstr(steps(NOW_S), "del ssl cert 00000000000000000000000001.pem\n"));
    assert_string_equal(steps(NOW_S), "");
}

/* Beside a healthy instance on another host, one on this host that lookups do not return. */
static void api_fails_here(bool in_transition, uint16_t port)
{
    struct registry_service api = {
        .name = "api",
        .address = "127.77.0.1:5480",
        .spec.kind = MESH_KIND_HTTP,
        .endpoints = {registry_endpoint(2, 8001), registry_endpoint(HERE, port)},
        .endpoints_n = 1,
        .failing_n = 1};

    api.endpoints[0].node = id_of(2);
    api.endpoints[1].node = id_of(HERE);
    api.endpoints[1].in_transition = in_transition;
    registry_say(&mesh, &api, 1);
}

static const char *server_steps(void)
{
    buf_reset(&out);
    haproxy_steps_write(&out, &mesh);
    return buf_cstr(&out);
}

static void an_instance_in_transition_has_a_certificate_and_no_server(void **state)
{
    (void)state;
    struct mesh_peer peers[] = {member(1), member(2)};

    trust(peers, 2);
    api_on((const uint8_t[]){2}, 1);
    load();
    api_fails_here(/* in_transition= */ true, 8001);
    assert_non_null(strstr(steps(NOW_S), "add ssl crt-list shown.list 00000000000000000000000001"));
    assert_string_equal(server_steps(), "");
    api_on((const uint8_t[]){1, 2}, 2);
    assert_string_equal(steps(NOW_S), "");
    assert_non_null(strstr(server_steps(), "add server api/00000000000000000000000001 "));
    api_fails_here(/* in_transition= */ true, 8001);
    assert_string_equal(steps(NOW_S), "");
    assert_string_equal(server_steps(), "set server api/00000000000000000000000001 state maint\n");
    api_fails_here(/* in_transition= */ false, 8001);
    assert_non_null(strstr(steps(NOW_S), "del ssl cert 00000000000000000000000001.pem\n"));
    assert_false(mesh.needs_reload);
}

static void an_instance_that_never_served_loses_its_certificate(void **state)
{
    (void)state;
    struct mesh_peer peers[] = {member(1), member(2)};

    trust(peers, 2);
    api_fails_here(/* in_transition= */ true, 8001);
    load();
    assert_null(strstr(config(), "server 00000000000000000000000001 "));
    assert_string_equal(steps(NOW_S), "");
    api_on((const uint8_t[]){2}, 1);
    assert_non_null(strstr(steps(NOW_S), "del ssl cert 00000000000000000000000001.pem\n"));
}

static void an_instance_that_restarts_on_another_port_causes_a_reload(void **state)
{
    (void)state;
    struct mesh_peer peers[] = {member(1), member(2)};

    trust(peers, 2);
    api_on((const uint8_t[]){1, 2}, 2);
    load();
    api_fails_here(/* in_transition= */ true, 8002);
    assert_true(mesh.needs_reload);
}

static void no_handshake_succeeds_without_a_port(void **state)
{
    (void)state;
    struct mesh_peer peers[] = {member(1), member(2)};

    trust(peers, 2);
    api_on((const uint8_t[]){2}, 1);
    load();
    for (int round = 0; round < 2; round++) {
        api_on((const uint8_t[]){1, 2}, 2);
        const char *text = steps(NOW_S), *added = strstr(text, "add map ports.map ");

        assert_non_null(added);
        assert_non_null(strstr(added, "add ssl crt-list "));
        assert_null(strstr(added, "del map "));
        assert_int_equal(strstr(text, "del map ") != NULL, round == 1);
        haproxy_steps_write(&out, &mesh);
        api_on((const uint8_t[]){2}, 1);
        assert_null(strstr(steps(NOW_S), "del map "));
    }
    assert_int_equal(haproxy_tls_write_commands(&out, &mesh, NOW_S), NOW_S + HAPROXY_TLS_LINGER_S);
    assert_string_equal(steps(NOW_S + HAPROXY_TLS_LINGER_S),
                        "del map ports.map 00000000000000000000000001\n");
    assert_string_equal(steps(NOW_S + HAPROXY_TLS_LINGER_S), "");
}

/* Access rules need a reload, whereas certificates are set by runtime commands, which would take effect sooner. */
static void no_caller_is_admitted_before_access_rules_are_loaded(void **state)
{
    (void)state;
    struct mesh_peer peers[] = {member(1), member(2)};
    struct bytes shop = bytes_str("shop");
    struct registry_service db = {.name = "db",
                                  .address = "127.77.0.2:5480",
                                  .spec = {.kind = MESH_KIND_HTTP, .allow = &shop, .allow_n = 1},
                                  .endpoints = {registry_endpoint(1, 8001)},
                                  .endpoints_n = 1};

    db.endpoints[0].node = id_of(HERE);
    trust(peers, 2);
    api_on((const uint8_t[]){2}, 1);
    load();
    registry_say(&mesh, &db, 1);
    assert_string_equal(steps(NOW_S), "");
    mesh_find(&mesh, bytes_str("db"))->loaded = true;
    assert_non_null(strstr(steps(NOW_S), "add map ports.map "));
}

/* Simulates a month, waking at each requested deadline. */
static void certificates_are_renewed_in_time(void **state)
{
    (void)state;
    struct mesh_peer peers[] = {member(1)};
    int64_t now_s = NOW_S;
    int times = 0;

    trust(peers, 1);
    api_on((const uint8_t[]){1}, 1);
    load();
    for (; now_s < NOW_S + 30 * 24 * 3600; times++) {
        buf_reset(&out);
        int64_t next_s = haproxy_tls_write_commands(&out, &mesh, now_s);

        assert_true(next_s > now_s && next_s <= now_s + MESH_IDENTITY_LIFE_S / 2);
        assert_true(times == 0 || strstr(buf_cstr(&out), "commit ssl cert "));
        assert_null(strstr(buf_cstr(&out), "new ssl"));
        now_s = next_s;
    }
    assert_in_range(times, 60, 122);
}

/* The first instance on a host needs no reload. */
static void a_host_is_made_known_before_its_first_server(void **state)
{
    (void)state;
    struct mesh_peer peers[] = {member(1), member(2)};

    trust(peers, 2);
    api_on((const uint8_t[]){1}, 1);
    load();
    api_on((const uint8_t[]){1, 2}, 2);
    assert_false(mesh.needs_reload);
    buf_reset(&out);
    haproxy_steps_write(&out, &mesh);
    const char *known = strstr(buf_cstr(&out), "commit ssl ca-file 00000000000000000000000002.crt"),
               *added = strstr(buf_cstr(&out), "add server api/00000000000000000000000002 ");

    assert_true(known && added && known < added);
}

int main(void)
{
    keys_init();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(an_ipv6_address_ends_with_a_colon, end),
        cmocka_unit_test_teardown(require_tls_skips_hosts_without_it, end),
        cmocka_unit_test_teardown(a_removed_allow_list_ends_before_the_reload, end),
        cmocka_unit_test_teardown(tls_is_used_only_with_trusted_hosts, end),
        cmocka_unit_test_teardown(host_with_a_closed_mesh_port_is_reached_directly, end),
        cmocka_unit_test_teardown(a_host_without_servers_opens_without_a_reload, end),
        cmocka_unit_test_teardown(without_keys_nothing_is_encrypted, end),
        cmocka_unit_test_teardown(file_is_rewritten_when_trusted_hosts_change, end),
        cmocka_unit_test_teardown(new_host_is_trusted_without_a_reload, end),
        cmocka_unit_test_teardown(five_hundred_join_within_a_minute, end),
        cmocka_unit_test_teardown(certificates_follow_local_instances, end),
        cmocka_unit_test_teardown(an_instance_in_transition_has_a_certificate_and_no_server, end),
        cmocka_unit_test_teardown(an_instance_that_never_served_loses_its_certificate, end),
        cmocka_unit_test_teardown(an_instance_that_restarts_on_another_port_causes_a_reload, end),
        cmocka_unit_test_teardown(no_handshake_succeeds_without_a_port, end),
        cmocka_unit_test_teardown(no_caller_is_admitted_before_access_rules_are_loaded, end),
        cmocka_unit_test_teardown(certificates_are_renewed_in_time, end),
        cmocka_unit_test_teardown(a_host_is_made_known_before_its_first_server, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

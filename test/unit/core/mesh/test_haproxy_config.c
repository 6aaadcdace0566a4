#include "core/mesh/haproxy_config.h"

#include "core/balance/balancer.h"
#include "core/mesh/haproxy_tls.h"
#include "lib/base/mem.h"
#include "registry.h"
#include "test.h"

#include <stdlib.h>
#include <string.h>

static char *config(struct registry_service *list, uint32_t n, struct buf *out)
{
    struct mesh m = {0};

    registry_say(&m, list, n);
    haproxy_write_config(out, &m, &(struct haproxy_setup){0});
    mesh_deinit(&m);
    return (char *)(uintptr_t)buf_cstr(out);
}

static void a_service_has_a_frontend_and_a_backend(void **state)
{
    (void)state;
    struct registry_service web = {.name = "web",
                                   .address = "127.77.0.1:5480",
                                   .spec.kind = MESH_KIND_HTTP,
                                   .endpoints = {registry_endpoint(1, 8001)},
                                   .endpoints_n = 1};
    struct buf out = {0};
    const char *text = config(&web, 1, &out);

    assert_non_null(strstr(text, "frontend web:\n  bind 127.77.0.1:5480\n  mode http\n"));
    assert_non_null(strstr(text, "  default_backend web\nbackend web\n  mode http\n"));
    assert_non_null(strstr(text, "  balance leastconn\n"));
    assert_non_null(strstr(text, "  server 00000000000000000000000001 10.0.0.7:8001 id "));
    buf_deinit(&out);
}

static void row_values_cannot_inject_config_lines(void **state)
{
    (void)state;
    struct registry_service web = {.name = "web", .address = "127.77.0.1:5480"};
    struct buf out = {0};

    web.spec = (struct mesh_spec){
        .kind = MESH_KIND_HTTP,
        .balance = BALANCING_HASH,
        .header = bytes_str("x)\n  lua-load evil"),
        .fallback_response = {.status = 503, .text = bytes_str("a\"\n  b $HOME \\")}};
    const char *text = config(&web, 1, &out);

    assert_null(strstr(text, "lua-load"));
    assert_non_null(strstr(
        text, " string \"a\\\"\\n  b \\$HOME \\\\\" if { nbsrv(web) eq 0 } !{ stopping }\n"));
    buf_deinit(&out);
}

static void a_fallback_is_a_service_of_the_same_kind(void **state)
{
    (void)state;
    struct registry_service all[] = {
        {.name = "old", .address = "127.77.0.2:5480", .spec.kind = MESH_KIND_HTTP},
        {.name = "web", .address = "127.77.0.1:5480", .spec.kind = MESH_KIND_HTTP},
    };
    struct buf out = {0};

    all[1].spec.fallback = bytes_str("old");
    assert_non_null(
        strstr(config(all, 2, &out), "  use_backend old if { nbsrv(web) eq 0 } !{ stopping }\n"));
    buf_reset(&out);
    all[0].spec.kind = MESH_KIND_TCP; /* HAProxy would refuse all of the file */
    assert_null(strstr(config(all, 2, &out), "use_backend old"));
    buf_deinit(&out);
}

static void requests_wait_for_a_service_scaled_to_zero(void **state)
{
    (void)state;
    struct registry_service all[] = {
        {.name = "db", .address = "127.77.0.2:5480", .spec.kind = MESH_KIND_TCP, .held = true},
        {.name = "web", .address = "127.77.0.1:5480", .spec.kind = MESH_KIND_HTTP, .held = true},
    };
    struct buf out = {0};
    const char *text = config(all, 2, &out);

    assert_non_null(strstr(text, "  lua-load hold.lua\n  .endif\ndefaults\n"));
    assert_non_null(
        strstr(text, "  tcp-request inspect-delay 31s\n"
                     "  tcp-request content lua.kith_hold db 256 30 if { nbsrv(db) eq 0 }\n"));
    assert_non_null(
        strstr(text, "  http-request lua.kith_hold web 256 30 if { nbsrv(web) eq 0 }\n"));
    assert_non_null(strstr(text, " string \"web has no instance yet: it is being started\" if "));
    buf_reset(&out);
    all[0].held = all[1].held = false;
    text = config(all, 2, &out);
    assert_null(strstr(text, "lua"));
    assert_null(strstr(text, "inspect-delay"));
    buf_deinit(&out);
}

static void canary_gets_its_traffic_percentage(void **state)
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
    struct buf out = {0};

    web.endpoints[1].own_tags = true;
    web.endpoints[1].tags = &tag;
    web.endpoints[1].tags_n = 1;
    const char *text = config(&web, 1, &out), *trial = strstr(text, "backend web.1\n");

    assert_non_null(strstr(text, "  use_backend web.1 if { var(txn.share) -m int lt 100000 }"));
    assert_non_null(trial);
    assert_null(strstr(trial, ":8001"));
    assert_non_null(strstr(trial, ":8002"));
    buf_deinit(&out);
}

static void config_of_a_previous_daemon_is_checked_for_coverage(void **state)
{
    (void)state;
    struct registry_service all[] = {
        {.name = "old", .address = "127.77.0.2:5480", .spec.kind = MESH_KIND_HTTP},
        {.name = "web", .address = "127.77.0.1:5480", .spec.kind = MESH_KIND_HTTP},
    };
    struct mesh whole = {0}, less = {0};
    struct buf file = {0};

    registry_say(&whole, all, 2);
    registry_say(&less, all + 1, 1);
    haproxy_write_config(&file, &whole, &(struct haproxy_setup){0});
    assert_true(haproxy_config_covers(&whole, buf_bytes(&file)));
    assert_false(haproxy_config_covers(&less, buf_bytes(&file)));
    buf_reset(&file);
    haproxy_write_config(&file, &less, &(struct haproxy_setup){0});
    assert_true(haproxy_config_covers(&whole, buf_bytes(&file)));
    buf_str(&file, "frontend " HAPROXY_INBOUND "\n"); /* other hosts come in, and nobody is known */
    assert_false(haproxy_config_covers(&whole, buf_bytes(&file)));
    whole.tls.on = true;
    assert_true(haproxy_config_covers(&whole, buf_bytes(&file)));
    buf_deinit(&file);
    mesh_deinit(&whole);
    mesh_deinit(&less);
}

static struct ulid id_of(uint64_t n)
{
    struct ulid id = {0};

    memcpy(id.b, &n, sizeof(n));
    return id;
}

static int compare_u64(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

    return (x > y) - (x < y);
}

/* Two ids whose hashes give the same server id. */
static void find_collision(struct ulid ret[2])
{
    enum { TRIES = 400000 };
    uint64_t *all = mem_alloc(TRIES * sizeof(*all)), i;

    for (i = 0; i < TRIES; i++) {
        struct ulid id = id_of(i * 0x9e3779b97f4a7c15u);

        all[i] = balancer_hash(id.b, sizeof(id.b)) % INT32_MAX << 32 | i;
    }
    qsort(all, TRIES, sizeof(*all), compare_u64);
    for (i = 1; i < TRIES && all[i] >> 32 != all[i - 1] >> 32; i++)
        ;
    assert_true(i < TRIES);
    ret[0] = id_of((uint32_t)all[i - 1] * 0x9e3779b97f4a7c15u);
    ret[1] = id_of((uint32_t)all[i] * 0x9e3779b97f4a7c15u);
    mem_free(all);
}

static void server_ids_are_unique_and_stable(void **state)
{
    (void)state;
    struct ulid ids[2];

    find_collision(ids);
    for (int first = 0; first < 2; first++) {
        struct registry_service web = {
            .name = "web",
            .spec.kind = MESH_KIND_HTTP,
            .endpoints = {registry_endpoint(1, 8001), registry_endpoint(2, 8002)},
            .endpoints_n = 1};
        struct mesh m = {0};

        web.endpoints[0].instance = ids[first];
        web.endpoints[1].instance = ids[!first];
        registry_say(&m, &web, 1);
        uint32_t number = mesh_find(&m, bytes_str("web"))->servers[0].haproxy_id;

        web.endpoints_n = 2;
        registry_say(&m, &web, 1);
        assert_int_equal(mesh_server(mesh_find(&m, bytes_str("web")), &ids[first])->haproxy_id,
                         number);
        assert_int_equal(mesh_server(mesh_find(&m, bytes_str("web")), &ids[!first])->haproxy_id,
                         number + 1);
        mesh_deinit(&m);
    }
}

static void an_endpoint_needs_a_valid_address(void **state)
{
    (void)state;
    struct registry_service web = {
        .name = "web",
        .spec.kind = MESH_KIND_HTTP,
        .endpoints = {registry_endpoint(1, 8001), registry_endpoint(2, 8002)},
        .endpoints_n = 2};
    struct buf out = {0};

    web.endpoints[0].addr = bytes_str("10.0.0.999");
    assert_null(strstr(config(&web, 1, &out), ":8001"));
    assert_non_null(strstr(buf_cstr(&out), ":8002"));
    buf_deinit(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_service_has_a_frontend_and_a_backend),
        cmocka_unit_test(row_values_cannot_inject_config_lines),
        cmocka_unit_test(a_fallback_is_a_service_of_the_same_kind),
        cmocka_unit_test(requests_wait_for_a_service_scaled_to_zero),
        cmocka_unit_test(canary_gets_its_traffic_percentage),
        cmocka_unit_test(config_of_a_previous_daemon_is_checked_for_coverage),
        cmocka_unit_test(server_ids_are_unique_and_stable),
        cmocka_unit_test(an_endpoint_needs_a_valid_address),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

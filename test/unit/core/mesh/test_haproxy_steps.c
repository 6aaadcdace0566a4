#include "core/mesh/haproxy_steps.h"

#include "core/mesh/haproxy_config.h"
#include "lib/base/rng.h"
#include "registry.h"
#include "test.h"

#include <stdlib.h>
#include <string.h>

/*
 * Services and endpoints are added, removed and changed at random. A model of HAProxy, which sees only the
 * configuration file and runtime commands, must reach the desired state after each change. It sometimes refuses to
 * delete a server, as HAProxy does while a client is connected.
 */
#define SERVERS 256

struct haproxy {
    struct has {
        char name[64], addr[32]; /* BACKEND/SERVER; empty: free */
        unsigned weight, limit;
        bool serves;
    } servers[SERVERS];
    unsigned reloads, commands;
};

static struct has *find(struct haproxy *h, const char *name)
{
    for (int i = 0; i < SERVERS; i++) {
        if (strcmp(h->servers[i].name, name) == 0)
            return &h->servers[i];
    }
    return NULL;
}

static struct has *add(struct haproxy *h, const char *name, const char *addr, const char *rest)
{
    struct has *s = find(h, "");

    assert_null(find(h, name)); /* HAProxy refuses a second one */
    assert_non_null(s);
    snprintf(s->name, sizeof(s->name), "%s", name);
    snprintf(s->addr, sizeof(s->addr), "%s", addr);
    const char *weight = strstr(rest, " weight "), *limit = strstr(rest, " maxconn ");

    assert_non_null(weight);
    assert_non_null(limit);
    s->weight = (unsigned)atoi(weight + strlen(" weight "));
    s->limit = (unsigned)atoi(limit + strlen(" maxconn "));
    return s;
}

static void load(struct haproxy *h, char *text)
{
    char backend[32] = "";

    memset(h->servers, 0, sizeof(h->servers));
    h->reloads++;
    for (char *line = strtok(text, "\n"); line; line = strtok(NULL, "\n")) {
        char name[32], addr[32], whole[64];
        int end = 0;

        if (sscanf(line, "backend %31s", backend) == 1)
            continue;
        if (*backend == '.' || sscanf(line, "  server %31s %31s%n", name, addr, &end) != 2)
            continue; /* a way of the mesh itself, or no server */
        snprintf(whole, sizeof(whole), "%s/%s", backend, name);
        add(h, whole, addr, line + end)->serves = true;
    }
}

static void command(struct haproxy *h, const char *line)
{
    char name[64], text[32];
    unsigned number;
    int end = 0;

    h->commands++;
    if (sscanf(line, "add server %63s %31s%n", name, text, &end) == 2) {
        add(h, name, text, line + end);
        return;
    }
    if (sscanf(line, "set server %63s weight %u", name, &number) == 2) {
        assert_non_null(find(h, name));
        find(h, name)->weight = number;
    } else if (sscanf(line, "set maxconn server %63s %u", name, &number) == 2) {
        assert_non_null(find(h, name));
        find(h, name)->limit = number;
    } else if (sscanf(line, "set server %63s state %31s", name, text) == 2) {
        assert_non_null(find(h, name));
        find(h, name)->serves = strcmp(text, "ready") == 0;
    } else {
        fail_msg("HAProxy does not know: %s", line);
    }
}

static void bring_up_to_date(struct haproxy *h, struct mesh *m)
{
    struct buf out = {0};

    if (m->needs_reload)
        haproxy_write_config(&out, m, &(struct haproxy_setup){0});
    else
        haproxy_steps_write(&out, m);
    char *text = strdup(buf_cstr(&out)), *rest = text;

    if (strstr(text, "global"))
        load(h, text);
    else
        for (char *line; (line = strsep(&rest, "\n")) != NULL && *line;)
            command(h, line);
    free(text);
    buf_deinit(&out);
}

static void delete_some(struct haproxy *h, struct mesh *m, struct rng *rng)
{
    struct haproxy_drain_cursor at = {0};
    struct buf out = {0};

    while (haproxy_delete_next_draining(&out, m, &at)) {
        char name[64];

        assert_int_equal(sscanf(buf_cstr(&out), "del server %63s", name), 1);
        struct has *s = find(h, name);

        assert_non_null(s);
        assert_false(s->serves); /* else HAProxy would refuse for ever */
        if (rng_below(rng, 2)) {
            *s = (struct has){0};
            mesh_server_deleted(at.service, &at.server);
        }
        buf_reset(&out);
    }
    buf_deinit(&out);
}

static void compare(struct haproxy *h, const struct registry_service *all, uint32_t n)
{
    unsigned wanted = 0, serve = 0;

    for (uint32_t i = 0; i < n; i++) {
        for (uint32_t k = 0; k < all[i].endpoints_n; k++) {
            char name[80], addr[32];

            if (all[i].gone || all[i].spec.kind == MESH_KIND_NONE)
                continue;
            wanted++;
            snprintf(name, sizeof(name), "%.15s/%s", all[i].name,
                     ulid_text(&all[i].endpoints[k].instance).s);
            snprintf(addr, sizeof(addr), "10.0.0.7:%u", all[i].endpoints[k].port);
            struct has *s = find(h, name);

            if (!s || !s->serves)
                fail_msg("HAProxy has no %s", name);
            assert_string_equal(s->addr, addr);
        }
    }
    for (int i = 0; i < SERVERS; i++)
        serve += h->servers[i].serves;
    assert_int_equal(serve, wanted);
}

static void change(struct registry_service *s, struct rng *rng)
{
    switch (rng_below(rng, 12)) {
    case 0:
        s->gone = !s->gone;
        break;
    case 1:
        s->spec.balance = (enum balancing)rng_below(rng, 6);
        break;
    case 2:
        s->spec.kind = (enum mesh_kind)rng_below(rng, 3);
        break;
    case 3: /* the instance is at another port */
        if (s->endpoints_n)
            s->endpoints[0].port++;
        break;
    default: { /* each number at most once */
        uint8_t number = (uint8_t)(1 + rng_below(rng, REGISTRY_MAX));
        uint32_t k = 0;

        while (k < s->endpoints_n && s->endpoints[k].instance.b[15] != number)
            k++;
        if (k < s->endpoints_n)
            s->endpoints[k] = s->endpoints[--s->endpoints_n];
        else
            s->endpoints[s->endpoints_n++] = registry_endpoint(number, 8000);
    }
    }
}

static void haproxy_reaches_the_desired_state_after_any_change(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 200; seed++) {
        struct registry_service all[3] = {{.name = "api", .address = "127.77.0.1:5480"},
                                          {.name = "db", .address = "127.77.0.2:5480"},
                                          {.name = "web", .address = "127.77.0.3:5480"}};
        struct haproxy h = {0};
        struct mesh m = {0};
        struct rng rng;

        rng_seed(&rng, seed);
        for (int i = 0; i < 3; i++)
            all[i].spec.kind = MESH_KIND_HTTP;
        registry_say(&m, all, 3);
        bring_up_to_date(&h, &m);
        for (int round = 0; round < 200; round++) {
            uint32_t which = (uint32_t)rng_below(&rng, 3);

            change(&all[which], &rng);
            registry_say(&m, &all[which], 1);
            if (rng_below(&rng, 3) == 0)
                continue; /* several changes at once */
            bring_up_to_date(&h, &m);
            compare(&h, all, 3);
            delete_some(&h, &m, &rng);
        }
        mesh_deinit(&m);
    }
}

static void endpoints_come_and_go_without_a_reload(void **state)
{
    (void)state;
    struct registry_service web = {.name = "web",
                                   .address = "127.77.0.1:5480",
                                   .spec.kind = MESH_KIND_HTTP,
                                   .endpoints = {registry_endpoint(1, 8001)},
                                   .endpoints_n = 1};
    struct mesh m = {0};
    struct buf out = {0};

    registry_say(&m, &web, 1);
    assert_true(m.needs_reload);
    haproxy_write_config(&out, &m, &(struct haproxy_setup){0});
    buf_reset(&out);
    web.endpoints[0] = registry_endpoint(2, 8002);
    registry_say(&m, &web, 1);
    assert_false(m.needs_reload);
    haproxy_steps_write(&out, &m);
    assert_non_null(strstr(buf_cstr(&out), "state ready\nset server web/"));
    assert_non_null(strstr(buf_cstr(&out), " 10.0.0.7:8002 id "));
    buf_reset(&out);
    haproxy_steps_write(&out, &m);
    assert_int_equal(out.len, 0); /* it is said once */
    buf_deinit(&out);
    mesh_deinit(&m);
}

/* Server 1 serves and leaves. Server 2 is new, or was ejected. */
static void hand_over(bool ejected)
{
    struct mesh m = {0};
    struct buf out = {0};
    struct registry_service web = {
        .name = "web",
        .address = "127.77.0.1:5480",
        .spec = {.kind = MESH_KIND_HTTP},
        .endpoints = {registry_endpoint(1, 8001), registry_endpoint(2, 8002)},
        .endpoints_n = ejected ? 2 : 1};

    registry_say(&m, &web, 1);
    if (ejected)
        mesh_find(&m, bytes_str("web"))->servers[1].weight = 0;
    haproxy_write_config(&out, &m, &(struct haproxy_setup){0});
    web.endpoints[0] = web.endpoints[1];
    web.endpoints_n = 1;
    registry_say(&m, &web, 1);
    buf_reset(&out);
    haproxy_steps_write(&out, &m);
    const char *serves = strstr(buf_cstr(&out), ejected ? "2 weight 100\n" : "2 state ready\n");

    assert_non_null(serves);
    assert_non_null(strstr(serves, "1 state maint\n"));
    buf_deinit(&out);
    mesh_deinit(&m);
}

static void the_last_server_leaves_only_after_another_serves(void **state)
{
    (void)state;
    hand_over(/* ejected= */ false);
    hand_over(/* ejected= */ true);
}

static void a_server_loses_its_weight_only_after_another_has_one(void **state)
{
    (void)state;
    struct mesh m = {0};
    struct buf out = {0};
    struct registry_service web = {
        .name = "web",
        .address = "127.77.0.1:5480",
        .spec = {.kind = MESH_KIND_HTTP},
        .endpoints = {registry_endpoint(1, 8001), registry_endpoint(2, 8002)},
        .endpoints_n = 2};

    registry_say(&m, &web, 1);
    struct mesh_server *servers = mesh_find(&m, bytes_str("web"))->servers;

    servers[0].weight = 0;
    haproxy_write_config(&out, &m, &(struct haproxy_setup){0});
    for (int slow = 1; slow >= 0; slow--) {
        servers[slow].weight = 0;
        servers[!slow].weight = 50;
        buf_reset(&out);
        haproxy_steps_write(&out, &m);
        const char *gains = strstr(buf_cstr(&out), " weight 50\n");

        assert_non_null(gains);
        assert_non_null(strstr(gains, " weight 0\n"));
    }
    buf_deinit(&out);
    mesh_deinit(&m);
}

static void an_instance_keeps_serving_when_the_next_version_has_another_port(void **state)
{
    (void)state;
    struct mesh m = {0};
    struct registry_service shop = {
        .name = "shop",
        .address = "127.77.0.1:5480",
        .spec = {.kind = MESH_KIND_HTTP, .port = bytes_str("next")},
        .endpoints = {registry_endpoint(1, 80), registry_endpoint(2, 80), registry_endpoint(2, 81),
                      registry_endpoint(3, 80)},
        .endpoints_n = 4};

    shop.endpoints[2].port_name = bytes_str("next");
    shop.endpoints[0].version.b[0] = 1;
    shop.other_port = (struct version_port){shop.endpoints[0].version, bytes_str("http"), false};
    registry_say(&m, &shop, 1);
    const struct mesh_service *s = mesh_find(&m, bytes_str("shop"));

    assert_int_equal(s->servers_n, 2); /* the third instance's version received no requests */
    assert_true(s->servers[0].wanted && s->servers[0].port == 80 && !s->servers[0].canary);
    assert_true(s->servers[1].wanted && s->servers[1].port == 81);
    shop.other_port.excluded = true;
    registry_say(&m, &shop, 1);
    s = mesh_find(&m, bytes_str("shop"));
    assert_true(!s->servers[0].wanted && s->servers[1].wanted);
    mesh_deinit(&m);
}

static void the_previous_version_serves_until_new_routes_are_loaded(void **state)
{
    (void)state;
    struct mesh m = {0};
    struct buf out = {0};
    struct registry_service web = {.name = "web",
                                   .address = "127.77.0.1:5480",
                                   .spec = {.kind = MESH_KIND_HTTP},
                                   .endpoints = {registry_endpoint(1, 8001)},
                                   .endpoints_n = 1};

    web.endpoints[0].version.b[0] = 1;
    registry_say(&m, &web, 1);
    haproxy_write_config(&out, &m, &(struct haproxy_setup){0});
    web.spec.http2 = true;
    web.endpoints[0] = registry_endpoint(2, 8002);
    web.endpoints[0].version.b[0] = 2;
    registry_say(&m, &web, 1);
    buf_reset(&out);
    haproxy_steps_write_pre_reload(&out, &m);
    assert_true(!out.len && mesh_awaits_any_switch(&m));
    haproxy_write_config(&out, &m, &(struct haproxy_setup){0});
    assert_true(strstr(buf_cstr(&out), ":8002") && !strstr(buf_cstr(&out), ":8001"));
    buf_deinit(&out);
    mesh_deinit(&m);
}

/* As after a restart of the daemon: this mesh has never written a configuration. */
static void a_server_leaves_while_its_service_waits_for_a_reload(void **state)
{
    (void)state;
    struct mesh m = {0};
    struct buf out = {0};
    struct registry_service web = {
        .name = "web",
        .address = "127.77.0.1:5480",
        .spec = {.kind = MESH_KIND_HTTP},
        .endpoints = {registry_endpoint(1, 8001), registry_endpoint(2, 8002)},
        .endpoints_n = 2};

    registry_say(&m, &web, 1);
    haproxy_steps_write_pre_reload(&out, &m);
    assert_int_equal(out.len, 0);
    web.endpoints_n = 1;
    registry_say(&m, &web, 1);
    haproxy_steps_write_pre_reload(&out, &m);
    const char *reweighted = strstr(buf_cstr(&out), "1 weight 100\n");

    assert_non_null(reweighted);
    assert_non_null(strstr(reweighted, "2 state maint\n"));
    assert_null(strstr(buf_cstr(&out), "1 state"));
    buf_reset(&out);
    haproxy_steps_write_pre_reload(&out, &m);
    assert_int_equal(out.len, 0);
    web.endpoints_n = 2;
    registry_say(&m, &web, 1);
    haproxy_steps_write_pre_reload(&out, &m);
    assert_non_null(strstr(buf_cstr(&out), "2 state ready\n"));

    web.endpoints_n = 1;
    registry_say(&m, &web, 1);
    haproxy_write_config(&out, &m, &(struct haproxy_setup){0});
    assert_non_null(strstr(buf_cstr(&out), "10.0.0.7:8001"));
    assert_null(strstr(buf_cstr(&out), "10.0.0.7:8002"));
    buf_deinit(&out);
    mesh_deinit(&m);
}

static void only_sessions_with_that_address_are_ended(void **state)
{
    (void)state;
    struct buf out = {0};

    haproxy_steps_write_shutdown(
        &out,
        bytes_str("0xa0: [date] id=1\n  server=A (id=1) addr=10.0.0.30:80\n"
                  "0xb0: [date] id=2\n  server=B (id=2) addr=10.0.0.3:5481\n"
                  "0xc0: [date] id=3 source=10.0.0.3:9\n  server=<NONE> (id=-1)\n"),
        bytes_str("10.0.0.3"), 7);
    assert_string_equal(buf_cstr(&out), "@!7 shutdown session 0xb0\n");
    buf_reset(&out);
    haproxy_steps_write_shutdown(
        &out,
        bytes_str("0xa0: [date] id=1\n  server=A (id=1) addr=10.0.0.3:5481\n"
                  "0xb0: [date] id=2\n  server=AB (id=2) addr=10.0.0.3:5481\n"),
        bytes_str("A"), 7);
    assert_string_equal(buf_cstr(&out), "@!7 shutdown session 0xa0\n");
    buf_deinit(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_sessions_with_that_address_are_ended),
        cmocka_unit_test(haproxy_reaches_the_desired_state_after_any_change),
        cmocka_unit_test(endpoints_come_and_go_without_a_reload),
        cmocka_unit_test(the_last_server_leaves_only_after_another_serves),
        cmocka_unit_test(a_server_loses_its_weight_only_after_another_has_one),
        cmocka_unit_test(an_instance_keeps_serving_when_the_next_version_has_another_port),
        cmocka_unit_test(the_previous_version_serves_until_new_routes_are_loaded),
        cmocka_unit_test(a_server_leaves_while_its_service_waits_for_a_reload),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

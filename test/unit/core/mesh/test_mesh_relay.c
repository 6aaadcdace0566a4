/* HAProxy's configuration for calls between clusters. */
#include "core/mesh/haproxy_config.h"
#include "core/mesh/haproxy_tls.h"
#include "core/mesh/mesh_relay.h"

#include "test.h"

#include <stdio.h>
#include <string.h>

static const struct ulid own = {{1, 2, 3}}, other = {{4, 5, 6}};

struct side {
    struct mesh mesh;
    struct effect_mesh_relay says;
    struct relay_route way;
    struct bytes service, gateway;
    struct arena mem;
    char authority[64]; /* the file with that of the other cluster */
};

static void open_side(struct side *s, bool gateway)
{
    struct mesh_authority far;
    struct key32 seed = {{9}};

    mesh_authority_derive(&far, &other, &seed);
    s->way = (struct relay_route){.cluster = other};
    mesh_authority_make_row(&s->way.ca, &far, &other, &far.pair, &s->mem);
    snprintf(s->authority, sizeof(s->authority), "relay-%s.crt", mesh_label(&other).s);
    s->service = bytes_str("api");
    s->gateway = bytes_str("10.0.0.1:5490");
    if (gateway) {
        s->way.services = &s->service;
        s->way.gateways = &s->gateway;
        s->way.services_n = s->way.gateways_n = 1;
    }
    s->says = (struct effect_mesh_relay){.cluster = own,
                                         .secret = {{8}},
                                         .bind = bytes_str(gateway ? "10.0.0.2" : ""),
                                         .port = 5490,
                                         .routes = &s->way,
                                         .routes_n = 1};
    assert_true(mesh_relay_update(&s->mesh.relay, &s->says));
    assert_false(mesh_relay_update(&s->mesh.relay, &s->says));
}

static void close_side(struct side *s)
{
    mesh_deinit(&s->mesh);
    arena_deinit(&s->mem);
}

static bool has(const struct buf *text, const char *part)
{
    return strstr(buf_cstr((struct buf *)(uintptr_t)text), part) != NULL;
}

/* Each file that the configuration names is among those that are written. */
static void assert_files(struct side *s, const struct buf *config)
{
    const char *const names[] = {"relay.pem", "relays.crt", s->authority};
    const struct haproxy_file *files;
    uint32_t n = haproxy_tls_build_files(&files, &s->mesh, 1767225600, &s->mem);

    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        uint32_t k = 0;

        while (k < n && !bytes_equal_str(files[k].name, names[i]))
            k++;
        assert_true(k < n && files[k].text.len > 0);
    }
    assert_true(config->len > 0);
}

/* A service of the other cluster, as a host that calls it has it. */
static void take_called(struct side *s)
{
    struct lookup_service about = {.name = bytes_str("api@eu")};
    struct lookup_endpoint gate = {.instance = {{7}},
                                   .addr = bytes_str("10.0.0.2"),
                                   .port = 5490,
                                   .weight = LOOKUP_WEIGHT,
                                   .registration = bytes_str("eu")};
    struct ulid_text to = mesh_label(&other);
    struct lookup_mesh how = {
        .service = about.name,
        .address = bytes_str("127.77.0.1:5480"),
        .spec = {.kind = MESH_KIND_TCP},
        .relay = bytes_str(arena_printf(&s->mem, "api.%s.gate.%s.mesh.kith", to.s, to.s)),
        .gateways = &gate,
        .gateways_n = 1};

    mesh_apply_lookup(&s->mesh, &(struct effect_lookup){.full_begin = true,
                                                        .services = &about,
                                                        .services_n = 1,
                                                        .full_end = true,
                                                        .mesh = &how,
                                                        .mesh_n = 1});
}

/* Two services of this cluster, of which the other one may find the first. */
static void take_own(struct side *s, enum mesh_kind kind)
{
    struct lookup_service about[] = {{.name = bytes_str("api")}, {.name = bytes_str("secret")}};
    struct lookup_mesh how[] = {
        {.service = about[0].name, .address = bytes_str("127.77.0.1:5480"), .spec = {.kind = kind}},
        {.service = about[1].name,
         .address = bytes_str("127.77.0.2:5480"),
         .spec = {.kind = kind}}};

    mesh_apply_lookup(&s->mesh, &(struct effect_lookup){.full_begin = true,
                                                        .services = about,
                                                        .services_n = 2,
                                                        .full_end = true,
                                                        .mesh = how,
                                                        .mesh_n = 2});
}

/* The word behind `before`. */
static struct bytes word_behind(const struct buf *text, const char *before)
{
    const char *at = strstr(buf_cstr((struct buf *)(uintptr_t)text), before);

    assert_non_null(at);
    at += strlen(before);
    return bytes_of(at, strcspn(at, " \n"));
}

static void remote_service_is_called_through_gateways(void **state)
{
    struct side s = {0};
    struct buf config = {0}, server = {0};

    (void)state;
    open_side(&s, /* gateway= */ false);
    take_called(&s);
    haproxy_write_config(&config, &s.mesh, &(struct haproxy_setup){0});
    assert_true(has(&config, "frontend api:eu:\n"));
    buf_printf(&server, "10.0.0.2:5490 ssl crt relay.pem ca-file %s verify required", s.authority);
    assert_true(has(&config, buf_cstr(&server)));
    assert_true(has(&config, "sni str(api."));
    assert_false(has(&config, "frontend .relay\n"));
    assert_files(&s, &config);
    buf_deinit(&server);
    buf_deinit(&config);
    close_side(&s);
}

/* Only for services that are exported to the other cluster. */
static void gateway_accepts_inbound_calls(void **state)
{
    static const char *const called[] = {
        [MESH_KIND_TCP] = "frontend .relay.tcp:\n", [MESH_KIND_HTTP] = "frontend .relay.http:\n"};

    (void)state;
    for (enum mesh_kind kind = MESH_KIND_TCP; kind <= MESH_KIND_HTTP; kind++) {
        struct side s = {0};
        struct buf config = {0};

        open_side(&s, /* gateway= */ true);
        take_own(&s, kind);
        haproxy_write_config(&config, &s.mesh, &(struct haproxy_setup){0});
        assert_true(has(&config, "bind 10.0.0.2:5490\n"));
        const char *from = strstr(buf_cstr(&config), called[kind]);

        assert_non_null(from);
        assert_non_null(strstr(from, " var(sess.to) -m str api\n"));
        assert_null(strstr(buf_cstr(&config), "-m str secret"));
        assert_files(&s, &config);
        buf_deinit(&config);
        close_side(&s);
    }
}

/* The gateway forwards calls from its own cluster unchanged. They carry a credential that only this cluster's hosts
 * have. */
static void gateway_forwards_outbound_calls(void **state)
{
    struct side caller = {0}, gate = {0};
    struct buf calls = {0}, config = {0};

    (void)state;
    open_side(&caller, /* gateway= */ false);
    open_side(&gate, /* gateway= */ true);
    take_called(&caller);
    haproxy_write_config(&calls, &caller.mesh, &(struct haproxy_setup){0});
    haproxy_write_config(&config, &gate.mesh, &(struct haproxy_setup){0});
    assert_true(has(&config, "server 1 10.0.0.1:5490 check"));
    struct bytes word = word_behind(&calls, " alpn ");

    assert_int_equal(word.len, ULID_TEXT_LEN);
    assert_true(bytes_equal(word, word_behind(&config, "req.ssl_alpn -m str ")));
    buf_deinit(&calls);
    buf_deinit(&config);
    close_side(&caller);
    close_side(&gate);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(remote_service_is_called_through_gateways),
        cmocka_unit_test(gateway_accepts_inbound_calls),
        cmocka_unit_test(gateway_forwards_outbound_calls),
    };

    keys_init();
    return cmocka_run_group_tests(tests, NULL, NULL);
}

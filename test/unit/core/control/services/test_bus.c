#include "core/auth/bus_permissions.h"
#include "core/control/services/bus.h"

#include "core/auth/bus_keys.h"
#include "core/control/bus/bus_service.h"
#include "core/control/services/spec_vars.h"
#include "world.h"

#include "test.h"

#include <string.h>

static struct service_spec with_bus(const char *name)
{
    struct service_spec spec = world_spec(name, 1, NULL);
    static const struct bytes publish[] = {{(const uint8_t *)"orders.new", 10}},
                              subscribe[] = {{(const uint8_t *)"orders.>", 8}},
                              streams[] = {{(const uint8_t *)"ORDERS", 6}};

    spec.bus = (struct bus_spec){.enabled = true,
                                 .publish = publish,
                                 .publish_n = 1,
                                 .subscribe = subscribe,
                                 .subscribe_n = 1,
                                 .streams = streams,
                                 .streams_n = 1};
    return spec;
}

static const char *resolve(const struct spec_vars *v, const char *text, struct arena *mem)
{
    return arena_str(mem, spec_vars_expand(v, bytes_str(text), mem));
}

static void test_accounts_reflect_service_permissions(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct service_spec web = with_bus("web"), other = world_spec("other", 1, NULL), bus = other;
    struct catalog *c = &w->nodes[0].control->context.catalog;
    struct arena mem = {0};
    struct key32 ring = {{1}}, key;

    bus.files = &(struct file_spec){.text = bytes_str("${messages.accounts}")};
    bus.files_n = 1;
    bus_keys_derive(&key, &ring);
    struct spec_vars v = {
        .catalog = c, .bus_key = &key, .service = bytes_str("web"), .addr = bytes_str("10.0.0.1")};

    uint64_t before = spec_vars_files_hash(c, &bus);

    world_apply(w, 0, &other, 1);
    assert_true(spec_vars_files_hash(c, &bus) == before); /* that service does not use the bus */
    world_apply(w, 0, &web, 1);
    assert_false(spec_vars_files_hash(c, &bus) == before);
    const char *accounts = resolve(&v, "${messages.accounts}", &mem);

    assert_non_null(strstr(
        accounts, "permissions: {publish: [\"orders.new\", \"later.orders.new\", \"$JS.API.INFO\", "
                  "\"$JS.API.STREAM.INFO.ORDERS\""));
    assert_non_null(strstr(accounts, "\"$JS.API.CONSUMER.MSG.NEXT.ORDERS.*\""));
    assert_null(strstr(accounts, "*.ORDERS")); /* a consumer of that name, on another stream */
    assert_non_null(strstr(accounts, "subscribe: [\"orders.>\", \"_INBOX.web.>\"]"));
    assert_null(strstr(accounts, "other"));
    assert_null(strstr(accounts, "SYS")); /* a reload would replace it */
    assert_null(strstr(accounts, "password"));
    assert_memory_equal(resolve(&v, "${messages.key}", &mem), "SU", 2);
    assert_memory_equal(resolve(&v, "${messages.certificate}", &mem), "-----BEGIN PRIVATE KEY", 22);
    assert_memory_equal(resolve(&v, "${messages.authority}", &mem), "-----BEGIN CERTIFICATE", 22);
    arena_deinit(&mem);
    world_free(w);
}

/* Each of the services provides a function, and may call all of them. */
static void test_inboxes_of_callers_displace_no_user(void **state)
{
    (void)state;
    enum { SERVICES = 70 };
    struct world *w = world_new(1);
    struct spec_vars v = {.catalog = &w->nodes[0].control->context.catalog,
                          .bus_key = &(struct key32){{1}}};
    struct bytes all = bytes_str("shop.*");
    struct arena mem = {0};
    unsigned users = 0, lists = 0;

    for (unsigned i = 0; i < SERVICES; i++) {
        struct service_spec spec = with_bus(arena_printf(&mem, "s%059u", i));
        struct function_spec f = {.name = bytes_str(arena_printf(&mem, "shop.f%u", i)),
                                  .version = bytes_str("1.0.0")};

        spec.bus.publish = &all;
        spec.functions = &f;
        spec.functions_n = 1;
        world_apply(w, 0, &spec, 1);
    }
    const char *accounts = resolve(&v, "${messages.accounts}", &mem);

    for (const char *at = accounts; (at = strstr(at, "allow_responses")) != NULL; at++)
        users++;
    for (const char *at = accounts; (at = strstr(at, ".>\", \"$JS.API.INFO")) != NULL; at++)
        lists++;
    assert_int_equal(users, SERVICES);
    assert_in_range(lists, SERVICES / 4, SERVICES - 1);
    assert_true(strlen(accounts) <= FILE_SPEC_TEXT_MAX);
    arena_deinit(&mem);
    world_free(w);
}

/* MQTT clients have a user and a password, which exist only where MQTT is enabled. */
static void test_mqtt_has_users_of_its_own(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct service_spec web = with_bus("web"), bus;
    struct arena mem = {0};
    struct key32 ring = {{1}}, key;

    bus_keys_derive(&key, &ring);
    struct spec_vars v = {.catalog = &w->nodes[0].control->context.catalog,
                          .bus_key = &key,
                          .service = bytes_str("web"),
                          .addr = bytes_str("10.0.0.1")};

    bus_service_fill(&bus, 1, BUS_LISTENER_MQTT);
    world_apply(w, 0, &web, 1);
    world_apply(w, 0, &bus, 1);
    const char *accounts = resolve(&v, "${messages.accounts}", &mem);
    const char *user = strstr(accounts, "{user: \"web\", allowed_connection_types: [\"MQTT\"]");

    assert_non_null(user);
    assert_non_null(strstr(user, resolve(&v, "password: \"${messages.password}\"", &mem)));
    assert_non_null(
        strstr(user, "subscribe: [\"orders.>\", \"orders\", \"$MQTT.sub.>\", \"_INBOX.web.>\"]"));
    assert_non_null(strstr(accounts, "{user: \"$operator\", allowed"));
    arena_deinit(&mem);
    world_free(w);
}

static void test_rule_service_learns_which_functions_are_idempotent(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct service_spec web = with_bus("web"), rules = with_bus(BUS_RULE_HELPER);
    struct function_spec price = {.name = bytes_str("shop.price"), .version = bytes_str("1.0.0")};
    struct catalog *c = &w->nodes[0].control->context.catalog;
    struct spec_vars v = {.catalog = c, .bus_key = &(struct key32){{1}}};
    struct arena mem = {0};

    rules.files = &(struct file_spec){.text = bytes_str("${messages.callable}")};
    rules.files_n = 1;
    web.functions = &price;
    web.functions_n = 1;
    world_apply(w, 0, &web, 1);
    uint64_t before = spec_vars_files_hash(c, &rules);

    price.idempotent = true;
    world_apply(w, 0, &web, 1);
    assert_false(spec_vars_files_hash(c, &rules) == before);
    assert_string_equal(
        resolve(&v, "${messages.callable}", &mem),
        "{\"functions\": [\n{\"name\": \"shop.price\", \"version\": \"1.0.0\", \"pure\": false, "
        "\"idempotent\": true, \"program\": false}]}\n");
    assert_true(bus_value_is_allowed(&rules, bytes_str("callable")));
    assert_false(bus_value_is_allowed(&web, bytes_str("callable")));
    arena_deinit(&mem);
    world_free(w);
}

/* Otherwise any service could impersonate a server. */
static unsigned count_occurrences(const char *text, const char *part)
{
    unsigned n = 0;

    for (; (text = strstr(text, part)); text++)
        n++;
    return n;
}

/* nats-server does not start with two users of one key. */
static void test_service_created_twice_is_listed_once(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    struct service_spec web = with_bus("web");
    struct function_spec price = {.name = bytes_str("orders.new"), .version = bytes_str("1.0.0")};
    struct arena mem = {0};

    web.functions = &price;
    web.functions_n = 1;
    world_cut(w, 0, 1);
    world_apply(w, 0, &web, 1);
    world_run(w, KITH_SEC);
    world_apply(w, 1, &web, 1);
    world_run(w, KITH_SEC);
    world_revive(w, 0);
    world_revive(w, 1);
    world_heal(w, 0, 1);
    world_run(w, 10 * KITH_SEC);
    for (size_t i = 0; i < 2; i++) {
        struct spec_vars v = {.catalog = &w->nodes[i].control->context.catalog,
                              .bus_key = &(struct key32){{1}},
                              .service = web.name,
                              .spec = &web};

        assert_int_equal(count_occurrences(resolve(&v, "${messages.accounts}", &mem), "{nkey: "),
                         2); /* with the operator's */
        assert_int_equal(count_occurrences(resolve(&v, "${messages.callable}", &mem), "orders.new"),
                         1);
        assert_int_equal(count_occurrences(resolve(&v, "${messages.functions}", &mem), "1.0.0"),
                         2); /* as provided, and as callable */
    }
    arena_deinit(&mem);
    world_free(w);
}

static void test_credentials_are_available_only_to_their_owners(void **state)
{
    (void)state;
    struct service_spec web = with_bus("web"), other = world_spec("other", 1, NULL),
                        bus = world_spec(BUS_SERVICE, 1, NULL);

    assert_true(bus_value_is_allowed(&web, bytes_str("key")));
    assert_true(bus_value_is_allowed(&other, bytes_str("authority")));
    assert_false(bus_value_is_allowed(&other, bytes_str("key")));
    assert_false(bus_value_is_allowed(&web, bytes_str("certificate")));
    assert_false(bus_value_is_allowed(&web, bytes_str("accounts")));
    assert_false(bus_value_is_allowed(&bus, bytes_str("other")));
    assert_true(bus_value_is_allowed(&bus, bytes_str("certificate")));
}

static void test_token_is_denied_all_versions_of_a_denied_function(void **state)
{
    (void)state;
    struct bytes allowed = bytes_str("shop.>"), denied = bytes_str("shop.refund");
    struct bus_permissions perms = {.publish = {.allow = {.items = &allowed, .count = 1},
                                                .deny = {.items = &denied, .count = 1}}};
    struct bus_user user = {.name = bytes_str("ada")};
    struct arena mem = {0};

    bus_user_describe(&user, &perms, &mem);
    assert_non_null(strstr(
        arena_str(&mem, user.permissions),
        "\"_V.*.shop.>\"], deny: [\"shop.refund\", \"later.shop.refund\", \"_V.*.shop.refund\"]"));
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_accounts_reflect_service_permissions),
        cmocka_unit_test(test_inboxes_of_callers_displace_no_user),
        cmocka_unit_test(test_mqtt_has_users_of_its_own),
        cmocka_unit_test(test_token_is_denied_all_versions_of_a_denied_function),
        cmocka_unit_test(test_rule_service_learns_which_functions_are_idempotent),
        cmocka_unit_test(test_service_created_twice_is_listed_once),
        cmocka_unit_test(test_credentials_are_available_only_to_their_owners),
    };

    keys_init();
    return cmocka_run_group_tests(tests, NULL, NULL);
}

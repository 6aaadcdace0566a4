#include "api/model/directory.h"

#include "daemon/store/lookup_map.h"
#include "stand.h"
#include "test.h"

#include <stdio.h>

static struct stand s;

static uint64_t index_of(const char *name)
{
    return directory_resource(&s.hub.directory, bytes_str(name))->index;
}

static int begin(void **state)
{
    (void)state;
    stand_init(&s);
    return 0;
}

static int end(void **state)
{
    (void)state;
    stand_deinit(&s);
    return 0;
}

static void an_index_changes_when_the_answer_does_and_only_then(void **state)
{
    (void)state;
    struct lookup_endpoint e[] = {stand_endpoint(1, &stand_a, ENDPOINT_HEALTH_PASSING),
                                  stand_endpoint(2, &stand_b, ENDPOINT_HEALTH_PASSING)};
    struct lookup_endpoint turned[] = {e[1], e[0]};

    stand_tell(&s, "api", e, 2);
    uint64_t first = index_of("api");

    stand_tell(&s, "api", turned, 2); /* the same endpoints in a different order */
    e[1].rtt_us = 200;
    stand_tell(&s, "api", e, 2);
    stand_tell(&s, "web", e, 1);
    assert_int_equal(index_of("api"), first);
    assert_int_equal(
        directory_read_service(&s.hub.directory, bytes_str("api"))->info.endpoints[1].rtt_us, 200);
    e[1].health = ENDPOINT_HEALTH_CRITICAL;
    stand_tell(&s, "api", e, 2);
    uint64_t second = index_of("api");

    assert_true(second > first);
    e[1].output = bytes_str("connection refused");
    stand_tell(&s, "api", e, 2);
    assert_true(index_of("api") > second);
}

static void only_affected_watchers_are_woken(void **state)
{
    (void)state;
    struct watcher api = {0}, web = {0}, ghost = {0}, again = {0};
    struct lookup_endpoint e = stand_endpoint(1, &stand_a, ENDPOINT_HEALTH_PASSING);
    struct directory *d = &s.hub.directory;

    stand_tell(&s, "api", &e, 1);
    stand_tell(&s, "web", &e, 1);
    directory_watch(directory_resource(d, bytes_str("api")), &api);
    directory_watch(directory_resource(d, bytes_str("api")), &again);
    directory_watch(directory_resource(d, bytes_str("web")), &web);
    directory_watch(directory_resource(d, bytes_str("ghost")), &ghost);
    directory_unwatch(&again);
    e.port = 1;
    stand_tell(&s, "api", &e, 1);
    assert_int_equal(s.woken, 1);
    assert_null(api.watched);
    e.port = 2;
    stand_tell(&s, "api", &e, 1); /* told once */
    assert_int_equal(s.woken, 1);
    stand_tell(&s, "ghost", &e, 1);
    assert_int_equal(s.woken, 2);
    stand_tell_gone(&s, "web");
    assert_int_equal(s.woken, 3);
    assert_null(web.watched);
}

static void removed_service_keeps_an_index(void **state)
{
    (void)state;
    struct lookup_endpoint e = stand_endpoint(1, &stand_a, ENDPOINT_HEALTH_PASSING);
    struct directory *d = &s.hub.directory;

    stand_tell(&s, "api", &e, 1);
    uint64_t before = index_of("api"), list = d->service_list.index;

    stand_tell_gone(&s, "api");
    assert_null(directory_read_service(d, bytes_str("api")));
    assert_null(directory_first(d));
    assert_null(directory_first_name(d));
    assert_true(index_of("api") > before);
    assert_true(d->service_list.index > list);
    assert_int_equal(index_of("never"), 1000);
}

static void the_list_changes_with_names_and_tags_only(void **state)
{
    (void)state;
    const struct bytes own[] = {bytes_str("b"), bytes_str("a"), bytes_str("b")};
    struct lookup_endpoint e = stand_endpoint(1, &stand_a, ENDPOINT_HEALTH_PASSING);
    struct directory *d = &s.hub.directory;

    stand_tell(&s, "api", &e, 1);
    uint64_t list = d->service_list.index;

    e.port = 1;
    stand_tell(&s, "api", &e, 1);
    assert_int_equal(d->service_list.index, list);
    e.own_tags = true;
    e.tags = own;
    e.tags_n = 3;
    stand_tell(&s, "api", &e, 1);
    assert_true(d->service_list.index > list);
    struct bytes listed = directory_first_name(d)->fingerprint->list_entry;

    assert_true(bytes_equal(listed, bytes_of("+a\0b\0v1\0", 8)));
    list = d->service_list.index;
    stand_tell(&s, "api", &e, 0);
    assert_true(d->service_list.index > list);
}

static void renaming_a_member_changes_its_services(void **state)
{
    (void)state;
    struct lookup_endpoint e = stand_endpoint(1, &stand_b, ENDPOINT_HEALTH_PASSING);
    struct lookup_endpoint other = stand_endpoint(1, &stand_a, ENDPOINT_HEALTH_PASSING);
    struct directory *d = &s.hub.directory;

    stand_tell(&s, "api", &e, 1);
    stand_tell(&s, "web", &other, 1);
    uint64_t api = index_of("api"), web = index_of("web"), nodes = d->nodes.index;

    stand_tell_member(&s, &stand_b, MEMBER_STATE_ALIVE, "b"); /* nothing new */
    assert_int_equal(d->nodes.index, nodes);
    stand_tell_member(&s, &stand_b, MEMBER_STATE_ALIVE, "bee");
    assert_true(d->nodes.index > nodes);
    assert_true(index_of("api") > api);
    assert_int_equal(index_of("web"), web);
    api = index_of("api");
    stand_tell_member(&s, &stand_b, MEMBER_STATE_DEAD, "bee"); /* services are reported apart */
    assert_int_equal(index_of("api"), api);
    stand_tell_member(&s, &stand_b, MEMBER_STATE_UNKNOWN, "");
    assert_null(directory_member(d, &stand_b));
}

static void node_index_changes_only_with_its_own_services(void **state)
{
    (void)state;
    struct lookup_endpoint e[] = {stand_endpoint(1, &stand_a, ENDPOINT_HEALTH_PASSING),
                                  stand_endpoint(2, &stand_b, ENDPOINT_HEALTH_PASSING)};
    struct directory *d = &s.hub.directory;
    struct dir_member *a = directory_member_by_name(d, bytes_str("a"));
    struct dir_member *b = directory_member_by_name(d, bytes_str("b"));
    struct watcher w = {0};

    stand_tell(&s, "api", e, 2);
    uint64_t a_index = a->resource.index, b_index = b->resource.index;

    e[1].port = 7;
    stand_tell(&s, "api", e, 2);
    assert_int_equal(a->resource.index, a_index);
    assert_true(b->resource.index > b_index);
    b_index = b->resource.index;
    stand_tell(&s, "api", e, 1);
    assert_int_equal(a->resource.index, a_index);
    assert_true(b->resource.index > b_index);
    b_index = b->resource.index;
    stand_tell_gone(&s, "api");
    assert_true(a->resource.index > a_index);
    assert_int_equal(b->resource.index, b_index);
    directory_watch(&b->resource, &w);
    stand_tell_member(&s, &stand_b, MEMBER_STATE_UNKNOWN, ""); /* wakes the member's watchers */
    assert_int_equal(s.woken, 1);
    assert_null(directory_member_by_name(d, bytes_str("b")));
}

static void resync_removes_omitted_entries(void **state)
{
    (void)state;
    struct lookup_endpoint e = stand_endpoint(1, &stand_a, ENDPOINT_HEALTH_PASSING);
    struct directory *d = &s.hub.directory;

    stand_tell(&s, "api", &e, 1);
    stand_tell(&s, "web", &e, 1);
    uint64_t web = index_of("web");

    directory_apply(d, &(struct effect_lookup){.full_begin = true});
    stand_tell(&s, "web", &e, 1);
    stand_tell_member(&s, &stand_a, MEMBER_STATE_ALIVE, "a");
    assert_non_null(directory_read_service(d, bytes_str("api")));
    directory_apply(d, &(struct effect_lookup){.full_end = true});
    assert_null(directory_read_service(d, bytes_str("api")));
    assert_null(directory_member(d, &stand_b));
    assert_non_null(directory_member(d, &stand_a));
    assert_int_equal(index_of("web"), web);
}

/* Until the resync ends, readers still use the previous file. */
static void changes_during_a_resync_apply_at_its_end(void **state)
{
    (void)state;
    struct watcher w = {0};
    struct lookup_endpoint e = stand_endpoint(1, &stand_a, ENDPOINT_HEALTH_PASSING);
    struct directory *d = &s.hub.directory;

    stand_tell(&s, "api", &e, 1);
    uint64_t api = index_of("api"), list = d->service_list.index;

    directory_watch(directory_resource(d, bytes_str("api")), &w);
    directory_apply(d, &(struct effect_lookup){.full_begin = true});
    e.port = 1;
    stand_tell(&s, "api", &e, 1);
    stand_tell(&s, "new", &e, 1);
    assert_int_equal(index_of("api"), api);
    assert_int_equal(d->service_list.index, list);
    assert_int_equal(s.woken, 0);
    directory_apply(d, &(struct effect_lookup){.full_end = true});
    assert_true(index_of("api") > api);
    assert_true(d->service_list.index > list);
    assert_int_equal(s.woken, 1);
}

static void services_on_a_node_are_found_without_reading_others(void **state)
{
    (void)state;
    struct lookup_endpoint e[] = {stand_endpoint(1, &stand_a, ENDPOINT_HEALTH_PASSING),
                                  stand_endpoint(2, &stand_b, ENDPOINT_HEALTH_CRITICAL)};
    struct directory *d = &s.hub.directory;

    stand_tell(&s, "both", e, 2);
    stand_tell(&s, "here", e, 1);
    stand_tell(&s, "there", e + 1, 1);
    const struct dir_service *on = directory_first_on(d, &stand_b);

    assert_true(bytes_equal_str(on->name, "both"));
    on = directory_next_on(on, &stand_b);
    assert_true(bytes_equal_str(on->name, "there"));
    assert_null(directory_next_on(on, &stand_b));
    assert_int_equal(d->health_counts[ENDPOINT_HEALTH_PASSING], 2);
    assert_int_equal(d->health_counts[ENDPOINT_HEALTH_CRITICAL], 2);
    stand_tell_gone(&s, "there");
    assert_int_equal(d->health_counts[ENDPOINT_HEALTH_CRITICAL], 1);
}

/* An empty list would wrongly mean that nothing exists. */
static void unreadable_lookup_file_is_an_error(void **state)
{
    (void)state;
    struct lookup_endpoint e = stand_endpoint(1, &stand_a, ENDPOINT_HEALTH_PASSING);

    stand_tell(&s, "api", &e, 1);
    s.problem = LOOKUP_TORN;
    assert_int_equal(stand_get(&s, "/v1/health/service/api"), 503);
    assert_int_equal(stand_get(&s, "/api/v1/prometheus"), 503);
    s.problem = 0;
    assert_int_equal(stand_get(&s, "/v1/health/service/api"), 200);
    assert_int_equal(stand_count(&s), 1);
}

/* Queries for unknown names use bounded memory. A name that has a watcher is kept. */
static void unknown_names_are_forgotten(void **state)
{
    (void)state;
    struct watcher w = {0};
    struct directory *d = &s.hub.directory;
    char name[16];

    directory_watch(directory_resource(d, bytes_str("waited-for")), &w);
    for (unsigned i = 0; i < DIRECTORY_GONE_MAX + 100; i++) {
        snprintf(name, sizeof(name), "n%u", i);
        (void)index_of(name);
    }
    assert_true(d->gone_n <= DIRECTORY_GONE_MAX + 2);
    assert_true(w.watched == directory_resource(d, bytes_str("waited-for")));
    directory_unwatch(&w);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(an_index_changes_when_the_answer_does_and_only_then),
        CASE(only_affected_watchers_are_woken),
        CASE(removed_service_keeps_an_index),
        CASE(the_list_changes_with_names_and_tags_only),
        CASE(renaming_a_member_changes_its_services),
        CASE(node_index_changes_only_with_its_own_services),
        CASE(resync_removes_omitted_entries),
        CASE(changes_during_a_resync_apply_at_its_end),
        CASE(services_on_a_node_are_found_without_reading_others),
        CASE(unreadable_lookup_file_is_an_error),
        CASE(unknown_names_are_forgotten),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

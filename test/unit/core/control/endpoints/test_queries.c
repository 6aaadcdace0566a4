/* Prepared queries as rows: created at one peer, and found at another by name, id or name prefix. */
#include "core/control/endpoints/queries.h"

#include "world.h"

#include "test.h"

#include <string.h>

static struct arena mem;

static struct query_list answer(struct world *w)
{
    struct query_list list = {0};
    struct wire_error err;

    assert_int_equal(w->reply_kind, WIRE_QUERY_LIST);
    assert_int_equal(query_list_decode(&list, buf_bytes(&w->reply), &mem, &err), 0);
    return list;
}

static void ask_put(struct world *w, const struct ulid *id, const char *name, const char *service,
                    bool template)
{
    struct put_query request = {.query = {.id = *id,
                                          .name = bytes_str(name),
                                          .service = bytes_str(service),
                                          .template = template}};
    struct buf payload = {0};

    put_query_encode(&payload, &request);
    world_request(w, 0, WIRE_PUT_QUERY, buf_bytes(&payload));
    buf_deinit(&payload);
}

static struct ulid make(struct world *w, const char *name, const char *service, bool template)
{
    ask_put(w, &(struct ulid){0}, name, service, template);
    struct query_list list = answer(w);

    assert_int_equal(list.queries_n, 1);
    return list.queries[0].id;
}

/* At the other peer; NULL: nothing answers for the name. */
static const char *service_of(struct world *w, const char *name)
{
    struct get_queries request = {.name = bytes_str(name)};
    struct buf payload = {0};

    world_pass(w, 10 * LATENCY);
    get_queries_encode(&payload, &request);
    world_request(w, 1, WIRE_GET_QUERIES, buf_bytes(&payload));
    buf_deinit(&payload);
    struct query_list list = answer(w);

    return list.queries_n ? arena_str(&mem, list.queries[0].service) : NULL;
}

static void drop(struct world *w, const struct ulid *id)
{
    struct buf payload = {0};

    drop_query_encode(&payload, &(struct drop_query){.id = *id});
    world_request(w, 0, WIRE_DROP_QUERY, buf_bytes(&payload));
    buf_deinit(&payload);
}

static void query_name_is_unique_and_can_change(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    struct ulid id = make(w, "Shop", "web", false);

    assert_string_equal(service_of(w, "sHOP"), "web");
    ask_put(w, &(struct ulid){0}, "shop", "other", false);
    assert_int_equal(w->reply_kind, WIRE_FAILED);
    ask_put(w, &id, "sale", "web2", false);
    assert_int_equal(w->reply_kind, WIRE_QUERY_LIST);
    assert_null(service_of(w, "shop"));
    assert_string_equal(service_of(w, "sale"), "web2");
    drop(w, &id);
    assert_null(service_of(w, "sale"));
    drop(w, &id);
    assert_int_equal(w->reply_kind, WIRE_FAILED);
    ask_put(w, &id, "sale", "web", false);
    assert_int_equal(w->reply_kind, WIRE_FAILED);
    ask_put(w, &(struct ulid){0}, "/sale", "web", false);
    assert_int_equal(w->reply_kind, WIRE_FAILED);
    world_free(w);
}

static void longest_prefix_wins(void **state)
{
    (void)state;
    struct world *w = world_new(2);

    make(w, "geo-", "short", true);
    make(w, "geo-db", "long", true);
    make(w, "geo-d", "no template", false);
    assert_string_equal(service_of(w, "geo-db-eu"), "long");
    assert_string_equal(service_of(w, "geo-d"), "no template");
    assert_string_equal(service_of(w, "geo-dx"), "short");
    assert_null(service_of(w, "geo"));
    make(w, "", "all", true);
    make(w, "", "nameless", false);
    assert_string_equal(service_of(w, "geo"), "all");
    world_free(w);
}

static int forget(void **state)
{
    (void)state;
    arena_deinit(&mem);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(query_name_is_unique_and_can_change, forget),
        cmocka_unit_test_teardown(longest_prefix_wins, forget),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

#include "api/model/key_cache.h"

#include "lib/base/mem.h"
#include "test.h"

static struct directory d;
static struct key_cache s;
static struct watcher *woken[16];
static unsigned woken_n;
static uint64_t number;

static void note(void *arg, struct watcher *w)
{
    (void)arg;
    woken[woken_n++] = w;
}

static int begin(void **state)
{
    (void)state;
    number = woken_n = 0;
    directory_init(&d, 1000, &(struct directory_host){.woken = note});
    key_cache_init(&s, &d);
    return 0;
}

static int end(void **state)
{
    (void)state;
    key_cache_deinit(&s);
    directory_deinit(&d);
    return 0;
}

/* ---- updates from the peer ---- */

static void tell(const struct key_update *keys, uint32_t n)
{
    key_cache_apply(&s, &(struct effect_keys){.number = ++number, .keys = keys, .keys_n = n});
}

static void put(const char *name, const char *value, uint64_t index)
{
    struct key_update k = {
        .info = {.key = bytes_str(name), .value = bytes_str(value), .created = 1, .index = index}};

    tell(&k, 1);
}

static void lose(const char *name)
{
    struct key_update k = {.gone = true, .info = {.key = bytes_str(name)}};

    tell(&k, 1);
}

static void tell_session(uint8_t id, uint8_t node, bool gone)
{
    struct session_update t = {.gone = gone, .id = {{id}}, .node = {{node}}};

    key_cache_apply(&s, &(struct effect_keys){.number = ++number, .sessions = &t, .sessions_n = 1});
}

static uint64_t index_of(enum key_cache_kind kind, const char *prefix, const char *separator)
{
    return key_cache_view_resource(&s, kind, bytes_str(prefix), bytes_str(separator))->index;
}

/* ---- stories ---- */

static void keys_are_found_by_name_and_by_prefix(void **state)
{
    (void)state;
    put("a/b", "1", 5);
    put("a", "0", 4);
    put("b", "2", 6);
    put("a/c", "3", 7);
    assert_true(bytes_equal_str(key_cache_find(&s, bytes_str("a/b"))->value, "1"));
    assert_null(key_cache_find(&s, bytes_str("a/")));
    const struct key_info *k = key_cache_first(&s, bytes_str("a/"));

    assert_true(bytes_equal_str(k->key, "a/b"));
    k = key_cache_next(&s, k, bytes_str("a/"));
    assert_true(bytes_equal_str(k->key, "a/c"));
    assert_null(key_cache_next(&s, k, bytes_str("a/")));
    lose("a/b");
    assert_true(bytes_equal_str(key_cache_first(&s, bytes_str("a/"))->key, "a/c"));
    assert_null(key_cache_first(&s, bytes_str("c")));
}

static void a_keys_index_changes_when_it_does(void **state)
{
    (void)state;
    struct watcher w = {0};
    uint64_t none = key_cache_key_resource(&s, bytes_str("a"))->index;

    directory_watch(key_cache_key_resource(&s, bytes_str("a")), &w);
    put("b", "1", 5);
    assert_int_equal(woken_n, 0);
    put("a", "1", 6);
    assert_int_equal(woken_n, 1);
    uint64_t first = key_cache_key_resource(&s, bytes_str("a"))->index;

    assert_true(first > none);
    put("a", "1", 6); /* said again */
    assert_int_equal(key_cache_key_resource(&s, bytes_str("a"))->index, first);
    lose("a");
    uint64_t gone = key_cache_key_resource(&s, bytes_str("a"))->index;

    assert_true(gone > first);
    lose("a");
    assert_int_equal(key_cache_key_resource(&s, bytes_str("a"))->index, gone);
}

static void prefix_index_changes_with_its_keys(void **state)
{
    (void)state;
    uint64_t empty = index_of(KEY_CACHE_TREE, "a/", "");

    put("b", "1", 5);
    assert_int_equal(index_of(KEY_CACHE_TREE, "a/", ""), empty);
    put("a/x", "1", 6);
    uint64_t one = index_of(KEY_CACHE_TREE, "a/", "");

    assert_true(one > empty);
    put("a/x", "2", 7);
    assert_true(index_of(KEY_CACHE_TREE, "a/", "") > one);
}

static void names_change_only_when_the_list_does(void **state)
{
    (void)state;
    put("a/x/1", "", 1);
    uint64_t all = index_of(KEY_CACHE_NAMES, "a/", ""), top = index_of(KEY_CACHE_NAMES, "a/", "/");

    put("a/x/1", "other", 2); /* its value is not in the list */
    assert_int_equal(index_of(KEY_CACHE_NAMES, "a/", ""), all);
    put("a/x/2", "", 3); /* the shorter list has a/x/ already */
    assert_true(index_of(KEY_CACHE_NAMES, "a/", "") > all);
    assert_int_equal(index_of(KEY_CACHE_NAMES, "a/", "/"), top);
    lose("a/x/1");
    assert_int_equal(index_of(KEY_CACHE_NAMES, "a/", "/"), top);
    lose("a/x/2");
    assert_true(index_of(KEY_CACHE_NAMES, "a/", "/") > top);
    top = index_of(KEY_CACHE_NAMES, "a/", "/");
    put("a/", "", 4); /* lists itself, whatever is below it */
    assert_true(index_of(KEY_CACHE_NAMES, "a/", "/") > top);
}

static void names_are_cut_at_the_separator(void **state)
{
    (void)state;
    static const struct {
        const char *name, *prefix, *separator, *folded;
    } cases[] = {
        {"a/b/c", "", "/", "a/"},         {"a/b/c", "a/", "/", "a/b/"},
        {"a/b", "a/", "/", "a/b"},        {"a/b/c", "a", "/", "a/"},
        {"a/b/c", "", "", "a/b/c"},       {"a--b--c", "a--", "--", "a--b--"},
        {"a/b/c", "a/b/c", "/", "a/b/c"},
    };

    for (unsigned i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        assert_true(bytes_equal_str(key_cache_truncate_name(bytes_str(cases[i].name),
                                                            bytes_str(cases[i].prefix),
                                                            bytes_str(cases[i].separator)),
                                    cases[i].folded));
}

static void sessions_come_and_go(void **state)
{
    (void)state;
    struct ulid node = {{9}}, one = {{1}};
    struct bytes of = ulid_bytes(&node), none = {0};
    uint64_t before = key_cache_view_resource(&s, KEY_CACHE_NODE, of, none)->index;

    tell_session(2, 8, false);
    assert_int_equal(key_cache_view_resource(&s, KEY_CACHE_NODE, of, none)->index, before);
    tell_session(1, 9, false);
    assert_true(key_cache_view_resource(&s, KEY_CACHE_NODE, of, none)->index > before);
    assert_non_null(key_cache_find_session(&s, &one));
    uint64_t all = s.all_sessions.index;

    tell_session(1, 9, false);
    assert_int_equal(s.all_sessions.index, all);
    tell_session(1, 9, true);
    assert_null(key_cache_find_session(&s, &one));
    assert_true(s.all_sessions.index > all);
}

static void resync_replaces_all_entries(void **state)
{
    (void)state;
    struct key_update k = {.info = {.key = bytes_str("b"), .index = 2}};

    put("a", "", 1);
    tell_session(1, 9, false);
    key_cache_apply(
        &s, &(struct effect_keys){.number = 7, .full_begin = true, .keys = &k, .keys_n = 1});
    assert_non_null(key_cache_find(&s, bytes_str("a")));
    assert_false(s.ready);
    key_cache_apply(&s, &(struct effect_keys){.number = 8, .full_end = true});
    assert_null(key_cache_find(&s, bytes_str("a")));
    assert_non_null(key_cache_find(&s, bytes_str("b")));
    assert_null(key_cache_first_session(&s));
    assert_true(s.ready);
    assert_int_equal(s.applied_seq, 8);
}

static void memory_for_absent_keys_is_bounded(void **state)
{
    (void)state;
    struct arena mem = {0};
    struct watcher w = {0};

    directory_watch(
        key_cache_view_resource(&s, KEY_CACHE_TREE, bytes_str("kept"), (struct bytes){0}), &w);
    for (unsigned i = 0; i < 2 * KEY_CACHE_VIEWS_MAX; i++)
        (void)index_of(KEY_CACHE_TREE, arena_printf(&mem, "t%u", i), "");
    assert_true(s.views_n <= KEY_CACHE_VIEWS_MAX);
    assert_non_null(w.watched);
    for (unsigned i = 0; i < 2 * KEY_CACHE_GONE_MAX; i++) {
        put(arena_printf(&mem, "k%u", i), "", i);
        lose(arena_printf(&mem, "k%u", i));
    }
    assert_true(s.gone_n <= KEY_CACHE_GONE_MAX);
    assert_true(key_cache_key_resource(&s, bytes_str("k1"))->index > 1000);
    arena_deinit(&mem);
}

#define STORY(f) cmocka_unit_test_setup_teardown(f, begin, end)

int main(void)
{
    static const struct CMUnitTest tests[] = {
        STORY(keys_are_found_by_name_and_by_prefix), STORY(a_keys_index_changes_when_it_does),
        STORY(prefix_index_changes_with_its_keys),   STORY(names_change_only_when_the_list_does),
        STORY(names_are_cut_at_the_separator),       STORY(sessions_come_and_go),
        STORY(resync_replaces_all_entries),          STORY(memory_for_absent_keys_is_bounded),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Compares what a NATS server would allow under the generated lists with Kith's own permission check. */
#include "core/auth/bus_permissions.h"

#include "core/auth/access_text.h"
#include "lib/base/rng.h"

#include <string.h>

#include "test.h"

#define COUNT(items) (sizeof(items) / sizeof(*(items)))

static struct arena mem;
static struct authority_subject who;

static int end(void **state)
{
    (void)state;
    arena_deinit(&mem);
    who.roles_n = 0;
    return 0;
}

/* Of rules such as "write topic:a deny topic:b". */
static void add_role(const char *text)
{
    struct access_rule *rules = arena_array(&mem, 512, sizeof(*rules));
    struct role_row *row = arena_alloc(&mem, sizeof(*row));
    char *rest = arena_str(&mem, bytes_str(text));

    row->rules = rules;
    for (char *right; (right = strsep(&rest, " ")) != NULL && *right; row->rules_n++) {
        assert_true(!strcmp(right, "deny") ||
                    access_read_permission(&rules[row->rules_n].permission, bytes_str(right)));
        assert_null(access_read_object(&rules[row->rules_n].object, bytes_str(strsep(&rest, " "))));
    }
    who.roles[who.roles_n++] = (struct authority_role){.row = row};
}

static struct bus_permissions rights_with(const char *named)
{
    struct access_object object;
    struct bus_permissions r;

    if (named)
        assert_null(access_read_object(&object, bytes_str(named)));
    bus_permissions_build(&r, &who, &object, named != NULL, &mem);
    return r;
}

static const char *text_of(struct bus_subjects s)
{
    const char *all = "";

    for (uint32_t i = 0; i < s.count; i++)
        all = arena_printf(&mem, "%s%s" BYTES_FMT, all, i ? " " : "", BYTES_ARG(s.items[i]));
    return all;
}

static bool any_fits(struct bus_subjects s, struct bytes subject)
{
    for (uint32_t i = 0; i < s.count; i++) {
        struct bytes p = s.items[i];

        if (p.data[p.len - 1] == '>' ? bytes_starts(subject, bytes_of(p.data, p.len - 1))
                                     : bytes_equal(subject, p))
            return true;
    }
    return false;
}

static bool nats_allows(struct bus_permission p, const char *subject)
{
    return any_fits(p.allow, bytes_str(subject)) && !any_fits(p.deny, bytes_str(subject));
}

static void whole_token_rules_need_no_explicit_subjects(void **state)
{
    (void)state;
    add_role("write topic:orders/* deny topic:orders.cards.* read topic:prices read stream:ORDERS "
             "see stream:mail");
    struct bus_permissions r = rights_with(NULL);

    assert_string_equal(text_of(r.publish.allow), "orders.> orders");
    assert_string_equal(text_of(r.publish.deny), "orders.cards.> orders.cards");
    assert_string_equal(text_of(r.subscribe.allow), "orders.> orders prices");
    assert_string_equal(text_of(r.readable_streams), "ORDERS");
    assert_string_equal(text_of(r.visible_streams), "ORDERS mail");
}

static void rules_without_a_nats_wildcard_are_granted_by_name(void **state)
{
    (void)state;
    add_role("write topic:* read stream:shop-* deny stream:shop-pay");
    assert_string_equal(text_of(rights_with(NULL).publish.allow), "");
    assert_string_equal(text_of(rights_with("topic:a.b").publish.allow), "a.> a");
    assert_string_equal(text_of(rights_with("stream:shop-mail").readable_streams), "shop-mail");
    assert_string_equal(text_of(rights_with("stream:shop-pay").visible_streams), "");
    assert_string_equal(text_of(rights_with("topic:$JS.API.INFO").publish.allow), "");
    assert_string_equal(text_of(rights_with("topic:_INBOX.x").subscribe.allow), "");
    assert_string_equal(text_of(rights_with("topic:later.x").publish.allow), "");
    assert_string_equal(text_of(rights_with("topic:a\"]").publish.allow), "");
}

static void all_subjects_need_permission_to_read_all_messages(void **state)
{
    (void)state;
    add_role("read *");
    assert_string_equal(text_of(rights_with(NULL).subscribe.allow), ">");
    assert_string_equal(text_of(rights_with(NULL).readable_streams), "*");
    add_role("run *");
    assert_true(rights_with(NULL).all);
    add_role("deny stream:BANK");
    assert_false(rights_with(NULL).all);
    assert_string_equal(text_of(rights_with(NULL).subscribe.allow), "");
    assert_string_equal(text_of(rights_with(NULL).readable_streams), "");
}

static void very_many_rules_give_only_what_is_named(void **state)
{
    const char *text = "write topic:a.* ";

    (void)state;
    for (unsigned i = 0; i < BUS_PERMISSIONS_RULES; i++)
        text = arena_printf(&mem, "%sdeny topic:a.%u ", text, i);
    add_role(text);
    assert_string_equal(text_of(rights_with("topic:a.x").publish.allow), "a.x");
    assert_string_equal(text_of(rights_with("topic:a.7").publish.allow), "");
    assert_string_equal(text_of(rights_with("topic:a.*").publish.allow), "");
}

static const char *const subjects[] = {"a",     "ab",     "b",     "a.a",    "a.b",
                                       "a.bc",  "ab.c",   "a.b.c", "a.b.d",  "a.bc.d",
                                       "a.a.a", "a.b.cd", "b.a",   "a.b.c.d"};

static void check(const struct bus_permissions *r, const char *subject, bool named, uint64_t seed)
{
    struct access_object on = authority_object(OBJECT_KIND_TOPIC, bytes_str(subject));
    bool writes = authority_allows(&who, ACCESS_PERMISSION_WRITE, on, NULL),
         reads = authority_allows(&who, ACCESS_PERMISSION_READ, on, NULL);
    bool publishes = r->all || nats_allows(r->publish, subject);
    bool hears = r->all || nats_allows(r->subscribe, subject);

    if (named ? publishes != writes || hears != reads : publishes > writes || hears > reads)
        fail_msg("seed %llu: %s", (unsigned long long)seed, subject);
}

static void lists_never_exceed_permissions_and_cover_named_subjects(void **state)
{
    static const char *const rights[] = {"deny", "see", "read", "write", "write", "run"};
    static const char *const objects[] = {
        "*",         "topic:*",     "topic:a*",    "topic:a.*",     "topic:a",   "topic:a.b*",
        "topic:a/b", "topic:a.b.*", "topic:a.b.c", "topic:a.b.c.*", "topic:b.*", "stream:a"};

    for (uint64_t seed = 1; seed <= 300; seed++) {
        struct rng rng;

        rng_seed(&rng, seed);
        for (int64_t roles = rng_between(&rng, 1, 2); roles > 0; roles--) {
            const char *text = "";

            for (int64_t rules = rng_between(&rng, 1, 5); rules > 0; rules--) {
                const char *right = rights[rng_below(&rng, COUNT(rights))];

                text = arena_printf(&mem, "%s%s %s ", text, right,
                                    objects[rng_below(&rng, COUNT(objects))]);
            }
            add_role(text);
        }
        for (size_t i = 0; i < COUNT(subjects); i++) {
            struct bus_permissions r = rights_with(arena_printf(&mem, "topic:%s", subjects[i]));

            for (size_t k = 0; k < COUNT(subjects); k++)
                check(&r, subjects[k], k == i, seed);
        }
        end(state);
    }
}

#define STORY(name) cmocka_unit_test_teardown(name, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(whole_token_rules_need_no_explicit_subjects),
        STORY(rules_without_a_nats_wildcard_are_granted_by_name),
        STORY(all_subjects_need_permission_to_read_all_messages),
        STORY(very_many_rules_give_only_what_is_named),
        STORY(lists_never_exceed_permissions_and_cover_named_subjects),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

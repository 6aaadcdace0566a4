/* The properties of every table. Any change shows as a diff of table_schema.txt. */
#include "core/state/table_schema.h"
#include "golden.h"

static void print_schema(struct buf *out, enum table_id table)
{
    static const char *const rules[] = {"own", "stamp", "major", "frozen", "name"};
    const struct table_schema *s = table_schema(table);
    const struct {
        const char *name;
        bool holds;
    } properties[] = {
        {"keeps-conflicts", s->conflicts != CONFLICTS_DROPPED},
        {"undoable", s->conflicts == CONFLICTS_UNDOABLE},
        {"restored", s->lifetime == LIFETIME_DURABLE},
        {"goes-with-host", s->lifetime == LIFETIME_HOST},
        {"membership", table_feeds(table, FEEDS_MEMBERSHIP)},
        {"catalog", table_feeds(table, FEEDS_CATALOG)},
        {"network", table_feeds(table, FEEDS_NETWORK)},
        {"https", table_feeds(table, FEEDS_HTTPS)},
        {"bridges", table_feeds(table, FEEDS_BRIDGES)},
        {"realms", table_feeds(table, FEEDS_REALMS)},
    };

    buf_printf(out, "%u %s: value=%s rule=%s key=%u-%u", (unsigned)table, table_id_name(table),
               s->value ? s->value->name : "-", rules[s->rule], s->key_min, s->key_max);
    for (size_t i = 0; i < sizeof(properties) / sizeof(properties[0]); i++) {
        if (properties[i].holds)
            buf_printf(out, " %s", properties[i].name);
    }
    buf_byte(out, '\n');
}

static void the_properties_are_the_recorded_ones(void **unused)
{
    struct buf text = {0};

    (void)unused;
    for (unsigned table = 1; !table_is_invalid((enum table_id)table); table++)
        print_schema(&text, (enum table_id)table);
    assert_golden("test/unit/core/state/table_schema.txt", &text);
    buf_deinit(&text);
}

static void every_declared_table_has_a_schema_of_its_own(void **unused)
{
    const struct table_schema *later_shared = table_schema((enum table_id)0);
    const struct table_schema *later_own = table_schema((enum table_id)1000);

    (void)unused;
    for (uint32_t i = 0; i < table_id_enum.values_n; i++) {
        const struct table_schema *s = table_schema((enum table_id)table_id_enum.values[i].id);

        if (s == later_shared || s == later_own)
            fail_msg("table %s has no row in table_schema.c", table_id_enum.values[i].name);
    }
}

/* A release that does not know a table must reach the same result from its number alone. */
static void the_number_of_a_table_predicts_its_ownership(void **unused)
{
    (void)unused;
    for (unsigned table = TABLE_ID_VERSION; !table_is_invalid((enum table_id)table); table++) {
        const struct table_schema *s = table_schema((enum table_id)table);

        assert_int_equal(s->rule == RULE_OWN, table >= TABLE_OWN_FROM);
        assert_int_equal(s->lifetime == LIFETIME_HOST, table >= TABLE_OWN_FROM);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_properties_are_the_recorded_ones),
        cmocka_unit_test(every_declared_table_has_a_schema_of_its_own),
        cmocka_unit_test(the_number_of_a_table_predicts_its_ownership),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

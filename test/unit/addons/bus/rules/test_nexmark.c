/* Five NEXMark queries as stream rules, compared with reference results. The order of rows is ignored. */
#include "addons/bus/rules/rule_run.h"

#include "data.h"
#include "rule_fixture.h"
#include "test.h"

#include <string.h>

#define T(text) bytes_str(text)

static int compare(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

/* The lines of a text, which is taken apart, in order. */
static size_t sort_lines(char *text, char **lines, size_t max)
{
    size_t n = 0;

    for (char *line = strtok(text, "\n"); line && n < max; line = strtok(NULL, "\n"))
        lines[n++] = line;
    qsort(lines, n, sizeof(*lines), compare);
    return n;
}

/* A cell as rules have it: times are milliseconds, numbers have no zeros behind. */
static void put_cell(struct buf *out, struct bytes cell)
{
    struct value v = value_text(cell), time = expr_to_time(&v);

    if (time.kind == VALUE_NUMBER)
        v = time;
    else if (decimal_read(&v.number, cell))
        v = value_number(v.number);
    value_write(out, &v);
}

/* A row for each line, each cell as JSON; without the first line. */
static char *wanted_rows(const char *name)
{
    char path[64];
    struct buf out = {0};

    snprintf(path, sizeof(path), "nexmark/%s.tsv", name);
    char *text = test_data(path, NULL), *at = text ? strchr(text, '\n') : NULL;

    if (!at)
        skip();
    while (*++at) {
        size_t len = strcspn(at, "\t\n");

        put_cell(&out, bytes_of(at, len));
        at += len;
        buf_byte(&out, *at == '\t' ? '\t' : '\n');
        if (!*at)
            break;
    }
    free(text);
    char *ret = strdup(buf_cstr(&out));

    buf_deinit(&out);
    return ret;
}

/* The same of what a rule gave: the values of its objects. */
static char *given_rows(struct rule_fixture *t)
{
    struct buf out = {0};

    for (char *line = strtok((char *)(uintptr_t)buf_cstr(&t->out), "\n"); line;
         line = strtok(NULL, "\n")) {
        struct bytes object = bytes_str(strchr(line, ' ') + 1), name;
        struct value v;
        size_t at = 0, from = out.len;

        while (json_next(object, &at, &name, &v, &t->mem)) {
            if (out.len > from)
                buf_byte(&out, '\t');
            value_write(&out, &v);
        }
        buf_byte(&out, '\n');
    }
    char *ret = strdup(buf_cstr(&out));

    buf_deinit(&out);
    return ret;
}

static void feed(struct rule_fixture *t, char *events)
{
    for (char *line = strtok(events, "\n"); line; line = strtok(NULL, "\n"))
        rule_fixture_feed(t, 0, 0, line);
    rule_fixture_advance(t, 100000);
}

/* `text` runs over the events, `then` over its results, if it is given. */
static void query(const char *name, struct rule_text *text, struct rule_text *then)
{
    char *events = test_data("nexmark/events.jsonl", NULL);
    struct rule_fixture t;

    if (!events)
        skip();
    char *wanted = wanted_rows(name), *a[200], *b[200];

    text->ahead_ms = RULE_LONGEST_MS * 100; /* the clock begins at 0 here */
    rule_fixture_init(&t, text, 1);
    feed(&t, events);
    free(events);
    if (then) {
        struct buf between = {0};

        for (char *line = strtok((char *)(uintptr_t)buf_cstr(&t.out), "\n"); line;
             line = strtok(NULL, "\n"))
            buf_printf(&between, "%s\n", strchr(line, ' ') + 1);
        rule_fixture_deinit(&t);
        then->ahead_ms = text->ahead_ms;
        rule_fixture_init(&t, then, 1);
        feed(&t, (char *)(uintptr_t)buf_cstr(&between));
        buf_deinit(&between);
    }
    char *given = given_rows(&t);
    size_t n = sort_lines(wanted, a, 200);

    assert_int_equal(sort_lines(given, b, 200), n);
    for (size_t i = 0; i < n; i++)
        assert_string_equal(b[i], a[i]);
    rule_fixture_deinit(&t);
    free(wanted);
    free(given);
}

static void test_q1_prices_in_euro(void **state)
{
    (void)state;
    struct rule_text text = {.where = T("kind == 'bid'"),
                             .sets = {{T("auction"), T("auction")},
                                      {T("bidder"), T("bidder")},
                                      {T("price"), T("price * 0.908")},
                                      {T("time"), T("time_ms")}},
                             .sets_n = 4,
                             .make = true};

    query("q1-price-in-euro", &text, NULL);
}

static void test_q2_five_auctions(void **state)
{
    (void)state;
    struct rule_text text = {.where =
                                 T("kind == 'bid' and auction in [1007, 1020, 2001, 2019, 2087]"),
                             .sets = {{T("auction"), T("auction")}, {T("price"), T("price")}},
                             .sets_n = 2,
                             .make = true};

    query("q2-five-auctions", &text, NULL);
}

static void test_q5_hot_items(void **state)
{
    (void)state;
    struct rule_text count = {.where = T("kind == 'bid'"),
                              .time = T("time_ms"),
                              .key = T("auction"),
                              .size_ms = 10000,
                              .every_ms = 2000,
                              .sets = {{T("bids"), T("count()")}},
                              .sets_n = 1};
    struct rule_text most = {.time = T("start"),
                             .size_ms = 2000,
                             .top = T("bids"),
                             .sets = {{T("auction"), T("key")}, {T("bids"), T("bids")}},
                             .sets_n = 2,
                             .make = true};

    query("q5-hot-items", &count, &most);
}

static void test_q7_highest_bid(void **state)
{
    (void)state;
    struct rule_text text = {.where = T("kind == 'bid'"),
                             .time = T("time_ms"),
                             .size_ms = 10000,
                             .top = T("price"),
                             .sets = {{T("auction"), T("auction")},
                                      {T("price"), T("price")},
                                      {T("bidder"), T("bidder")},
                                      {T("time"), T("time_ms")}},
                             .sets_n = 4,
                             .make = true};

    query("q7-highest-bid", &text, NULL);
}

static void test_q8_new_sellers(void **state)
{
    (void)state;
    struct rule_text text = {
        .time = T("time_ms"),
        .key = T("if(kind == 'person', id, seller)"),
        .size_ms = 10000,
        .sides = {{T("person"), T("kind == 'person'")}, {T("sale"), T("kind == 'auction'")}},
        .once = true,
        .sets = {{T("id"), T("@key")}, {T("name"), T("person.name")}, {T("start"), T("@start")}},
        .sets_n = 3,
        .make = true};

    query("q8-new-sellers", &text, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_q1_prices_in_euro), cmocka_unit_test(test_q2_five_auctions),
        cmocka_unit_test(test_q5_hot_items),      cmocka_unit_test(test_q7_highest_bid),
        cmocka_unit_test(test_q8_new_sellers),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

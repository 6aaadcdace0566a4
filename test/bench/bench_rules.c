/*
 * Measures a stream rule's cost per message. Prints `NAME VALUE` lines for test/bench/bench_rules.py. The messages
 * resemble those of an online shop and have at least 200 bytes. One in ten passes the filter.
 */
#include "addons/bus/rules/rule_run.h"

#include <malloc.h>
#include <stdio.h>
#include <time.h>

#define MESSAGES 1000000u
#define KEYS     10000u
#define PER_S    50000u
#define BLOCK    1000u
#define SIZE     400u
#define T(text)  bytes_str(text)

static double spent_s(void)
{
    struct timespec t;

    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static void count(void *arg, const struct rule_result *r)
{
    (void)r;
    ++*(size_t *)arg;
}

static int write(char *out, uint64_t i)
{
    static const char *const kinds[] = {"placed", "paid", "packed", "sent", "returned"};

    return snprintf(
        out, SIZE,
        "{\"id\": %u, \"kind\": \"%s\", \"customer\": {\"id\": \"c-%05u\", \"country\": \"de\"}, "
        "\"total\": %u.%02u, \"lines\": [{\"article\": \"a-1\", \"count\": 2}, {\"article\": \"b-17\", "
        "\"count\": 1}], \"channel\": \"web\", \"at\": \"2026-12-24T19:28:00Z\"}",
        (unsigned)i, kinds[i % 5], (unsigned)(i * 7919 % KEYS), (unsigned)(i * 31 % 200),
        (unsigned)(i % 100));
}

/* Time is taken of rules alone: messages are written before, a block at a time. */
static void run(const char *name, const struct rule_text *text)
{
    static char payloads[BLOCK][SIZE];
    static struct rule_message messages[BLOCK];
    static struct rule rule;
    struct arena mem = {0};
    struct rule_error error;
    size_t results = 0, most = 0, before = mallinfo2().uordblks;
    double used_s = 0;

    if (rule_compile(&rule, text, &mem, &error)) {
        fprintf(stderr, "%s: %s\n", error.key, error.why);
        return;
    }
    struct rule_run *r = rule_run_new(&rule, 1, 0, count, &results);

    for (uint64_t i = 0; i < MESSAGES; i += BLOCK) {
        for (uint64_t j = 0; j < BLOCK; j++) {
            size_t len = (size_t)write(payloads[j], i + j);

            messages[j] = (struct rule_message){0, i + j + 1, (int64_t)((i + j) * 1000 / PER_S),
                                                T("shop.order"), bytes_of(payloads[j], len)};
        }
        double begin_s = spent_s();

        for (uint64_t j = 0; j < BLOCK; j++)
            rule_run_feed(r, &messages[j], messages[j].at_ms);
        used_s += spent_s() - begin_s;
        size_t now = mallinfo2().uordblks - before;

        most = now > most ? now : most;
    }
    printf("%s_us %.3f\n%s_results %zu\n%s_bytes %zu\n", name, used_s * 1e6 / MESSAGES, name,
           results, name, most);
    rule_run_free(r);
    arena_deinit(&mem);
}

int main(void)
{
    const struct rule_text filter = {
        .where = T("kind == 'placed' and total >= 100 and customer.country in ['de', 'at']")};
    const struct rule_text window = {.key = T("customer.id"),
                                     .size_ms = 10000,
                                     .sets = {{T("orders"), T("count()")},
                                              {T("total"), T("sum(total)")},
                                              {T("most"), T("max(total)")}},
                                     .sets_n = 3};

    run("filter", &filter);
    run("window", &window);
    return 0;
}

/* Each kind of stream rule with an arbitrary expression and messages: every message must be counted, and another
 * process must be able to resume from the rule's state. */
#include "addons/bus/rules/rule_run.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void count(void *arg, const struct rule_result *r)
{
    assert(r->id);
    ++*(size_t *)arg;
}

static struct rule_text text_of(uint8_t kind, struct bytes expression)
{
    struct rule_text t = {
        .key = bytes_str("k"), .time = bytes_str("t"), .idle_ms = 50, .late_ms = kind >> 4};

    t.to = bytes_str("x.{k}");
    t.sets[0] = (struct rule_pair){bytes_str("a"), expression};
    t.sets_n = 1;
    switch (kind % 5) {
    case 0:
        t.size_ms = 20;
        t.every_ms = 10;
        break;
    case 1:
        t.gap_ms = 15;
        break;
    case 2:
        t.first = expression;
        t.then = bytes_str("v > 3");
        t.within_ms = 30;
        break;
    case 3:
        t.folds[0] = t.sets[0];
        t.folds_n = 1;
        break;
    default:
        t.size_ms = 20;
        t.top = expression;
    }
    return t;
}

static struct rule_run *hand_over(struct rule_run *run, const struct rule *rule, int64_t now_ms,
                                  size_t *results)
{
    struct rule_run *other = rule_run_new(rule, 1, now_ms, count, results);
    struct buf state = {0};

    rule_run_save(run, &state);
    assert(rule_run_load(other, buf_bytes(&state), now_ms) == 0);
    rule_run_free(run);
    buf_deinit(&state);
    return other;
}

/* The first byte is the kind, the first line the expression, and each other one a message. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *end = size ? memchr(data, '\n', size) : NULL;
    struct arena mem = {0};
    struct rule_error error;
    static struct rule rule;
    size_t results = 0;

    if (!end || end == data)
        return 0;
    struct rule_text text = text_of(data[0], bytes_of(data + 1, (size_t)(end - data) - 1));

    if (rule_compile(&rule, &text, &mem, &error) == 0) {
        struct rule_run *run = rule_run_new(&rule, 1, 0, count, &results);
        struct rule_message m = {.subject = bytes_str("s")};

        for (const uint8_t *at = end + 1; at < data + size; at = end + 1) {
            end = memchr(at, '\n', (size_t)(data + size - at));
            end = end ? end : data + size;
            m.payload = bytes_of(at, (size_t)(end - at));
            m.at_ms = (int64_t)++m.seq * 7;
            rule_run_feed(run, &m, m.at_ms);
            if (m.seq % 3 == 0)
                run = hand_over(run, &rule, m.at_ms, &results);
        }
        rule_run_tick(run, m.at_ms + 100000);
        assert(rule_run_counts(run).received == m.seq);
        rule_run_free(run);
    }
    arena_deinit(&mem);
    return 0;
}

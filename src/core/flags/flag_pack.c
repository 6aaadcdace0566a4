#include "core/flags/flag_pack.h"

#include "lib/base/buf.h"

#include <stdlib.h>
#include <string.h>

struct entry { /* an element of a set */
    uint64_t hash, value;
};

bool flag_is_experiment(const struct flag_spec *spec)
{
    return spec->rollout.values_n > 1;
}

uint32_t flag_arm_count(const struct flag_spec *spec)
{
    return spec->rollout.values_n == 1 ? 2 : spec->rollout.values_n;
}

const struct flag_value *flag_arm_value(const struct flag_spec *spec, uint32_t arm)
{
    if (flag_is_experiment(spec))
        return &spec->rollout.values[arm];
    return arm ? &spec->rollout.values[0] : &spec->value;
}

uint32_t flag_step_ppm(const struct flag_spec *spec, uint32_t step)
{
    return step < spec->rollout.steps_n ? spec->rollout.steps[step] : 0;
}

static void add_word(struct buf *out, uint64_t word)
{
    buf_append(out, &word, sizeof(word));
}

static void set_word(struct buf *out, uint64_t at, uint64_t word)
{
    memcpy(out->data + at * sizeof(word), &word, sizeof(word));
}

/* Returns the value's offset in words. */
static uint64_t add_value(struct buf *out, const struct flag_value *value)
{
    uint64_t at = out->len / 8;

    add_word(out, value->bits);
    add_word(out, value->text.len);
    buf_append(out, value->text.data, value->text.len);
    while (out->len % 8)
        buf_byte(out, 0);
    return at;
}

static int compare_entries(const void *a, const void *b)
{
    const struct entry *x = a, *y = b;

    if (x->hash != y->hash)
        return x->hash < y->hash ? -1 : 1;
    return (x->value > y->value) - (x->value < y->value);
}

static uint64_t add_set(struct buf *out, const struct bytes *names, uint32_t n, struct arena *mem)
{
    if (n == 0)
        return 0;
    struct entry *entries = arena_array(mem, n, sizeof(*entries));

    for (uint32_t i = 0; i < n; i++)
        entries[i] = (struct entry){flag_hash(names[i].data, names[i].len),
                                    add_value(out, &(struct flag_value){.text = names[i]})};
    qsort(entries, n, sizeof(*entries), compare_entries);
    uint64_t at = out->len / 8;

    buf_append(out, entries, n * sizeof(*entries));
    return at | (uint64_t)n << 32;
}

static bool applies_to_host(const struct flag_rule *rule, struct bytes host)
{
    for (uint32_t i = 0; i < rule->hosts_n; i++) {
        if (bytes_equal(rule->hosts[i], host))
            return true;
    }
    return rule->hosts_n == 0;
}

/* The salt for a rule's percentage is derived from the flag's name and the rule's value. So reordering rules keeps
 * the same users, and rules with different values select users independently. */
static void fill_rule(struct buf *out, uint64_t at, const struct flag_spec *spec, uint32_t i,
                      struct arena *mem)
{
    const struct flag_rule *rule = &spec->rules[i];
    uint64_t ppm = rule->ppm ? rule->ppm : FLAG_PPM;

    set_word(out, at + FLAG_RULE_AT_NUMBER, (i + 1) | ppm << 32);
    set_word(out, at + FLAG_RULE_AT_SALT,
             3 * flag_hash(spec->name.data, spec->name.len) +
                 flag_hash(rule->value.text.data, rule->value.text.len));
    set_word(out, at + FLAG_RULE_AT_FROM, (uint64_t)(rule->from_ms ? rule->from_ms : INT64_MIN));
    set_word(out, at + FLAG_RULE_AT_UNTIL, (uint64_t)(rule->until_ms ? rule->until_ms : INT64_MAX));
    set_word(out, at + FLAG_RULE_AT_USERS, add_set(out, rule->users, rule->users_n, mem));
    set_word(out, at + FLAG_RULE_AT_SERVICES, add_set(out, rule->services, rule->services_n, mem));
    set_word(out, at + FLAG_RULE_AT_VALUE, add_value(out, &rule->value));
}

/* Returns the bits to set in the head word. */
static uint64_t fill_rollout(struct buf *out, const struct flag_spec *spec,
                             const struct flag_progress *progress)
{
    uint32_t arms = flag_arm_count(spec);

    if (progress->phase != FLAG_PHASE_RUNNING && progress->phase != FLAG_PHASE_COMPLETE)
        return 0;
    set_word(out, FLAG_AT_SALT, flag_hash(spec->name.data, spec->name.len));
    set_word(out, FLAG_AT_PPM, flag_step_ppm(spec, progress->step));
    for (uint32_t i = 0; i < arms; i++)
        set_word(out, FLAG_AT_ARMS + i, add_value(out, flag_arm_value(spec, i)));
    return arms << 16 | (flag_is_experiment(spec) ? FLAG_HEAD_EXPERIMENT : 0);
}

struct flag_words flag_pack(const struct flag_spec *spec, const struct flag_progress *progress,
                            struct bytes host, struct arena *mem)
{
    uint64_t head = spec->kind, rules = 0;
    struct buf out = {0};

    for (uint32_t i = 0; i < FLAG_AT_RULES + spec->rules_n * FLAG_RULE_WORDS; i++)
        add_word(&out, 0);
    set_word(&out, FLAG_AT_VALUE, add_value(&out, &spec->value));
    head |= fill_rollout(&out, spec, progress);
    for (uint32_t i = 0; i < spec->rules_n; i++) {
        if (!applies_to_host(&spec->rules[i], host))
            continue;
        fill_rule(&out, FLAG_AT_RULES + rules++ * FLAG_RULE_WORDS, spec, i, mem);
        if (spec->rules[i].from_ms || spec->rules[i].until_ms)
            head |= FLAG_HEAD_TIMED;
    }
    set_word(&out, FLAG_AT_HEAD, head | rules << 8);
    struct flag_words words = {memcpy(arena_alloc(mem, out.len), out.data, out.len),
                               (uint32_t)(out.len / 8)};

    buf_deinit(&out);
    return words;
}

#include "core/flags/flag_check.h"

#include "core/flags/flag_pack.h"
#include "lib/base/ascii.h"

bool flag_is_name(struct bytes text)
{
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.data[i];
        bool letter = (c | 0x20) >= 'a' && (c | 0x20) <= 'z';

        if (!letter && !ascii_is_digit(c) && c != '_' && (i == 0 || (c != '-' && c != '.')))
            return false;
    }
    return text.len > 0 && text.len <= FLAG_SPEC_NAME_MAX;
}

bool flag_rule_has_condition(const struct flag_rule *r)
{
    return r->users_n || r->services_n || r->hosts_n || r->from_ms || r->until_ms || r->ppm;
}

static const char *check_rule(const struct flag_rule *r)
{
    if (!flag_rule_has_condition(r))
        return "a rule needs a condition: users, services, hosts, share, from or until";
    if (r->until_ms && r->until_ms <= r->from_ms)
        return "a rule's `until` must be later than its `from`";
    return NULL;
}

/* Validates `rollout`, which is a rollout (one new value) or an experiment (several values). */
static const char *check_rollout(const struct flag_spec *spec)
{
    const struct flag_rollout *t = &spec->rollout;

    if (!t->values_n)
        return NULL;
    if (!t->steps_n || (flag_is_experiment(spec) && t->steps_n > 1))
        return "a rollout needs at least one step, and an experiment one share";
    for (uint32_t i = 0; i < t->steps_n; i++) {
        if (t->steps[i] <= (i ? t->steps[i - 1] : 0) || t->steps[i] > FLAG_PPM)
            return "shares must be above 0% and grow from step to step, such as 5%, 25%, 100%";
    }
    /* An experiment may repeat a value: such an A/A test shows the size of random differences. */
    if (!flag_is_experiment(spec) && bytes_equal(t->values[0].text, spec->value.text))
        return "the value to roll out is already the flag's value";
    return NULL;
}

const char *flag_check(const struct flag_spec *spec)
{
    const char *error = flag_is_name(spec->name) ? check_rollout(spec) : FLAG_NAME_RULE;
    struct buf encoded = {0};

    for (uint32_t i = 0; !error && i < spec->rules_n; i++)
        error = check_rule(&spec->rules[i]);
    if (error)
        return error;
    flag_spec_encode(&encoded, spec);
    if (encoded.len > FLAG_BYTES_MAX)
        error = "a flag can be at most 64 KiB with all its lists and values";
    buf_deinit(&encoded);
    return error;
}

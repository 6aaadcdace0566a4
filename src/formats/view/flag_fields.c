#include "formats/view/flag_fields.h"

#include "core/flags/flag_guard.h"
#include "core/flags/flag_pack.h"
#include "core/wire/text.h"
#include "formats/view/flag_outcome.h"
#include "formats/view/rfc3339.h"
#include "formats/view/term_escape.h"
#include "lib/jsonschema/json_exact.h"

#define SUMMARY_VALUE_MAX 40u /* bytes of a value in a summary */
#define SUMMARY_NAMES_MAX 5u

static json_t *bytes_to_json(struct bytes text)
{
    return json_stringn(text.len ? (const char *)text.data : "", text.len);
}

static json_t *buf_into_json(struct buf *text)
{
    json_t *ret = bytes_to_json(buf_bytes(text));

    buf_deinit(text);
    return ret;
}

static double ppm_to_percent(uint32_t ppm)
{
    return ppm / 1e4;
}

static json_t *typed_json(enum flag_kind kind, struct bytes text)
{
    json_t *value =
        kind == FLAG_KIND_STRING || !text.len ? NULL : json_exact_read(text, 0, /* error= */ NULL);

    return value ? value : bytes_to_json(text);
}

json_t *flag_choice_to_json(struct bytes name, const struct flag_choice *choice, struct bytes text)
{
    static const char *const reasons[] = {[FLAG_REASON_STATIC] = "STATIC",
                                          [FLAG_REASON_DEFAULT] = "DEFAULT",
                                          [FLAG_REASON_RULE] = "TARGETING_MATCH",
                                          [FLAG_REASON_SPLIT] = "SPLIT"};
    bool is_split = choice->reason == FLAG_REASON_SPLIT;
    json_t *variant = choice->reason == FLAG_REASON_RULE ? json_sprintf("rule-%u", choice->number)
                      : is_split && choice->experiment
                          ? json_sprintf("%c", 'A' + (int)choice->number)
                          : json_string(is_split && choice->number ? "rollout" : "default");

    return json_pack("{s:o, s:o, s:s, s:o}", "key", bytes_to_json(name), "value",
                     typed_json(choice->kind, text), "reason", reasons[choice->reason], "variant",
                     variant);
}

/* ---- text descriptions ---- */

static void describe_value(struct buf *out, const struct flag_value *value)
{
    struct bytes clipped = wire_text_clip(value->text, SUMMARY_VALUE_MAX);

    buf_printf(out, BYTES_FMT "%s", BYTES_ARG(clipped),
               !clipped.len                    ? "\"\""
               : clipped.len < value->text.len ? "..."
                                               : "");
}

/* An arm is the group of users that gets one value in a rollout or experiment. Arm 0 is the baseline. */
static struct flag_tally sum_arm_stats(const struct flag_arm *arm)
{
    struct flag_tally stats = {0};

    flag_tally_add(&stats, arm);
    return stats;
}

/* Describes the condition for the rollout's next step. */
static void describe_next_step(struct buf *out, const struct flag_info *f)
{
    const struct flag_rollout *t = &f->spec.rollout;
    struct flag_tally arm = sum_arm_stats(&f->arms[1]), baseline = sum_arm_stats(&f->arms[0]);
    struct buf regression = {0};

    if (f->progress.step + 1 >= t->steps_n)
        return;
    buf_printf(out, "; %g %% follow ", ppm_to_percent(t->steps[f->progress.step + 1]));
    if (flag_guard_compare(&arm, &baseline, &regression) != FLAG_VERDICT_FINE)
        buf_printf(out, "unless it proves significant that %s", buf_cstr(&regression));
    else if (arm.requests < t->min_reports)
        buf_printf(out, "once %u of their requests are reported (%llu so far)", t->min_reports,
                   (unsigned long long)arm.requests);
    else
        buf_printf(out, "at %.19sZ", rfc3339_text(f->progress.since_ms + t->min_step_ms).s);
    buf_deinit(&regression);
}

/* A split (struct flag_rollout) is the flag's rollout or experiment. */
static void describe_split(struct buf *out, const struct flag_info *f, bool next)
{
    const struct flag_rollout *t = &f->spec.rollout;

    if (f->progress.phase == FLAG_PHASE_NONE || !t->values_n ||
        f->arms_n != flag_arm_count(&f->spec))
        return;
    if (f->progress.phase == FLAG_PHASE_WITHDRAWN) {
        buf_printf(out, "withdrawn: " BYTES_FMT, BYTES_ARG(f->progress.why));
        return;
    }
    for (uint32_t i = 0; i < t->values_n; i++) {
        buf_str(out, i ? " or " : "");
        describe_value(out, &t->values[i]);
    }
    buf_printf(out, " for %g %% of the users",
               ppm_to_percent(flag_step_ppm(&f->spec, f->progress.step)));
    if (next)
        describe_next_step(out, f);
}

static void describe_names(struct buf *out, const char *what, const struct bytes *names, uint32_t n)
{
    for (uint32_t i = 0; i < n && i < SUMMARY_NAMES_MAX; i++)
        buf_printf(out, "%s" BYTES_FMT, i ? ", " : what, BYTES_ARG(names[i]));
    if (n > SUMMARY_NAMES_MAX)
        buf_printf(out, " and %u more", n - SUMMARY_NAMES_MAX);
}

static void describe_rule(struct buf *out, const struct flag_rule *r)
{
    describe_value(out, &r->value);
    if (r->ppm)
        buf_printf(out, " for %g %% of the users", ppm_to_percent(r->ppm));
    describe_names(out, r->ppm ? " " : " for ", r->users, r->users_n);
    describe_names(out, " in ", r->services, r->services_n);
    describe_names(out, " on ", r->hosts, r->hosts_n);
    if (r->from_ms)
        buf_printf(out, " from %.19sZ", rfc3339_text(r->from_ms).s);
    if (r->until_ms)
        buf_printf(out, " until %.19sZ", rfc3339_text(r->until_ms).s);
}

static void describe_score(struct buf *out, const struct flag_info *f, uint32_t i)
{
    struct flag_outcome o;

    buf_printf(out, "; mean score %.4g of %llu", flag_outcome_mean(&f->arms[i]),
               (unsigned long long)f->arms[i].scores);
    if (i == 0)
        return;
    if (!flag_outcome_compare(&f->arms[i], &f->arms[0], &o)) {
        buf_str(out, ", too few for a comparison");
        return;
    }
    buf_printf(out, ", %+.3g (95 %% interval %+.3g to %+.3g): %s", o.difference, o.low, o.high,
               o.low > 0    ? "higher"
               : o.high < 0 ? "lower"
                            : "not significant");
}

static void describe_arm(struct buf *out, const struct flag_info *f, uint32_t i)
{
    struct flag_tally t = sum_arm_stats(&f->arms[i]);

    describe_value(out, flag_arm_value(&f->spec, i));
    buf_printf(out, ": %llu requests", (unsigned long long)t.requests);
    if (t.requests)
        buf_printf(out, ", %.3g %% failed", 100.0 * (double)t.errors / (double)t.requests);
    if (t.latency.count)
        buf_printf(out, ", p50 %.1f ms, p95 %.1f ms",
                   (double)histogram_quantile(&t.latency, 500) / 1e3,
                   (double)histogram_quantile(&t.latency, 950) / 1e3);
    if (t.scores)
        describe_score(out, f, i);
}

/* Prints and clears `text`. */
static void show_line(struct buf *out, const char *title, struct buf *text)
{
    if (!text->len)
        return;
    buf_printf(out, "%-11s ", title);
    term_escape_line(out, buf_bytes(text));
    buf_byte(out, '\n');
    buf_reset(text);
}

void flag_fields_show(struct buf *out, const struct flag_info *info)
{
    const struct flag_spec *spec = &info->spec;
    struct buf text = {0};

    buf_printf(&text, BYTES_FMT " (%s)", BYTES_ARG(spec->name), flag_kind_name(spec->kind));
    show_line(out, "flag", &text);
    buf_printf(&text, BYTES_FMT, BYTES_ARG(spec->description));
    show_line(out, "about", &text);
    buf_printf(&text, BYTES_FMT "%s", BYTES_ARG(spec->value.text),
               spec->value.text.len ? "" : "\"\"");
    show_line(out, "value", &text);
    for (uint32_t i = 0; i < spec->rules_n; i++) {
        buf_printf(&text, "%u. ", i + 1);
        describe_rule(&text, &spec->rules[i]);
        show_line(out, i ? "" : "rules", &text);
    }
    describe_split(&text, info, /* next= */ true);
    show_line(out, flag_is_experiment(spec) ? "experiment" : "roll-out", &text);
    for (uint32_t i = 0; info->progress.phase != FLAG_PHASE_COMPLETE && i < info->arms_n &&
                         i < flag_arm_count(spec);
         i++) {
        describe_arm(&text, info, i);
        show_line(out, i ? "" : "reported", &text);
    }
    buf_deinit(&text);
}

/* ---- columns ---- */

static const struct flag_spec *spec_of(const void *item)
{
    return &((const struct flag_info *)item)->spec;
}

static json_t *make_name(const void *item)
{
    return bytes_to_json(spec_of(item)->name);
}

static json_t *make_type(const void *item)
{
    return json_string(flag_kind_name(spec_of(item)->kind));
}

static json_t *make_about(const void *item)
{
    return bytes_to_json(spec_of(item)->description);
}

static json_t *make_value(const void *item)
{
    return typed_json(spec_of(item)->kind, spec_of(item)->value.text);
}

static json_t *value_cell(const void *item)
{
    struct buf text = {0};

    describe_value(&text, &spec_of(item)->value);
    return buf_into_json(&text);
}

static json_t *rules_cell(const void *item)
{
    return json_integer(spec_of(item)->rules_n);
}

static json_t *split_cell(const void *item)
{
    struct buf text = {0};

    describe_split(&text, item, /* next= */ false);
    return buf_into_json(&text);
}

static json_t *names_to_json(const struct bytes *names, uint32_t n)
{
    json_t *list = n ? json_array() : NULL;

    for (uint32_t i = 0; i < n; i++)
        json_array_append_new(list, bytes_to_json(names[i]));
    return list;
}

static json_t *time_to_json(int64_t ms)
{
    return ms ? json_string(rfc3339_text(ms).s) : NULL;
}

static json_t *make_rules(const void *item)
{
    const struct flag_spec *spec = spec_of(item);
    json_t *list = json_array();

    for (const struct flag_rule *r = spec->rules; json_array_size(list) < spec->rules_n; r++)
        json_array_append_new(list, json_pack("{s:o, s:o*, s:o*, s:o*, s:o*, s:o*, s:o*}", "value",
                                              typed_json(spec->kind, r->value.text), "users",
                                              names_to_json(r->users, r->users_n), "services",
                                              names_to_json(r->services, r->services_n), "hosts",
                                              names_to_json(r->hosts, r->hosts_n), "percent",
                                              r->ppm ? json_real(ppm_to_percent(r->ppm)) : NULL,
                                              "from", time_to_json(r->from_ms), "until",
                                              time_to_json(r->until_ms)));
    return list;
}

static json_t *quantile_ms(const struct flag_tally *t, uint32_t permille)
{
    return t->latency.count ? json_real((double)histogram_quantile(&t->latency, permille) / 1e3)
                            : NULL;
}

static json_t *arm_to_json(const struct flag_info *f, uint32_t i)
{
    struct flag_tally t = sum_arm_stats(&f->arms[i]);
    struct flag_outcome o = {0};
    bool compared = i > 0 && flag_outcome_compare(&f->arms[i], &f->arms[0], &o);

    return json_pack("{s:o, s:I, s:I, s:o?, s:o?, s:I, s:o?, s:o?}", "value",
                     typed_json(f->spec.kind, flag_arm_value(&f->spec, i)->text), "requests",
                     (json_int_t)t.requests, "errors", (json_int_t)t.errors, "p50_ms",
                     quantile_ms(&t, 500), "p95_ms", quantile_ms(&t, 950), "scores",
                     (json_int_t)t.scores, "mean",
                     t.scores ? json_real(flag_outcome_mean(&f->arms[i])) : NULL, "outcome",
                     compared ? json_pack("{s:f, s:f, s:f}", "difference", o.difference, "low",
                                          o.low, "high", o.high)
                              : NULL);
}

static json_t *make_split(const void *item)
{
    const struct flag_info *f = item;
    const struct flag_progress *p = &f->progress;

    if (p->phase == FLAG_PHASE_NONE)
        return json_null();
    json_t *arms = json_array();
    uint32_t ppm = p->phase == FLAG_PHASE_WITHDRAWN ? 0 : flag_step_ppm(&f->spec, p->step);

    for (uint32_t i = 0; i < f->arms_n && i < flag_arm_count(&f->spec); i++)
        json_array_append_new(arms, arm_to_json(f, i));
    return json_pack("{s:s, s:s, s:f, s:o?, s:o, s:o}", "kind",
                     flag_is_experiment(&f->spec) ? "experiment" : "rollout", "state",
                     flag_phase_name(p->phase), "percent", ppm_to_percent(ppm), "since",
                     time_to_json(p->since_ms), "why", bytes_to_json(p->why), "arms", arms);
}

static const struct column flag_items[] = {
    {.name = "name", .title = "FLAG", .as = COLUMN_COMPUTED, .make = make_name},
    {.name = "type", .title = "TYPE", .as = COLUMN_COMPUTED, .make = make_type},
    {.name = "value", .as = COLUMN_COMPUTED, .make = make_value},
    {.title = "VALUE", .as = COLUMN_COMPUTED, .make = value_cell},
    {.name = "rules", .as = COLUMN_COMPUTED, .make = make_rules},
    {.title = "RULES", .as = COLUMN_COMPUTED, .make = rules_cell},
    {.name = "trial", .as = COLUMN_COMPUTED, .make = make_split},
    {.title = "TRIAL", .as = COLUMN_COMPUTED, .make = split_cell},
    {.name = "changed", .title = "CHANGED", .wide = true, .field = "changed_ms", .as = COLUMN_TIME},
    {.name = "by", .title = "BY", .wide = true, .field = "by"},
    {.name = "about", .title = "ABOUT", .wide = true, .as = COLUMN_COMPUTED, .make = make_about},
};
COLUMNS(flag, flag_info);

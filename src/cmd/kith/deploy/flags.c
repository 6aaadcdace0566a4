/* `kith flag`: feature flags. A command that changes part of a flag fetches the flag, edits it locally, and writes all
 * of it back. */
#include "cmd/kith/cli_request.h"
#include "cmd/kith/deploy/files.h"
#include "core/flags/flag_check.h"
#include "core/flags/flag_pack.h"
#include "formats/spec/flag_file.h"
#include "formats/spec/flag_text.h"
#include "formats/view/flag_fields.h"
#include "formats/view/term_escape.h"
#include "formats/view/view_yaml.h"

#include <string.h>

#define STEP_MAX_MS (30 * 24 * 60 * 60 * INT64_C(1000))

static bool is_table_format(const struct kith *k)
{
    return k->args.format == VIEW_TABLE || k->args.format == VIEW_WIDE;
}

/* Fetches all flags if `name` is NULL. */
static const struct flag_list *fetch_flags(struct kith *k, const char *name, int *ret_status)
{
    if (name && !flag_is_name(bytes_str(name))) {
        *ret_status = kith_usage(k, FLAG_NAME_RULE);
        return NULL;
    }
    return cli_request(k, WIRE_GET_FLAGS, &(struct get_flags){.name = bytes_str(name ? name : "")},
                       WIRE_FLAG_LIST, ret_status);
}

static int show_flags(struct kith *k, const char *name)
{
    int status;
    const struct flag_list *list = fetch_flags(k, name, &status);

    if (!list)
        return status;
    if (args_has(&k->args, FLAG_FILE))
        flag_file_write(&k->out, list);
    else if (is_table_format(k) && !list->flags_n)
        kith_progress(
            "there are no flags that you may read: `kith flag set NAME VALUE` creates one");
    else if (is_table_format(k) && name)
        flag_fields_show(&k->out, list->flags);
    else
        view_response(&k->out, WIRE_FLAG_LIST, list, kith_style(k, name ? VIEW_ONE : VIEW_LIST));
    return kith_print(k);
}

int kith_flag_show(struct kith *k)
{
    return show_flags(k, kith_word(k, 0));
}

/* Returns the value of a KEY=VALUE argument, or NULL if it has another key. */
static const char *match_key(const char *word, const char *key)
{
    size_t len = strlen(key);

    return strncmp(word, key, len) == 0 && word[len] == '=' ? word + len + 1 : NULL;
}

/* ---- evaluation ---- */

static int print_choice(struct kith *k, struct flag_words words, const struct flag_context *who)
{
    char text[FLAG_VALUE_TEXT_MAX + 1];
    struct flag_choice choice;

    if (!flag_choose(words, who, &choice))
        return kith_failed("the flag cannot be read");
    flag_copy_text(words, &choice, text, sizeof(text));
    json_t *json = flag_choice_to_json(bytes_str(kith_word(k, 0)), &choice, bytes_str(text));

    if (is_table_format(k))
        term_escape_lines(&k->out, bytes_str(text));
    else if (k->args.format == VIEW_JSON)
        view_json_write(&k->out, json, JSON_INDENT(2));
    else
        view_yaml_write(&k->out, json, /* indent= */ 0);
    if (k->args.format == VIEW_WIDE)
        buf_printf(&k->out, " (%s)", json_string_value(json_object_get(json, "variant")));
    buf_str(&k->out, k->args.format == VIEW_YAML ? "" : "\n");
    json_decref(json);
    return kith_print(k);
}

int kith_flag_get(struct kith *k)
{
    struct flag_context who = {.user = "", .service = "", .now_ms = clock_wall_us() / KITH_MS};
    const char *host = NULL, *word, *text, *error = NULL;
    int status;

    for (int i = 1; (word = kith_word(k, i)) != NULL; i++) {
        if ((text = match_key(word, "user")) != NULL)
            who.user = text;
        else if ((text = match_key(word, "service")) != NULL)
            who.service = text;
        else if ((text = match_key(word, "host")) != NULL)
            host = text;
        else if ((text = match_key(word, "at")) != NULL)
            error = flag_text_parse_time(bytes_str(text), &who.now_ms);
        else
            error = "expected user=ID, service=NAME, host=NAME or at=TIME";
        if (error)
            return kith_usage(k, "%s: %s", word, error);
    }
    who.user_len = strlen(who.user);
    who.service_len = strlen(who.service);
    const struct flag_list *list = fetch_flags(k, kith_word(k, 0), &status);

    if (!list || !list->flags_n)
        return list ? kith_failed(
                          "there is no such flag, or you may not read it: `kith auth whoami` shows "
                          "your permissions")
                    : status;
    return print_choice(k,
                        flag_pack(&list->flags->spec, &list->flags->progress,
                                  host ? bytes_str(host) : list->host, &k->mem),
                        &who);
}

/* ---- changes ---- */

/* Loads the flag that the first argument names. If `ret_new` is NULL, the flag must exist. */
static int load_flag(struct kith *k, struct flag_spec *ret, bool *ret_new)
{
    struct bytes name = bytes_str(kith_word(k, 0));
    int status = KITH_DONE;

    if (!flag_is_name(name))
        return kith_usage(k, FLAG_NAME_RULE);
    const struct flag_list *list = fetch_flags(k, ret_new ? NULL : kith_word(k, 0), &status);

    if (!list)
        return status;
    *ret = (struct flag_spec){.name = name};
    for (uint32_t i = 0; i < list->flags_n; i++) {
        const struct flag_info *info = &list->flags[i];

        if (!bytes_equal(info->spec.name, name))
            continue;
        *ret = info->spec;
        /* A completed rollout's value becomes the base value for the next change. */
        if (info->progress.phase == FLAG_PHASE_COMPLETE && ret->rollout.values_n) {
            ret->value = ret->rollout.values[0];
            ret->rollout = (struct flag_rollout){0};
        }
        return KITH_DONE;
    }
    if (ret_new)
        *ret_new = true;
    return KITH_DONE;
}

/* `restart` restarts the flag's rollout or experiment. */
static int store_flag(struct kith *k, const struct flag_spec *spec, bool restart)
{
    struct put_flags request = {.flags = spec, .flags_n = 1, .restart = restart};
    struct wire_error err;
    int status;

    if (wire_check(&flag_spec_struct, spec, &err))
        return kith_usage(k, "%s: %s", err.field, err.why);
    const char *error = flag_check(spec);

    if (error)
        return kith_usage(k, "%s", error);
    return cli_request(k, WIRE_PUT_FLAGS, &request, WIRE_DONE, &status)
               ? show_flags(k, kith_word(k, 0))
               : status;
}

static int read_value(struct kith *k, const char *word, enum flag_kind kind, struct flag_value *ret)
{
    const char *error = kind == FLAG_KIND_OBJECT ? flag_text_syntax_error(word, &k->mem) : NULL;

    if (!error)
        error = flag_text_parse_value(flag_text_parse_arg(word, &k->mem), kind, ret, &k->mem);
    return error ? kith_usage(k, "%.60s: %s", word, error) : KITH_DONE;
}

/* Appends comma-separated names to the list. Returns NULL or an error message. */
static const char *read_names(const char *text, const struct bytes **list, uint32_t *n,
                              struct arena *mem)
{
    struct bytes *names = arena_array(mem, *n + strlen(text) + 1, sizeof(*names));
    uint32_t before = *n;

    if (before)
        memcpy(names, *list, before * sizeof(*names));
    for (size_t len; *text; text += len + (text[len] == ',')) {
        text += strspn(text, " ");
        len = strcspn(text, ",");
        size_t kept = len;

        while (kept && text[kept - 1] == ' ')
            kept--;
        if (kept)
            names[(*n)++] = bytes_of(text, kept);
    }
    *list = names;
    return *n > before ? NULL : "name at least one";
}

static const char *read_setting(const char *word, struct flag_spec *spec, struct flag_rule *r,
                                struct arena *mem)
{
    const char *text;

    if ((text = match_key(word, "users")) || (text = match_key(word, "user")))
        return read_names(text, &r->users, &r->users_n, mem);
    if ((text = match_key(word, "services")) || (text = match_key(word, "service")))
        return read_names(text, &r->services, &r->services_n, mem);
    if ((text = match_key(word, "hosts")) || (text = match_key(word, "host")))
        return read_names(text, &r->hosts, &r->hosts_n, mem);
    if ((text = match_key(word, "share")))
        return flag_text_parse_percent(bytes_str(text), &r->ppm);
    if ((text = match_key(word, "from")))
        return flag_text_parse_time(bytes_str(text), &r->from_ms);
    if ((text = match_key(word, "until")))
        return flag_text_parse_time(bytes_str(text), &r->until_ms);
    if ((text = match_key(word, "type")))
        return flag_text_parse_kind(bytes_str(text), &spec->kind);
    if (!(text = match_key(word, "about")))
        return "expected users=, services=, hosts=, share=, from=, until=, type= or about=";
    spec->description = bytes_str(text);
    return NULL;
}

static bool same_names(const struct bytes *a, uint32_t a_n, const struct bytes *b, uint32_t b_n)
{
    uint32_t i = 0;

    while (i < a_n && i < b_n && bytes_equal(a[i], b[i]))
        i++;
    return i == a_n && i == b_n;
}

/* The new rule `a` replaces `b` if their other conditions are equal, and either neither has a percentage or both
 * have the same value. */
static bool is_replacement(const struct flag_rule *a, const struct flag_rule *b)
{
    return same_names(a->users, a->users_n, b->users, b->users_n) &&
           same_names(a->services, a->services_n, b->services, b->services_n) &&
           same_names(a->hosts, a->hosts_n, b->hosts, b->hosts_n) && a->from_ms == b->from_ms &&
           a->until_ms == b->until_ms &&
           ((!a->ppm && !b->ppm) || bytes_equal(a->value.text, b->value.text));
}

static void add_rule(struct flag_spec *spec, const struct flag_rule *rule, struct arena *mem)
{
    struct flag_rule *rules = arena_array(mem, spec->rules_n + 1, sizeof(*rules));
    uint32_t n = 0;

    rules[n++] = *rule;
    for (uint32_t i = 0; i < spec->rules_n; i++) {
        if (!is_replacement(rule, &spec->rules[i]))
            rules[n++] = spec->rules[i];
    }
    spec->rules = rules;
    spec->rules_n = n;
}

int kith_flag_set(struct kith *k)
{
    struct flag_spec spec = {0};
    struct flag_rule rule = {0};
    bool is_new = false;
    int status = load_flag(k, &spec, &is_new);

    if (status)
        return status;
    if (is_new) /* so that malformed JSON is an error rather than a string */
        spec.kind = strspn(kith_word(k, 1), "{[")
                        ? FLAG_KIND_OBJECT
                        : flag_text_infer_kind(flag_text_parse_arg(kith_word(k, 1), &k->mem));
    for (int i = 2; kith_word(k, i); i++) {
        const char *error = read_setting(kith_word(k, i), &spec, &rule, &k->mem);

        if (error)
            return kith_usage(k, "%s: %s", kith_word(k, i), error);
    }
    status = read_value(k, kith_word(k, 1), spec.kind, &rule.value);
    if (status)
        return status;
    if (!flag_rule_has_condition(&rule)) {
        spec.value = rule.value;
        spec.rollout = (struct flag_rollout){0};
    } else if (is_new) {
        return kith_failed(
            "there is no flag %s: set its default value first, with `kith flag set %s VALUE`",
            kith_word(k, 0), kith_word(k, 0));
    } else {
        add_rule(&spec, &rule, &k->mem);
    }
    return store_flag(k, &spec, /* restart= */ false);
}

int kith_flag_reset(struct kith *k)
{
    struct flag_spec spec = {0};
    int status = load_flag(k, &spec, /* ret_new= */ NULL);

    if (status == KITH_DONE && kith_word(k, 1))
        status = read_value(k, kith_word(k, 1), spec.kind, &spec.value);
    spec.rules_n = 0;
    spec.rollout = (struct flag_rollout){0};
    return status ? status : store_flag(k, &spec, /* restart= */ false);
}

int kith_flag_rollout(struct kith *k)
{
    uint32_t steps[FLAG_ROLLOUT_STEPS_MAX_ITEMS];
    struct flag_spec spec = {0};
    struct flag_value value;
    int status = load_flag(k, &spec, /* ret_new= */ NULL);

    if (status || (status = read_value(k, kith_word(k, 1), spec.kind, &value)) != KITH_DONE)
        return status;
    spec.rollout = flag_text_default_rollout(&value);
    for (uint32_t n = 0; kith_word(k, (int)n + 2); spec.rollout.steps_n = ++n) {
        const char *error = flag_text_parse_percent(bytes_str(kith_word(k, (int)n + 2)), &steps[n]);

        if (error)
            return kith_usage(k, "%s: %s", kith_word(k, (int)n + 2), error);
        spec.rollout.steps = steps;
    }
    if (k->args.number[FLAG_FOR] > STEP_MAX_MS)
        return kith_usage(k, "--for: a step lasts at most 30d");
    if (args_has(&k->args, FLAG_FOR))
        spec.rollout.min_step_ms = (uint32_t)k->args.number[FLAG_FOR];
    if (args_has(&k->args, FLAG_FORCE))
        spec.rollout.min_reports = 0;
    return store_flag(k, &spec, /* restart= */ true);
}

int kith_flag_experiment(struct kith *k)
{
    struct flag_value values[FLAG_ARMS];
    struct flag_spec spec = {0};
    uint32_t ppm = FLAG_PPM, n = 0;
    int status = load_flag(k, &spec, /* ret_new= */ NULL);

    for (int i = 1; status == KITH_DONE && kith_word(k, i); i++) {
        const char *share = match_key(kith_word(k, i), "share");
        const char *error = share ? flag_text_parse_percent(bytes_str(share), &ppm) : NULL;

        if (error)
            return kith_usage(k, "%s: %s", kith_word(k, i), error);
        if (!share && n++ < FLAG_ARMS)
            status = read_value(k, kith_word(k, i), spec.kind, &values[n - 1]);
    }
    if (status)
        return status;
    if (n < 2 || n > FLAG_ARMS)
        return kith_usage(k, "an experiment has two to four values");
    spec.rollout =
        (struct flag_rollout){.values = values, .values_n = n, .steps = &ppm, .steps_n = 1};
    return store_flag(k, &spec, /* restart= */ true);
}

int kith_flag_apply(struct kith *k)
{
    struct put_flags request;
    int status = files_read_other(kith_word(k, 0), flag_file_read, &request, &k->mem,
                                  "the flags were not changed");

    return status ? status : cli_request_show(k, WIRE_PUT_FLAGS, &request, WIRE_DONE, VIEW_ONE);
}

int kith_flag_rm(struct kith *k)
{
    struct drop_flag request = {.name = bytes_str(kith_word(k, 0))};

    if (!flag_is_name(request.name))
        return kith_usage(k, FLAG_NAME_RULE);
    return cli_request_show(k, WIRE_DROP_FLAG, &request, WIRE_DONE, VIEW_ONE);
}

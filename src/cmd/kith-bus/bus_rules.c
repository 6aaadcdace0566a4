/* `kith bus rule`: applies, lists, removes and tests stream rules. */
#include "addons/bus/rules/daemon/bus_rule.h"
#include "client/deploy/service_files.h"
#include "cmd/kith-bus/bus_verbs.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/object.h"
#include "formats/view/term_escape.h"
#include "formats/view/view_yaml.h"
#include "lib/base/subject.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* ---- apply ---- */

/* Checks now that the source streams exist, so that the user gets the error instead of the service's log. */
static int check_sources(struct bus_link *b, const struct rule_spec *spec)
{
    char stream[80];
    int status = KITH_DONE;

    for (uint32_t i = 0; status == KITH_DONE && i < spec->from_n; i++)
        status = bus_rule_find_stream(b, stream, sizeof(stream), spec->from[i], NULL);
    return status;
}

/* Returns the rule's destination: a subject, its first route, a function or a command. */
static json_t *describe_target(const struct rule_text *t)
{
    struct buf words = {0};

    if (t->to.len || t->routes_n || t->call.len)
        return view_json_text(t->to.len ? t->to : t->routes_n ? t->routes[0].name : t->call);
    for (uint32_t i = 0; i < t->words_n; i++)
        buf_printf(&words, "%s" BYTES_FMT, i ? " " : "kith ", BYTES_ARG(t->words[i]));
    json_t *ret = view_json_text(buf_bytes(&words));

    buf_deinit(&words);
    return ret;
}

static json_t *rule_to_json(const struct rule_spec *spec, const char *change)
{
    return json_pack("{s:o, s:o, s:o, s:s*}", "rule", view_json_text(spec->name), "from",
                     view_json_text(spec->from[0]), "to", describe_target(&spec->text), "change",
                     change);
}

static int store_rule(const struct kith *k, struct bus_link *b, const struct rule_spec *spec,
                      struct arena *mem, const char **change)
{
    const char *name = arena_str(mem, spec->name);
    struct ulid fresh_id = connection_new_id();
    struct ulid_text id = ulid_text(&fresh_id);
    struct bus_stored old = {0};
    int r = bus_bucket_get(b, &old, BUS_RULES, name, mem);
    bool since = args_has(&k->args, FLAG_SINCE);

    if (spec->text.words_n && bus_rule_do_prepare(b))
        return KITH_FAILED;
    if (spec->bucket.len && bus_bucket_prepare(b, arena_str(mem, spec->bucket)))
        return KITH_FAILED;
    *change = r                                        ? "new"
              : since                                  ? "begins again"
              : bytes_equal(old.payload, spec->source) ? "none"
                                                       : "changed";
    if (r == BUS_READ_ERROR)
        return KITH_FAILED;
    if (strcmp(*change, "none") == 0)
        return KITH_DONE;
    struct bus_outgoing message = {
        .subject = bytes_str(arena_printf(mem, "$KV." BUS_RULES ".%s", name)),
        .headers =
            bytes_str(since ? arena_printf(mem, BUS_RULE_SINCE ": %" PRId64 "\r\n",
                                           clock_wall_us() / KITH_MS - k->args.number[FLAG_SINCE])
                            : ""),
        .payload = spec->source,
        .id = id.s};

    return bus_store(b, &message, 1);
}

int bus_cmd_rule_apply(struct kith *k)
{
    static const char *const columns[] = {"rule", "from", "to", "change", NULL};
    struct bus_rules_read read = {0};
    struct arena mem = {0};
    struct bus_link b = {0};
    json_t *rows = json_array();
    const char *change;
    int status = files_read_other(kith_word(k, 0), bus_rules_reader, &read, &mem,
                                  "the rules were not changed");

    if (status == KITH_DONE)
        status = bus_open_roaming(&b, &k->conn, /* attempt= */ 0);
    for (size_t i = 0; status == KITH_DONE && i < read.n; i++)
        status = check_sources(&b, &read.specs[i]);
    if (status == KITH_DONE)
        status = bus_rule_create_buckets(&b);
    if (status == KITH_DONE)
        status = bus_dead_create_stream(&b); /* for undeliverable results */
    for (size_t i = 0; status == KITH_DONE && i < read.n; i++) {
        bus_reset_deadline(&b);
        status = store_rule(k, &b, &read.specs[i], &mem, &change);
        if (status == KITH_DONE)
            json_array_append_new(rows, rule_to_json(&read.specs[i], change));
    }
    if (status == KITH_DONE)
        status = bus_helper_apply(&k->conn, BUS_RULE_HELPER, "rule");
    bus_close(&b);
    arena_deinit(&mem);
    if (status == KITH_DONE)
        return object_show_rows(k, rows, columns);
    json_decref(rows);
    return status;
}

/* ---- list, show and remove ---- */

static uint64_t read_header_number(const struct bus_stored *m, const char *header)
{
    uint64_t n = 0;

    nats_number_read(&n, nats_frame_header(m->headers, header));
    return n;
}

/* Adds the rule's counters. Interim counters, written while calls are in flight, override the saved state until the
 * state is saved again or the rule's file changes. */
static void add_counters(json_t *to, struct bus_link *b, const char *name, uint64_t revision,
                         struct arena *mem)
{
    static const char *const counters[][2] = {{"taken", "Rule-Taken"},
                                              {"results", "Rule-Results"},
                                              {"waiting", "Rule-Waiting"},
                                              {"late", "Rule-Late"},
                                              {"keeps", "Rule-Keeps"}};
    struct bus_stored state = {0}, interim = {0};
    bool known = bus_bucket_get(b, &state, BUS_RULE_STATE, name, mem) == 0;

    if (bus_bucket_get(b, &interim, BUS_RULE_MARKS, arena_printf(mem, "%s" BUS_RULE_METRICS, name),
                       mem) == 0 &&
        read_header_number(&interim, "Rule-Revision") == revision &&
        read_header_number(&interim, "Rule-Saves") >= read_header_number(&state, "Rule-Saves")) {
        state = interim;
        known = true;
    }
    for (size_t i = 0; known && i < sizeof(counters) / sizeof(*counters); i++)
        json_object_set_new(to, counters[i][0],
                            json_integer((json_int_t)read_header_number(&state, counters[i][1])));
}

/* Counts the dead letters of the rule's results and calls, and of its commands, which go through a queue. */
static uint64_t count_dead_letters(struct bus_link *b, const char *name, struct arena *mem)
{
    return bus_dead_count_of(b, arena_printf(mem, "dead." BUS_RULES ".%s.>", name)) +
           bus_dead_count_of(
               b, arena_printf(mem, "dead." BUS_RULE_DO_QUEUE "." BUS_WORKERS "." BUS_RULE_DO ".%s",
                               name));
}

static json_t *describe_rule(struct bus_link *b, const struct bus_stored *m, struct arena *mem)
{
    const char *name = arena_str(mem, m->subject) + strlen("$KV." BUS_RULES ".");
    struct bus_rules_read read = {0};
    struct spec_errors errors;

    spec_errors_init(&errors, name, m->payload, mem);
    json_t *ret = bus_rules_reader(&read, m->payload, mem, &errors) || read.n != 1
                      ? json_pack("{s:s, s:s}", "rule", name, "to",
                                  "its file has errors: it may be for a newer version")
                      : rule_to_json(read.specs, NULL);

    bus_reset_deadline(b);
    add_counters(ret, b, name, m->seq, mem);
    json_object_set_new(ret, "dead", json_integer((json_int_t)count_dead_letters(b, name, mem)));
    return ret;
}

int bus_cmd_rule_list(struct kith *k)
{
    static const char *const columns[] = {"rule",    "from", "to",   "taken", "results",
                                          "waiting", "dead", "late", "keeps", NULL};
    struct arena mem = {0};
    struct bus_link b = {0};
    struct bus_stored m = {0};
    json_t *rows = json_array();
    int status = bus_open_roaming(&b, &k->conn, /* attempt= */ 0), r = 0;

    while (status == KITH_DONE && r == 0) {
        struct bus_refusal refusal = {0};

        if (!m.seq) { /* without a bucket there are no rules */
            json_t *bucket = bus_api_try(&b, "STREAM.INFO.KV_" BUS_RULES, NULL, &refusal);

            json_decref(bucket);
            if (!bucket && refusal.code == 404)
                break;
        }
        r = bus_stored_next(&b, &m, "KV_" BUS_RULES, m.seq + 1, "$KV." BUS_RULES ".*", &mem);
        if (r == BUS_READ_ERROR)
            status = KITH_FAILED;
        else if (r == 0 && !nats_frame_header(m.headers, "KV-Operation").len)
            json_array_append_new(rows, describe_rule(&b, &m, &mem));
    }
    bus_close(&b);
    arena_deinit(&mem);
    if (status == KITH_DONE)
        return object_show_rows(k, rows, columns);
    json_decref(rows);
    return status;
}

/* Returns 0, or prints an error and returns KITH_FAILED. */
static int find_rule(struct bus_link *b, struct bus_stored *ret, const char *name,
                     struct arena *mem)
{
    if (!subject_is_stream(bytes_str(name)))
        return kith_failed("%s is not a valid rule name", name);
    int r = bus_bucket_get(b, ret, BUS_RULES, name, mem);

    return r == BUS_NONE ? kith_failed("there is no rule %s: `kith bus rule ls` shows them", name)
           : r           ? KITH_FAILED
                         : 0;
}

int bus_cmd_rule_show(struct kith *k)
{
    struct arena mem = {0};
    struct bus_link b = {0};
    struct bus_stored m = {0};
    int status = bus_open_roaming(&b, &k->conn, /* attempt= */ 0);

    if (status == KITH_DONE)
        status = find_rule(&b, &m, kith_word(k, 0), &mem);
    if (status == KITH_DONE && object_is_requested(k)) {
        json_t *o = describe_rule(&b, &m, &mem);

        json_object_set_new(o, "file", view_json_text(m.payload));
        status = object_show_fields(k, o);
    } else if (status == KITH_DONE) {
        buf_append(&k->out, m.payload.data, m.payload.len);
        status = kith_print(k);
    }
    bus_close(&b);
    arena_deinit(&mem);
    return status;
}

static bool has_any_rule(struct bus_link *b, struct arena *mem)
{
    struct bus_stored m = {0};
    int r;

    do
        r = bus_stored_next(b, &m, "KV_" BUS_RULES, m.seq + 1, "$KV." BUS_RULES ".*", mem);
    while (r == 0 && nats_frame_header(m.headers, "KV-Operation").len);
    return r != BUS_NONE;
}

/* Removes the helper services, so that they use no resources while there are no rules. */
static int remove_services(struct kith *k)
{
    static const char *const names[] = {BUS_RULE_HELPER, BUS_RULE_DO_HELPER};
    int status = KITH_DONE;

    for (size_t i = 0; status == KITH_DONE && i < 2; i++) {
        struct change request = {
            .id = connection_new_id(), .kind = COMMAND_KIND_RM, .service = bytes_str(names[i])};

        if (bus_has_service(&k->conn, names[i]))
            cli_request(k, WIRE_CHANGE, &request, WIRE_CHANGED, &status);
    }
    return status;
}

/* The record of the rule's progress is erased last: until then it keeps a rule of the same name from repeating
 * actions. */
static int erase_rule_state(struct bus_link *b, const char *name, struct arena *mem)
{
    int status = bus_bucket_erase(b, BUS_RULE_STATE, name, mem);

    if (status == KITH_DONE)
        status = bus_bucket_erase(b, BUS_RULE_STATE, arena_printf(mem, "%s.>", name), mem);
    if (status == KITH_DONE)
        status = bus_bucket_erase(b, BUS_RULE_MARKS, arena_printf(mem, "%s" BUS_RULE_METRICS, name),
                                  mem);
    return status ? status : bus_bucket_erase(b, BUS_RULE_MARKS, name, mem);
}

int bus_cmd_rule_remove(struct kith *k)
{
    const char *name = kith_word(k, 0);
    struct arena mem = {0};
    struct bus_link b = {0};
    struct bus_stored m = {0};
    struct ulid fresh_id = connection_new_id();
    struct ulid_text id = ulid_text(&fresh_id);
    int status = bus_open_roaming(&b, &k->conn, /* attempt= */ 0);

    if (status == KITH_DONE)
        status = find_rule(&b, &m, name, &mem);
    if (status == KITH_DONE)
        status = bus_store(&b,
                           &(struct bus_outgoing){
                               .subject = m.subject,
                               .headers = bytes_str("KV-Operation: PURGE\r\nNats-Rollup: sub\r\n"),
                               .id = id.s},
                           1);
    if (status == KITH_DONE)
        status = erase_rule_state(&b, name, &mem);
    if (status == KITH_DONE && !has_any_rule(&b, &mem))
        status = remove_services(k);
    bus_close(&b);
    arena_deinit(&mem);
    return status;
}

/* ---- test ---- */

struct rule_test {
    struct kith *k;
    const char *name; /* of the rule */
};

static int print_result(void *arg, const struct rule_result *r)
{
    const struct rule_test *t = arg;
    struct kith *k = t->k;

    if (object_is_requested(k)) {
        json_t *o =
            json_pack("{s:s, s:o, s:o, s:b}", "rule", t->name, "to", view_json_text(r->subject),
                      "payload", view_json_text(r->payload), "late", r->late);
        json_t *words = json_array();

        for (uint32_t i = 0; i < r->words_n; i++)
            json_array_append_new(words, view_json_text(r->words[i]));
        if (r->words_n)
            json_object_set(o, "do", words);
        json_decref(words);
        view_json_write(&k->out, o, JSON_COMPACT);
        json_decref(o);
    } else {
        buf_printf(&k->out, BYTES_FMT " ", BYTES_ARG(r->subject.len ? r->subject : r->call));
        for (uint32_t i = 0; i < r->words_n; i++)
            buf_printf(&k->out, BYTES_FMT " ", BYTES_ARG(r->words[i]));
        term_escape_line(&k->out, r->payload);
    }
    buf_byte(&k->out, '\n');
    return kith_print(k);
}

static void print_test_summary(const struct rule_test *t, struct rule_counts c)
{
    kith_progress("%s: %llu messages, %llu matched, %llu results; %llu late, %llu from the future, "
                  "%llu not JSON, %llu without its key; %zu windows or patterns are still open",
                  t->name, (unsigned long long)c.received, (unsigned long long)c.matched,
                  (unsigned long long)c.results, (unsigned long long)c.late,
                  (unsigned long long)c.wrong_time, (unsigned long long)c.no_json,
                  (unsigned long long)c.no_key, c.panes);
}

int bus_cmd_rule_test(struct kith *k)
{
    struct bus_rules_read read = {0};
    struct arena mem = {0};
    struct bus_link b = {0};
    int64_t from_ms =
        args_has(&k->args, FLAG_SINCE) ? clock_wall_us() / KITH_MS - k->args.number[FLAG_SINCE] : 0;
    int status =
        files_read_other(kith_word(k, 0), bus_rules_reader, &read, &mem, "nothing was tested");

    if (status == KITH_DONE)
        status = bus_open_roaming(&b, &k->conn, /* attempt= */ 0);
    for (size_t i = 0; status == KITH_DONE && i < read.n; i++) {
        struct rule_test t = {k, arena_str(&mem, read.specs[i].name)};
        struct bus_rule_replay replay = {&read.specs[i], from_ms, print_result, &t};
        struct rule_counts counts;

        status = bus_rule_replay(&b, &replay, &counts, &mem);
        if (status == KITH_DONE)
            print_test_summary(&t, counts);
    }
    bus_close(&b);
    arena_deinit(&mem);
    return status;
}

/*
 * The decider measures the pools (services that run earning nodes), proposes and executes moves of capacity between
 * them, and publishes the status. It is active on one host, chosen by rendezvous hashing, so two hosts may briefly
 * both act as the decider. The decision state (the key `desk`) is therefore written with compare-and-set before each
 * step of a move, and the host that loses stops.
 */
#include "addons/earn/daemon/earn_serve.h"

#include "addons/earn/raw_json.h"
#include "formats/spec/encoding.h"
#include "formats/view/diagnostics.h"
#include "lib/base/mem.h"
#include "lib/os/clock.h"
#include "lib/os/file.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define TICK_US          (100 * KITH_MS)
#define ROUND_US         KITH_SEC
#define RATES_MAX        (1u << 20)
#define RATES_EVERY_US   (10 * KITH_MIN)
#define RATES_RETRY_US   KITH_MIN
#define RATES_MAX_AGE_US (24 * KITH_HOUR) /* older rates are discarded */

struct rates_source {
    char name[URL_SIZE], error[REMARK_SIZE];
    struct buf text;
    kith_time next_read_us, read_us;
};

struct decider {
    struct api api;
    bool active;
    struct terms settings;
    struct cashbook books[ACCOUNTS_MAX];
    struct pool_service pools[PROTOCOLS];
    struct earn_snapshot snapshot;
    struct desk state;
    struct buf state_text; /* the stored form of the decision state */
    uint64_t state_index;  /* its CAS index */
    struct proposal proposal;
    struct notices notices;
    struct rates_source source;
    money rates[PROTOCOLS];
    struct capacity_watch capacity;
    json_t *status, *report; /* last written values */
    char logged_error[REMARK_SIZE];
};

/* ---- rates ---- */

static const char *read_source(struct buf *ret, const char *name)
{
    struct fetch f = {0};
    struct stat s;

    if (name[0] == '/')
        return stat(name, &s) == 0 && S_ISREG(s.st_mode) && file_read(ret, name, RATES_MAX) == 0
                   ? NULL
                   : "the file cannot be read";
    long status =
        fetch_blocking(&f, &(struct fetch_request){.url = name, .timeout_us = API_TIMEOUT_US});
    const char *why = status == 200 ? NULL : status ? "it responds with an error" : f.why;

    buf_append(ret, f.body.data, f.body.len);
    fetch_deinit(&f);
    return why;
}

static void renew_rates(struct decider *d)
{
    struct rates_source *s = &d->source;
    struct buf text = {0};

    if (strcmp(s->name, d->settings.rates) != 0) {
        buf_deinit(&s->text);
        *s = (struct rates_source){0};
        memcpy(s->name, d->settings.rates, sizeof(s->name));
    }
    if (s->name[0] && clock_now_us() >= s->next_read_us) {
        const char *why = read_source(&text, s->name);

        encoding_to_utf8(&text);
        if (!why && !rates_read(d->rates, d->settings.currency, buf_bytes(&text)))
            why = "it is not a JSON object";
        s->error[0] = 0;
        s->next_read_us =
            s->name[0] == '/' ? 0 : clock_now_us() + (why ? RATES_RETRY_US : RATES_EVERY_US);
        if (why)
            text_sanitize_printf(s->error, REMARK_SIZE, "%s on %s: %s", s->name,
                                 d->api.config->host, why);
        if (!why || clock_now_us() - s->read_us > RATES_MAX_AGE_US)
            buf_reset(&s->text);
        if (!why) {
            buf_append(&s->text, text.data, text.len);
            s->read_us = clock_now_us();
        }
    }
    buf_deinit(&text);
    rates_read(d->rates, d->settings.currency, buf_bytes(&s->text));
}

/* ---- decision state ---- */

static bool load_state(struct decider *d)
{
    int r = key_get(&d->api, "desk", &d->state_text, &d->state_index);

    if (r != KEY_FAILED &&
        !stored_read(&d->state, sizeof(d->state), desk_fields, buf_bytes(&d->state_text)) && r == 0)
        kith_progress("the key kith/earn/desk cannot be read: all pools are measured again");
    return r != KEY_FAILED;
}

/* With `fence`, writes even an unchanged state, so that a competing decider's next write fails. */
static bool store_state(struct decider *d, bool fence)
{
    struct buf text = {0};

    stored_write(&text, desk_fields, &d->state);
    bool stored = !fence && bytes_equal(buf_bytes(&text), buf_bytes(&d->state_text));

    /* The response to a write has no index, so read the key back. */
    if (!stored && key_put(&d->api, "desk", buf_bytes(&text), d->state_index) == 0 &&
        key_get(&d->api, "desk", &d->state_text, &d->state_index) == 0)
        stored = bytes_equal(buf_bytes(&text), buf_bytes(&d->state_text));
    buf_deinit(&text);
    return stored;
}

/* ---- moves ---- */

static const char *get_abort_reason(void *arg)
{
    struct decider *d = arg;

    if (earn_is_stopping())
        return "kith-earn was stopped";
    return loan_is_needed(&d->capacity, &d->api, &d->settings, d->pools)
               ? "an ordinary service needs the capacity"
               : NULL;
}

static bool run_move_action(struct decider *d, const struct reallocation *r, struct move_task task)
{
    char cause[REMARK_SIZE];

    if (task.kind == MOVE_TASK_STORE)
        return store_state(d, /* fence= */ true);
    if (task.kind == MOVE_TASK_DO)
        return pool_resize(&d->api, task.step, r->cause, d->settings.step_timeout_s,
                           get_abort_reason, d);
    text_sanitize_printf(cause, sizeof(cause), "put back (%s)", r->cause);
    return pool_roll_back(&d->api, task.step, cause);
}

static bool execute_move(struct decider *d, struct reallocation *r)
{
    char failure[REMARK_SIZE];

    for (struct move_task task; (task = reallocation_next(r)).kind != MOVE_TASK_NONE;) {
        bool done = run_move_action(d, r, task);

        text_sanitize_printf(failure, sizeof(failure), "%s: %s",
                             task.step ? task.step->service : "the journal", d->api.why);
        reallocation_report(r, done ? NULL : failure);
    }
    if (r->store_failed || reallocation_is_open(r))
        return false;
    if (r != &d->state.loan) {
        kith_progress("reallocation %s: %s", r->cause, r->state == MOVE_DONE ? "done" : r->failure);
        api_publish(&d->api, "move", reallocation_json(r));
    }
    return true;
}

static void lend_capacity(struct decider *d)
{
    struct reallocation *loan = &d->state.loan;

    if (!loan_is_needed(&d->capacity, &d->api, &d->settings, d->pools) || !load_state(d) ||
        desk_find_open(&d->state) ||
        !pools_get(&d->api, &d->settings, d->pools, d->snapshot.statuses) ||
        !loan_is_needed(&d->capacity, &d->api, &d->settings, d->pools))
        return;
    loan_begin(loan, &d->capacity, &d->settings, d->pools, clock_wall_us() / KITH_SEC);
    if (!store_state(d, /* fence= */ true))
        return;
    kith_progress("pools give way %s", loan->cause);
    loan_free_capacity(&d->capacity, &d->api, loan);
    reallocation_recover(loan);
    execute_move(d, loan);
}

/* Starts the move that the user requested in the key `wish`: {"id": MS, "units": {"golem": 3}}. A request without
 * units accepts the current proposal. Returns NULL if there is no new request, or if it is refused. */
static struct reallocation *start_requested_move(struct decider *d)
{
    json_t *request = key_get_json(&d->api, "wish");
    const json_t *wanted = json_object_get(request, "units");
    int64_t id = api_json_number(request, "id"), units[PROTOCOLS];
    bool fresh =
        id > 0 && id != d->state.wish && llabs(d->snapshot.now_s - id / 1000) <= MOVE_REQUEST_TTL_S;
    struct reallocation *r = NULL;

    for (size_t i = 0; i < PROTOCOLS; i++) {
        const json_t *n = json_object_get(wanted, adapters[i]->name);

        units[i] = n ? json_integer_value(n) : d->proposal.pools[i].current;
        units[i] = units[i] < 0 || units[i] > UNITS_MAX ? UNITS_MAX + 1 : units[i];
    }
    if (fresh) {
        d->state.wish = id;
        memcpy(d->state.refusal, d->proposal.why, REMARK_SIZE);
        if (wanted ? proposal_allows(&d->proposal, &d->snapshot, units, d->state.refusal)
                   : d->proposal.verdict != VERDICT_REFUSED) {
            r = proposal_begin(&d->proposal, &d->state, &d->snapshot, wanted ? units : NULL);
            r->wish = id;
            d->state.refusal[0] = 0;
        }
    }
    json_decref(request);
    return r;
}

/* ---- status, report and alerts ---- */

static void put_if_changed(struct decider *d, const char *name, json_t **last, json_t *value)
{
    if (!json_equal(*last, value) && key_put_json(&d->api, name, value, KEY_ANY) == 0) {
        json_decref(*last);
        *last = json_incref(value);
        if (last == &d->status)
            api_publish(&d->api, name, json_incref(value));
    }
    json_decref(value);
}

static void publish_status(struct decider *d)
{
    struct overview o = {&d->snapshot, &d->state,           &d->proposal,   &d->notices,
                         d->rates,     d->api.config->host, d->source.error};
    bool changed = notices_update(&d->notices, &d->state, &d->snapshot, &d->proposal, d->rates);

    if (changed && key_put_stored(&d->api, "alerts", notices_fields, &d->notices, KEY_ANY) != 0)
        d->active = false; /* the next round reloads the alerts and raises them again */
    for (size_t i = 0; d->active && i < d->notices.all_n; i++) {
        if (d->notices.all[i].toggled)
            api_publish(&d->api, "alert", notice_json(&d->notices.all[i]));
    }
    put_if_changed(d, "report", &d->report, report_json(&o));
    put_if_changed(d, "status", &d->status, status_json(&o));
}

/* ---- main loop ---- */

/* Loads the alerts of the previous decider, and forces the status and report to be rewritten. */
static bool become_decider(struct decider *d)
{
    struct buf text = {0};
    int r = key_get(&d->api, "alerts", &text, NULL);

    stored_read(&d->notices, sizeof(d->notices), notices_fields, buf_bytes(&text));
    buf_deinit(&text);
    json_decref(d->status);
    json_decref(d->report);
    d->status = d->report = NULL;
    return r != KEY_FAILED;
}

static bool make_decisions(struct decider *d)
{
    if (!load_state(d))
        return false;
    struct reallocation *r = desk_find_open(&d->state);

    if (r) { /* recover an interrupted move first, even if the settings are invalid */
        reallocation_recover(r);
        execute_move(d, r);
    }
    if (!earn_load_settings(&d->api, &d->settings, NULL, NULL) ||
        !books_get(&d->api, &d->settings, d->books) ||
        !pools_get(&d->api, &d->settings, d->pools, d->snapshot.statuses))
        return false;
    renew_rates(d);
    d->snapshot.now_s = clock_wall_us() / KITH_SEC;
    bool no_open_move = !r || (!r->store_failed && !reallocation_is_open(r));

    if (no_open_move)
        desk_update(&d->state, &d->snapshot, d->rates);
    proposal_make(&d->proposal, &d->state, &d->snapshot, d->rates);
    r = no_open_move ? start_requested_move(d) : NULL;
    if (!r && no_open_move && d->proposal.verdict == VERDICT_AUTOMATIC)
        r = proposal_begin(&d->proposal, &d->state, &d->snapshot, NULL);
    if (r)
        return execute_move(d, r);
    publish_status(d);
    return no_open_move && store_state(d, /* fence= */ false);
}

static void run_round(struct decider *d)
{
    json_t *hosts = api_list_hosts(&d->api);
    bool chosen =
        hosts && strcmp(api_pick_host(hosts, EARN_SERVICE "/decider"), d->api.config->host) == 0;

    d->active = chosen && (d->active || become_decider(d));
    if (hosts && (!d->active || make_decisions(d))) {
        d->logged_error[0] = 0;
    } else if (strcmp(d->logged_error, d->api.why) != 0) {
        memcpy(d->logged_error, d->api.why, REMARK_SIZE);
        kith_progress("%s", d->logged_error);
    }
    json_decref(hosts);
}

void decider_run(const struct api_config *config)
{
    struct decider *d = mem_alloc(sizeof(*d));
    kith_time next_round_us = 0;

    d->api.config = config;
    d->snapshot = (struct earn_snapshot){.terms = &d->settings, .books = d->books};
    for (; !earn_is_stopping(); usleep(TICK_US)) {
        if (clock_now_us() >= next_round_us) {
            next_round_us = clock_now_us() + ROUND_US;
            run_round(d);
        }
        if (d->active)
            lend_capacity(d);
    }
    fetch_deinit(&d->api.fetch);
    buf_deinit(&d->state_text);
    buf_deinit(&d->source.text);
    json_decref(d->capacity.unsatisfiable);
    json_decref(d->status);
    json_decref(d->report);
    mem_free(d);
}

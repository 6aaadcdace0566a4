/* The decider measures the pools, proposes and executes moves, and publishes the status. It is active on one host,
 * chosen by rendezvous hashing, so two hosts may briefly both act as the decider. The decision state (the key
 * `desk`) is therefore written with compare-and-set before each step of a move, and the host that loses stops. */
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

#define TICK_US        (100 * KITH_MS)
#define LOOK_US        KITH_SEC
#define RATES_MAX      (1u << 20)
#define RATES_EVERY_US (10 * KITH_MIN)
#define RATES_AGAIN_US KITH_MIN
#define RATES_LAST_US  (24 * KITH_HOUR) /* older rates are discarded */

struct rates_source {
    char name[URL_SIZE], trouble[REMARK_SIZE];
    struct buf text;
    kith_time next_us, read_us;
};

struct decider {
    struct api api;
    bool decides;
    struct terms terms;
    struct cashbook books[ACCOUNTS_MAX];
    struct pool_service pools[PROTOCOLS];
    struct scene scene;
    struct desk desk;
    struct buf desk_text; /* the stored form of the decision state */
    uint64_t desk_index;  /* its CAS index */
    struct proposal proposal;
    struct notices notices;
    struct rates_source source;
    money rates[PROTOCOLS];
    struct room_watch room;
    json_t *status, *report; /* last written values */
    char said[REMARK_SIZE];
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
    long status = fetch_now(&f, &(struct fetch_request){.url = name, .within_us = API_WITHIN_US});
    const char *why = status == 200 ? NULL : status ? "it responds with an error" : f.why;

    buf_append(ret, f.body.data, f.body.len);
    fetch_deinit(&f);
    return why;
}

static void renew_rates(struct decider *d)
{
    struct rates_source *s = &d->source;
    struct buf text = {0};

    if (strcmp(s->name, d->terms.rates) != 0) {
        buf_deinit(&s->text);
        *s = (struct rates_source){0};
        memcpy(s->name, d->terms.rates, sizeof(s->name));
    }
    if (s->name[0] && clock_now_us() >= s->next_us) {
        const char *why = read_source(&text, s->name);

        encoding_make_plain(&text);
        if (!why && !rates_read(d->rates, d->terms.currency, buf_bytes(&text)))
            why = "it is not a JSON object";
        s->trouble[0] = 0;
        s->next_us =
            s->name[0] == '/' ? 0 : clock_now_us() + (why ? RATES_AGAIN_US : RATES_EVERY_US);
        if (why)
            text_keep_printf(s->trouble, REMARK_SIZE, "%s on %s: %s", s->name, d->api.place->host,
                             why);
        if (!why || clock_now_us() - s->read_us > RATES_LAST_US)
            buf_reset(&s->text);
        if (!why) {
            buf_append(&s->text, text.data, text.len);
            s->read_us = clock_now_us();
        }
    }
    buf_deinit(&text);
    rates_read(d->rates, d->terms.currency, buf_bytes(&s->text));
}

/* ---- decision state ---- */

static bool desk_get(struct decider *d)
{
    int r = key_get(&d->api, "desk", &d->desk_text, &d->desk_index);

    if (r != KEY_FAILED &&
        !stored_read(&d->desk, sizeof(d->desk), desk_fields, buf_bytes(&d->desk_text)) && r == 0)
        kith_tell("the key kith/earn/desk cannot be read: all pools are measured again");
    return r != KEY_FAILED;
}

/* With `fence`, writes even an unchanged state, so that a competing decider's next write fails. */
static bool desk_put(struct decider *d, bool fence)
{
    struct buf text = {0};

    stored_write(&text, desk_fields, &d->desk);
    bool stored = !fence && bytes_equal(buf_bytes(&text), buf_bytes(&d->desk_text));

    /* The response to a write has no index, so read the key back. */
    if (!stored && key_put(&d->api, "desk", buf_bytes(&text), d->desk_index) == 0 &&
        key_get(&d->api, "desk", &d->desk_text, &d->desk_index) == 0)
        stored = bytes_equal(buf_bytes(&text), buf_bytes(&d->desk_text));
    buf_deinit(&text);
    return stored;
}

/* ---- moves ---- */

static const char *hindrance(void *arg)
{
    struct decider *d = arg;

    if (earn_ends())
        return "kith-earn was stopped";
    return room_is_wanted(&d->room, &d->api, &d->terms, d->pools)
               ? "an ordinary service needs the capacity"
               : NULL;
}

static bool perform(struct decider *d, const struct reallocation *r, struct chore c)
{
    char cause[REMARK_SIZE];

    if (c.kind == CHORE_STORE)
        return desk_put(d, /* fence= */ true);
    if (c.kind == CHORE_DO)
        return pool_change(&d->api, c.step, r->cause, d->terms.patience_s, hindrance, d);
    text_keep_printf(cause, sizeof(cause), "put back (%s)", r->cause);
    return pool_put_back(&d->api, c.step, cause);
}

static bool carry_out(struct decider *d, struct reallocation *r)
{
    char failure[REMARK_SIZE];

    for (struct chore c; (c = reallocation_next(r)).kind != CHORE_NONE;) {
        bool done = perform(d, r, c);

        text_keep_printf(failure, sizeof(failure), "%s: %s",
                         c.step ? c.step->service : "the journal", d->api.why);
        reallocation_took(r, done ? NULL : failure);
    }
    if (r->given_up || reallocation_is_open(r))
        return false;
    if (r != &d->desk.loan) {
        kith_tell("reallocation %s: %s", r->cause, r->state == MOVE_DONE ? "done" : r->failure);
        api_publish(&d->api, "move", reallocation_json(r));
    }
    return true;
}

static void lend_room(struct decider *d)
{
    struct reallocation *loan = &d->desk.loan;

    if (!room_is_wanted(&d->room, &d->api, &d->terms, d->pools) || !desk_get(d) ||
        desk_open(&d->desk) || !pools_get(&d->api, &d->terms, d->pools, d->scene.sights) ||
        !room_is_wanted(&d->room, &d->api, &d->terms, d->pools))
        return;
    room_loan_begin(loan, &d->room, &d->terms, d->pools, clock_wall_us() / KITH_SEC);
    if (!desk_put(d, /* fence= */ true))
        return;
    kith_tell("pools give way %s", loan->cause);
    room_lend(&d->room, &d->api, loan);
    reallocation_recover(loan);
    carry_out(d, loan);
}

/* Starts the move that the user requested in the key `wish`: {"id": MS, "units": {"golem": 3}}. A request without
 * units accepts the current proposal. Returns NULL if there is no new request, or if it is refused. */
static struct reallocation *take_wish(struct decider *d)
{
    json_t *wish = key_json(&d->api, "wish");
    const json_t *wanted = json_object_get(wish, "units");
    int64_t id = number_in(wish, "id"), units[PROTOCOLS];
    bool fresh = id > 0 && id != d->desk.wish && llabs(d->scene.now_s - id / 1000) <= WISH_LASTS_S;
    struct reallocation *r = NULL;

    for (size_t i = 0; i < PROTOCOLS; i++) {
        const json_t *n = json_object_get(wanted, adapters[i]->name);

        units[i] = n ? json_integer_value(n) : d->proposal.pools[i].now;
        units[i] = units[i] < 0 || units[i] > UNITS_MOST ? UNITS_MOST + 1 : units[i];
    }
    if (fresh) {
        d->desk.wish = id;
        memcpy(d->desk.refusal, d->proposal.why, REMARK_SIZE);
        if (wanted ? proposal_allows(&d->proposal, &d->scene, units, d->desk.refusal)
                   : d->proposal.verdict != VERDICT_REFUSED) {
            r = proposal_begin(&d->proposal, &d->desk, &d->scene, wanted ? units : NULL);
            r->wish = id;
            d->desk.refusal[0] = 0;
        }
    }
    json_decref(wish);
    return r;
}

/* ---- status, report and alerts ---- */

static void put_if_other(struct decider *d, const char *name, json_t **last, json_t *value)
{
    if (!json_equal(*last, value) && key_put_json(&d->api, name, value, KEY_ANY) == 0) {
        json_decref(*last);
        *last = json_incref(value);
        if (last == &d->status)
            api_publish(&d->api, name, json_incref(value));
    }
    json_decref(value);
}

static void show(struct decider *d)
{
    struct overview o = {&d->scene, &d->desk,           &d->proposal,     &d->notices,
                         d->rates,  d->api.place->host, d->source.trouble};
    bool news = notices_look(&d->notices, &d->desk, &d->scene, &d->proposal, d->rates);

    if (news && key_put_stored(&d->api, "alerts", notices_fields, &d->notices, KEY_ANY) != 0)
        d->decides = false; /* the next round reloads the alerts and raises them again */
    for (size_t i = 0; d->decides && i < d->notices.all_n; i++) {
        if (d->notices.all[i].news)
            api_publish(&d->api, "alert", notice_json(&d->notices.all[i]));
    }
    put_if_other(d, "report", &d->report, report_json(&o));
    put_if_other(d, "status", &d->status, status_json(&o));
}

/* ---- main loop ---- */

/* Loads the alerts of the previous decider, and forces the status and report to be rewritten. */
static bool begin_to_decide(struct decider *d)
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

static bool decide(struct decider *d)
{
    if (!desk_get(d))
        return false;
    struct reallocation *r = desk_open(&d->desk);

    if (r) { /* recover an interrupted move first, even if the settings are invalid */
        reallocation_recover(r);
        carry_out(d, r);
    }
    if (!terms_get(&d->api, &d->terms, NULL, NULL) || !books_get(&d->api, &d->terms, d->books) ||
        !pools_get(&d->api, &d->terms, d->pools, d->scene.sights))
        return false;
    renew_rates(d);
    d->scene.now_s = clock_wall_us() / KITH_SEC;
    bool settled = !r || (!r->given_up && !reallocation_is_open(r));

    if (settled)
        desk_look(&d->desk, &d->scene, d->rates);
    proposal_make(&d->proposal, &d->desk, &d->scene, d->rates);
    r = settled ? take_wish(d) : NULL;
    if (!r && settled && d->proposal.verdict == VERDICT_TAKEN)
        r = proposal_begin(&d->proposal, &d->desk, &d->scene, NULL);
    if (r)
        return carry_out(d, r);
    show(d);
    return settled && desk_put(d, /* fence= */ false);
}

static void look(struct decider *d)
{
    json_t *hosts = api_hosts(&d->api);
    bool turn = hosts && strcmp(host_for(hosts, EARN_SERVICE "/decider"), d->api.place->host) == 0;

    d->decides = turn && (d->decides || begin_to_decide(d));
    if (hosts && (!d->decides || decide(d))) {
        d->said[0] = 0;
    } else if (strcmp(d->said, d->api.why) != 0) {
        memcpy(d->said, d->api.why, REMARK_SIZE);
        kith_tell("%s", d->said);
    }
    json_decref(hosts);
}

void decider_run(const struct api_place *place)
{
    struct decider *d = mem_alloc(sizeof(*d));
    kith_time look_us = 0;

    d->api.place = place;
    d->scene = (struct scene){.terms = &d->terms, .books = d->books};
    for (; !earn_ends(); usleep(TICK_US)) {
        if (clock_now_us() >= look_us) {
            look_us = clock_now_us() + LOOK_US;
            look(d);
        }
        if (d->decides)
            lend_room(d);
    }
    fetch_deinit(&d->api.fetch);
    buf_deinit(&d->desk_text);
    buf_deinit(&d->source.text);
    json_decref(d->room.in_vain);
    json_decref(d->status);
    json_decref(d->report);
    mem_free(d);
}

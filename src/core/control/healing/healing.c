#include "core/control/healing/healing.h"

#include "core/control/alerts/alert_rows.h"
#include "core/control/healing/heal_look.h"
#include "core/control/healing/heal_steps.h"
#include "core/state/journal.h"

#include <string.h>

#define NEWS_MS 60000 /* an older change was received late, and causes no event */

void healing_deinit(struct healing *h)
{
    flows_deinit(&h->flows);
    slot_watches_deinit(&h->watches);
}

/* ---- one remediation ---- */

static uint32_t spent(const struct heal_look *l, const struct heal_flow *flow)
{
    uint32_t ret = 0;

    for (uint32_t i = 0; i < l->rows_n; i++)
        ret += heal_spent(flow, &l->rows[i].row, l->now_ms);
    return ret;
}

/* Evicts the oldest entry. Its result is then ignored, and its step times out. */
static void remember(struct healing *h, uint64_t number, uint64_t heal)
{
    if (!number)
        return;
    memmove(h->own + 1, h->own, (HEALING_OWN_MAX - 1) * sizeof(*h->own));
    h->own[0] = (struct own_step){number, heal};
}

void healing_remediated(struct control *c, struct turn *t, const struct event_remediated *e)
{
    struct own_step *own = c->healing.own;
    struct arena mem = {0};
    uint32_t n, k = 0;

    while (k < HEALING_OWN_MAX && own[k].number != e->number)
        k++;
    struct heal *rows = heal_rows(t->state, &mem, &n);
    struct heal *one = k < HEALING_OWN_MAX ? heal_rows_find(rows, n, own[k].heal) : NULL;

    if (one && one->row.tries_n) {
        struct heal_try *tries = arena_array(&mem, one->row.tries_n, sizeof(*tries));

        memcpy(tries, one->row.tries, one->row.tries_n * sizeof(*tries));
        tries[one->row.tries_n - 1].text = e->text;
        tries[one->row.tries_n - 1].refused = e->refused;
        one->row.tries = tries;
        heal_row_write(t, one);
    }
    if (k < HEALING_OWN_MAX)
        own[k] = (struct own_step){0};
    arena_deinit(&mem);
}

/* Runs steps until one needs time to take effect. After a refused step the next follows immediately. */
static void go_on(struct heal_look *l, struct heal *one, const struct heal_flow *flow,
                  const struct heal_sight *sight, bool told)
{
    enum heal_next next;
    struct heal_try try;
    uint64_t number;

    while ((next = heal_decide(flow, &one->row, sight, spent(l, flow), l->now_ms)) == HEAL_ACTS) {
        struct heal_try *room = arena_array(&l->mem, HEAL_ROW_TRIES_MAX_ITEMS, sizeof(*room));

        heal_step_take(l->c, l->t, &flow->steps[one->row.step], &one->row, &try, &number, &l->mem);
        heal_took(&one->row, &try, room);
        remember(&l->c->healing, number, one->id);
        told = true;
    }
    if (told || next == HEAL_TELLS)
        heal_row_write(l->t, one);
}

void heal_look_at(struct heal_look *l, const struct patient *p)
{
    struct heal *known = heal_rows_find(l->rows, l->rows_n, p->id), anew = {.id = p->id};
    struct heal *one = known ? known : &anew;
    const struct heal_flow *flow =
        known && !known->row.over_ms ? flows_named(&l->c->healing.flows, known->row.flow) : p->flow;
    bool begins = p->flow && p->sight.how == HEAL_UNHEALTHY && (!known || known->row.over_ms);

    if (!flow || (!begins && (!known || known->row.over_ms)))
        return;
    if (begins) {
        struct heal_row names = p->names;

        names.flow = one->row.flow;
        names.state = one->row.state;
        names.over_ms = one->row.over_ms;
        names.step = one->row.step;
        names.tries = one->row.tries;
        names.tries_n = one->row.tries_n;
        one->row = names;
        heal_begin(&one->row, flow, l->now_ms);
    } else if (p->sight.how == HEAL_UNHEALTHY) {
        one->row.node = p->names.node; /* the slot may have moved */
        one->row.text = p->names.text;
    }
    go_on(l, one, flow, &p->sight, begins);
}

/* Whether a user removed or disabled the workflow, or removed the alert's rule. Nothing else would close the row. */
static bool is_void(const struct heal_look *l, const struct heal *one, const struct alert *alerts,
                    uint32_t alerts_n)
{
    const struct heal_flow *flow = flows_named(&l->c->healing.flows, one->row.flow);
    uint32_t i = 0;

    if (!flow || flow->off || flow->trouble != HEAL_TROUBLE_ALERT)
        return !flow || flow->off;
    while (i < alerts_n && alerts[i].id != one->id)
        i++;
    return i == alerts_n && l->now_ms - one->row.since_ms > NEWS_MS;
}

/* Closes the remediations that are obsolete, or whose service or slot is no longer wanted. */
static void end_unwanted(struct heal_look *l)
{
    const struct catalog *c = &l->c->context.catalog;
    static const struct ulid cluster;
    uint32_t alerts_n = 0;
    const struct alert *alerts = l->rows_n ? alert_rows(l->t->state, &l->mem, &alerts_n) : NULL;

    for (uint32_t k = 0; k < l->rows_n; k++) {
        struct heal_row *row = &l->rows[k].row;
        const struct service *s = catalog_get(c, &row->service);
        struct slot slot;

        if (row->over_ms || !place_coordinates(c, s ? &s->id : &cluster))
            continue;
        bool wanted = ulid_is_zero(&row->service) ||
                      (s && service_active(c, s) && slot_from(&slot, row->slot) &&
                       service_wants_slot(c, s, &slot));

        if (wanted && !is_void(l, &l->rows[k], alerts, alerts_n))
            continue;
        row->state = HEAL_STATE_PASSED;
        row->over_ms = l->now_ms;
        heal_row_write(l->t, &l->rows[k]);
    }
}

/* ---- periodic pass ---- */

void healing_look(struct control *c, struct turn *t)
{
    struct healing *h = &c->healing;
    const struct context *x = &c->context;

    if (t->now_us < h->next_us || x->leaving || x->halting ||
        members_feature(x->catalog.members) < FEATURE_ALERTS)
        return;
    h->next_us = t->now_us + HEALING_STEP;
    if (!h->flows_known)
        flows_load(&h->flows, t->state);
    h->flows_known = true;
    c->context.ends.on = h->flows.on;
    if (!h->flows.on)
        return;
    struct heal_look l = {.c = c, .t = t, .now_ms = t->wall_us / KITH_MS};

    l.rows = heal_rows(t->state, &l.mem, &l.rows_n);
    reaching_look(&h->reaching, &c->locals, &c->context, t);
    heal_slots(&l);
    heal_hosts(&l);
    heal_alerts(&l);
    end_unwanted(&l);
    arena_deinit(&l.mem);
}

/* ---- for `kith events` ---- */

static void tell_event(struct turn *t, const struct row *row)
{
    static const char *const names[] = {[HEAL_STATE_WORKING] = "healing",
                                        [HEAL_STATE_MENDED] = "healed",
                                        [HEAL_STATE_PASSED] = "healing-over",
                                        [HEAL_STATE_FAILED] = "healing-failed",
                                        [HEAL_STATE_HELD] = "healing-held"};
    int64_t now_ms = t->wall_us / KITH_MS;
    struct arena mem = {0};
    struct heal_row says;
    struct wire_error err;

    if (heal_row_decode(&says, row->value, &mem, &err) == 0 && says.state <= HEAL_STATE_HELD) {
        const struct heal_try *last = says.tries_n ? &says.tries[says.tries_n - 1] : NULL;
        bool acted = last && last->at_ms >= says.since_ms;
        int64_t at_ms = says.over_ms ? says.over_ms : acted ? last->at_ms : says.since_ms;

        if (now_ms - at_ms < NEWS_MS || says.state == HEAL_STATE_FAILED)
            journal_add(t->journal, now_ms, names[says.state], says.subject,
                        BYTES_FMT ": " BYTES_FMT, BYTES_ARG(says.flow),
                        BYTES_ARG(acted ? last->text : says.text));
    }
    arena_deinit(&mem);
}

void healing_row(struct control *c, struct turn *t, const struct row *row)
{
    if (bytes_equal_str(row->key, HEAL_KEY_FLOWS))
        c->healing.flows_known = false;
    else if (bytes_starts(row->key, bytes_str(HEAL_PREFIX)) && !(row->flags & ROW_TOMBSTONE))
        tell_event(t, row);
    else
        rests_row(&c->context.resting, t->state, row->key);
}

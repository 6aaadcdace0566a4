#include "addons/earn/notices.h"

#include "addons/earn/raw_json.h"

#include <string.h>

#define ALERT_FAILURES 2   /* A single failed poll of a working node raises no alert. */
#define OVERDUE_S      120 /* Grace period after a poll's deadline. */

static const struct stored_field notice_fields[] = {
    STORED_TEXT_OF(notice, kind),
    STORED_TEXT_OF(notice, about),
    STORED_TEXT_OF(notice, text),
    STORED_NUMBER_OF(notice, raised_s, TIMESTAMP_MAX_S),
    STORED_NUMBER_OF(notice, cleared_s, TIMESTAMP_MAX_S),
    {0},
};

const struct stored_field notices_fields[] = {
    STORED_LIST_OF(notices, all, NOTICES_MAX, notice_fields), {0}};

static void evict_notice(struct notices *n)
{
    size_t at = 0;

    while (at < n->all_n && !n->all[at].cleared_s)
        at++;
    at = at < n->all_n ? at : 0;
    memmove(n->all + at, n->all + at + 1, (--n->all_n - at) * sizeof(*n->all));
}

static void raise_notice(struct notices *n, const char *kind, const char *about, const char *text,
                         int64_t now_s)
{
    for (struct notice *item = n->all; item < n->all + n->all_n; item++) {
        if (!item->cleared_s && bytes_equal_str(bytes_str(item->kind), kind) &&
            bytes_equal_str(bytes_str(item->about), about)) {
            item->active = true;
            item->reworded = !bytes_equal_str(bytes_str(item->text), text);
            text_sanitize(item->text, sizeof(item->text), bytes_str(text));
            return;
        }
    }
    if (n->all_n == NOTICES_MAX)
        evict_notice(n);
    struct notice *item = &n->all[n->all_n++];

    *item = (struct notice){.raised_s = now_s, .active = true, .toggled = true};
    text_sanitize(item->kind, sizeof(item->kind), bytes_str(kind));
    text_sanitize(item->about, sizeof(item->about), bytes_str(about));
    text_sanitize(item->text, sizeof(item->text), bytes_str(text));
}

const char *account_problem(const struct earn_snapshot *s, size_t account)
{
    const struct account *a = &s->terms->accounts[account];
    const struct cashbook *b = &s->books[account];
    int64_t due_s = b->next_s ? b->next_s : a->id / 1000;

    if (snapshot_account_is_idle(s, account))
        return NULL;
    if (s->now_s > due_s + a->deadline_s + OVERDUE_S)
        return "no host polls it: those that may are down, or lack kith-earn or its secret";
    return b->failures ? b->trouble : NULL;
}

static void check_account(struct notices *n, const struct earn_snapshot *s, size_t account)
{
    const char *name = s->terms->accounts[account].name, *problem = account_problem(s, account);
    const struct cashbook *b = &s->books[account];

    if (problem && (problem != b->trouble || b->failures >= ALERT_FAILURES || !b->at_s))
        raise_notice(n, "disconnected", name, problem, s->now_s);
    if (b->last.health != NODE_HEALTHY)
        raise_notice(n, "disqualification", name, b->last.remark, s->now_s);
}

static void check_pool(struct notices *n, const struct gauge *g, const struct earn_snapshot *s,
                       size_t protocol, money rate)
{
    const struct adapter *a = adapters[protocol];
    money hourly;
    worth value;

    if (!g->units || !g->marks_n || !gauge_hourly(&hourly, g))
        return;
    if (hourly <= 0)
        raise_notice(n, "low", a->name, "it earns nothing", s->now_s);
    else if (money_to_worth(&value, hourly, a->currency.scale, rate) &&
             value < s->terms->pools[protocol].low)
        raise_notice(n, "low", a->name, "it earns less per hour than its setting `low`", s->now_s);
}

static void raise_opportunity(struct notices *n, const struct earn_snapshot *s,
                              const struct proposal *p)
{
    struct buf text = {0};

    buf_str(&text, "another allocation would earn ");
    money_write(&text, p->best.gain - p->best.cost, WORTH_SCALE);
    buf_printf(&text, " %s an hour more: `kith earn plan` shows it", s->terms->currency);
    raise_notice(n, "opportunity", "allocation", buf_cstr(&text), s->now_s);
    buf_deinit(&text);
}

bool notices_update(struct notices *n, const struct desk *d, const struct earn_snapshot *s,
                    const struct proposal *p, const money rates[PROTOCOLS])
{
    const struct reallocation *last = d->moves_n ? &d->moves[d->moves_n - 1] : NULL;
    bool changed = false;

    for (size_t i = 0; i < n->all_n; i++)
        n->all[i].active = n->all[i].toggled = n->all[i].reworded = false;
    for (size_t i = 0; i < s->terms->accounts_n; i++)
        check_account(n, s, i);
    for (size_t i = 0; i < PROTOCOLS; i++)
        check_pool(n, &d->gauges[i], s, i, rates[i]);
    if (p->verdict == VERDICT_OFFERED)
        raise_opportunity(n, s, p);
    if (last && (last->state == MOVE_UNDOING ||
                 (last->state == MOVE_UNDONE && s->now_s - last->at_s < s->terms->hold_s)))
        raise_notice(n, "rollback", "allocation", last->failure, s->now_s);
    for (struct notice *item = n->all; item < n->all + n->all_n; item++) {
        if (!item->cleared_s && !item->active) {
            item->cleared_s = s->now_s;
            item->toggled = true;
        }
        changed = changed || item->toggled || item->reworded;
    }
    return changed;
}

#include "addons/earn/notices.h"

#include "addons/earn/raw_json.h"

#include <string.h>

#define FAILURES_TOLD 2   /* A single failed poll of a working node raises no alert. */
#define OVERDUE_S     120 /* Grace period after a poll's deadline. */

static const struct stored_field notice_fields[] = {
    STORED_TEXT_OF(notice, kind),
    STORED_TEXT_OF(notice, about),
    STORED_TEXT_OF(notice, text),
    STORED_NUMBER_OF(notice, raised_s, MOMENT_MOST),
    STORED_NUMBER_OF(notice, cleared_s, MOMENT_MOST),
    {0},
};

const struct stored_field notices_fields[] = {
    STORED_LIST_OF(notices, all, NOTICES_MAX, notice_fields), {0}};

static void make_room(struct notices *n)
{
    size_t at = 0;

    while (at < n->all_n && !n->all[at].cleared_s)
        at++;
    at = at < n->all_n ? at : 0;
    memmove(n->all + at, n->all + at + 1, (--n->all_n - at) * sizeof(*n->all));
}

static void hold(struct notices *n, const char *kind, const char *about, const char *text,
                 int64_t now_s)
{
    for (struct notice *one = n->all; one < n->all + n->all_n; one++) {
        if (!one->cleared_s && bytes_equal_str(bytes_str(one->kind), kind) &&
            bytes_equal_str(bytes_str(one->about), about)) {
            one->holds = true;
            one->reworded = !bytes_equal_str(bytes_str(one->text), text);
            text_keep(one->text, sizeof(one->text), bytes_str(text));
            return;
        }
    }
    if (n->all_n == NOTICES_MAX)
        make_room(n);
    struct notice *one = &n->all[n->all_n++];

    *one = (struct notice){.raised_s = now_s, .holds = true, .news = true};
    text_keep(one->kind, sizeof(one->kind), bytes_str(kind));
    text_keep(one->about, sizeof(one->about), bytes_str(about));
    text_keep(one->text, sizeof(one->text), bytes_str(text));
}

const char *account_silence(const struct scene *s, size_t account)
{
    const struct account *a = &s->terms->accounts[account];
    const struct cashbook *b = &s->books[account];
    int64_t due_s = b->next_s ? b->next_s : a->id / 1000;

    if (scene_rests(s, account))
        return NULL;
    if (s->now_s > due_s + a->deadline_s + OVERDUE_S)
        return "no host polls it: those that may are down, or lack kith-earn or its secret";
    return b->failures ? b->trouble : NULL;
}

static void look_at_account(struct notices *n, const struct scene *s, size_t account)
{
    const char *name = s->terms->accounts[account].name, *silence = account_silence(s, account);
    const struct cashbook *b = &s->books[account];

    if (silence && (silence != b->trouble || b->failures >= FAILURES_TOLD || !b->at_s))
        hold(n, "disconnected", name, silence, s->now_s);
    if (b->last.health != NODE_HEALTHY)
        hold(n, "disqualification", name, b->last.remark, s->now_s);
}

static void look_at_pool(struct notices *n, const struct gauge *g, const struct scene *s,
                         size_t protocol, money rate)
{
    const struct adapter *a = adapters[protocol];
    money hourly;
    worth value;

    if (!g->units || !g->marks_n || !gauge_hourly(&hourly, g))
        return;
    if (hourly <= 0)
        hold(n, "low", a->name, "it earns nothing", s->now_s);
    else if (money_worth(&value, hourly, a->currency.scale, rate) &&
             value < s->terms->pools[protocol].low)
        hold(n, "low", a->name, "it earns less per hour than its setting `low`", s->now_s);
}

static void tell_opportunity(struct notices *n, const struct scene *s, const struct proposal *p)
{
    struct buf text = {0};

    buf_str(&text, "another allocation would earn ");
    money_write(&text, p->best.gain - p->best.cost, WORTH_SCALE);
    buf_printf(&text, " %s an hour more: `kith earn plan` shows it", s->terms->currency);
    hold(n, "opportunity", "allocation", buf_cstr(&text), s->now_s);
    buf_deinit(&text);
}

bool notices_look(struct notices *n, const struct desk *d, const struct scene *s,
                  const struct proposal *p, const money rates[PROTOCOLS])
{
    const struct reallocation *last = d->moves_n ? &d->moves[d->moves_n - 1] : NULL;
    bool news = false;

    for (size_t i = 0; i < n->all_n; i++)
        n->all[i].holds = n->all[i].news = n->all[i].reworded = false;
    for (size_t i = 0; i < s->terms->accounts_n; i++)
        look_at_account(n, s, i);
    for (size_t i = 0; i < PROTOCOLS; i++)
        look_at_pool(n, &d->gauges[i], s, i, rates[i]);
    if (p->verdict == VERDICT_OFFERED)
        tell_opportunity(n, s, p);
    if (last && (last->state == MOVE_UNDOING ||
                 (last->state == MOVE_UNDONE && s->now_s - last->at_s < s->terms->hold_s)))
        hold(n, "rollback", "allocation", last->failure, s->now_s);
    for (struct notice *one = n->all; one < n->all + n->all_n; one++) {
        if (!one->cleared_s && !one->holds) {
            one->cleared_s = s->now_s;
            one->news = true;
        }
        news = news || one->news || one->reworded;
    }
    return news;
}

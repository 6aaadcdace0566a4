#include "core/gossip/membership/member_events.h"

#include "core/state/journal.h"
#include "core/wire/shown.h"
#include "lib/base/mem.h"

#include <string.h>

void member_events_deinit(struct member_events *ev)
{
    mem_free(ev->deaths.list);
    mem_free(ev->returns.list);
}

static void report_member(struct turn *t, struct bytes name, const struct member *now)
{
    static const char *const event_name[] = {
        [MEMBER_STATE_ALIVE] = "member-alive",
        [MEMBER_STATE_DEAD] = "member-dead",
        [MEMBER_STATE_LEFT] = "member-left",
    };
    journal_add(t->journal, t->wall_us / KITH_MS,
                now->restarting ? "member-restarting" : event_name[now->state], name,
                "incarnation %llu", (unsigned long long)now->incarnation);
    effect_log(t->out, LOG_INFO_, BYTES_FMT " is %s", BYTES_ARG(name),
               now->forgotten ? "forgotten" : member_state_label(now->state, now->restarting));
}

static void print_member_names(const struct member_events_burst *b, const struct gossip_ctx *core,
                               struct buf *ret)
{
    struct ulid_text text;
    for (size_t i = 0; i < b->n && i < MEMBER_EVENTS_NAMES_MAX; i++)
        buf_printf(ret, "%s" BYTES_FMT, i > 0 ? ", " : "",
                   BYTES_ARG(gossip_ctx_member_name(core, &b->list[i].id, &text)));
    if (b->n > MEMBER_EVENTS_NAMES_MAX)
        buf_printf(ret, " and %zu more", b->n - MEMBER_EVENTS_NAMES_MAX);
}

static void report_individually(const struct member_events_burst *b, const struct gossip_ctx *core,
                                struct turn *t)
{
    struct ulid_text text;
    for (size_t i = 0; i < b->n; i++) {
        const struct member *m = members_get(core->members, &b->list[i].id);
        if (m && !b->list[i].reported)
            report_member(t, gossip_ctx_member_name(core, &m->id, &text), m);
    }
}

/* Ends the burst. A large one is reported as one event, a small one as an event for each unreported member. */
static void report_burst(struct member_events_burst *b, const struct gossip_ctx *core,
                         struct turn *t, const char *event_name, const char *description,
                         size_t total)
{
    struct buf names = {0}, subject = {0};
    if (b->n > MEMBER_EVENTS_UNGROUPED) {
        print_member_names(b, core, &names);
        buf_printf(&subject, "%zu members", b->n);
        journal_add(t->journal, t->wall_us / KITH_MS, event_name, buf_bytes(&subject),
                    "of %zu %s together: %s", total, description, buf_cstr(&names));
        effect_log(t->out, LOG_INFO_, "%s: %zu members of %zu %s together: %s", event_name, b->n,
                   total, description, buf_cstr(&names));
    } else {
        report_individually(b, core, t);
    }
    buf_deinit(&subject);
    buf_deinit(&names);
    b->n = b->reported_count = 0;
}

static void report_deaths(struct member_events *ev, const struct gossip_ctx *core, struct turn *t)
{
    size_t total = members_alive_count(core->members) + ev->deaths.n;
    bool split = 100 * (size_t)ev->deaths.n >= MEMBER_EVENTS_SPLIT_PERCENT * total;
    report_burst(&ev->deaths, core, t, split ? "cluster-split" : "members-lost",
                 "died or became unreachable", total);
}

static void report_returns(struct member_events *ev, const struct gossip_ctx *core, struct turn *t)
{
    report_burst(&ev->returns, core, t, "members-back", "are back",
                 members_alive_count(core->members));
}

static bool is_burst_over(const struct member_events_burst *b, kith_time now_us)
{
    return b->n > 0 && now_us - b->last_us >= MEMBER_EVENTS_QUIET;
}

/* Returns true if the member is to be reported individually. */
static bool add_to_burst(struct member_events_burst *b, const struct ulid *id, kith_time now_us)
{
    bool individually =
        b->n < MEMBER_EVENTS_UNGROUPED && b->reported_count < MEMBER_EVENTS_UNGROUPED;
    MEM_RESERVE_ONE(b->list, b->n, b->cap);
    b->list[b->n++] = (struct member_events_entry){.id = *id, .reported = individually};
    b->reported_count += individually;
    b->last_us = now_us;
    return individually;
}

enum removal { NOT_IN_BURST, WAS_UNREPORTED, WAS_REPORTED };

static enum removal remove_from_burst(struct member_events_burst *b, const struct ulid *id)
{
    for (size_t i = 0; i < b->n; i++) {
        if (!ulid_equal(&b->list[i].id, id))
            continue;
        enum removal ret = b->list[i].reported ? WAS_REPORTED : WAS_UNREPORTED;
        b->reported_count -= b->list[i].reported;
        memmove(b->list + i, b->list + i + 1, (--b->n - i) * sizeof(*b->list));
        return ret;
    }
    return NOT_IN_BURST;
}

/* Records a death or a return. If the opposite change is still in `from`, the two cancel out. Returns true if the
 * member is to be reported individually. */
static bool move_between_bursts(struct member_events_burst *from, struct member_events_burst *to,
                                const struct ulid *id, kith_time now_us)
{
    enum removal removal = remove_from_burst(from, id);
    return removal == WAS_REPORTED || (removal == NOT_IN_BURST && add_to_burst(to, id, now_us));
}

void member_events_record(struct member_events *ev, const struct gossip_ctx *core, struct turn *t,
                          const struct member *before, const struct member *now)
{
    struct ulid_text text;
    bool individually = true;
    bool restart_ended = before->restarting && !now->restarting;
    if ((now->state == before->state && !restart_ended) || now->state == MEMBER_STATE_UNKNOWN ||
        now->state == MEMBER_STATE_SUSPECT)
        return;
    struct bytes name = gossip_ctx_member_name(core, &now->id, &text);
    member_events_on_time(ev, core, t);
    if (now->state == MEMBER_STATE_DEAD && !now->forgotten && !now->restarting)
        individually = move_between_bursts(&ev->returns, &ev->deaths, &now->id, t->now_us);
    else if (now->state == MEMBER_STATE_ALIVE && before->state == MEMBER_STATE_DEAD)
        individually = move_between_bursts(&ev->deaths, &ev->returns, &now->id, t->now_us);
    if (individually)
        report_member(t, name, now);
}

void member_events_on_time(struct member_events *ev, const struct gossip_ctx *core, struct turn *t)
{
    if (is_burst_over(&ev->deaths, t->now_us))
        report_deaths(ev, core, t);
    if (is_burst_over(&ev->returns, t->now_us))
        report_returns(ev, core, t);
}

kith_time member_events_deadline(const struct member_events *ev)
{
    kith_time at_us = ev->deaths.n > 0 ? ev->deaths.last_us + MEMBER_EVENTS_QUIET : KITH_NEVER;
    return ev->returns.n > 0 ? kith_time_min(at_us, ev->returns.last_us + MEMBER_EVENTS_QUIET)
                             : at_us;
}

/* Handles get_notices: what a cluster needs in order to be left alone, and does not have or will soon lose. None of it
 * is a fault yet, so none of it changes the exit status of `kith status`. */
#include "core/control/catalog/expiring_tokens.h"
#include "core/control/catalog/reboot_rows.h"
#include "core/control/common/reply.h"
#include "core/control/control_internal.h"
#include "core/control/dns_records/dns_requests.h"
#include "core/control/operations/reboot_window.h"
#include "core/control/stacks/drill_schedule.h"
#include "core/state/cluster_time.h"
#include "core/wire/gen/request_handlers.h"
#include "core/wire/text.h"
#include "lib/base/duration.h"

#define CRASH_SHOWN_MS    INT64_C(86400000)
#define NOTICES_HOSTS_MAX 64u /* notices about single hosts, so that the other checks have room */

struct notices {
    const struct context *c;
    const struct incoming *in;
    int64_t now_ms;
    struct notice items[NOTICE_LIST_NOTICES_MAX_ITEMS];
    uint32_t count;
    uint32_t replaced;
    struct arena mem;
};

/* `advice` is NULL unless it is a warning. Once the list is full, its last item is replaced. */
static struct notice *add_notice(struct notices *all, const char *check, const char *advice,
                                 const char *format, ...) __attribute__((format(printf, 4, 5)));

static struct notice *add_notice(struct notices *all, const char *check, const char *advice,
                                 const char *format, ...)
{
    va_list args;

    all->replaced += all->count == NOTICE_LIST_NOTICES_MAX_ITEMS;
    all->count += all->count < NOTICE_LIST_NOTICES_MAX_ITEMS;
    va_start(args, format);
    all->items[all->count - 1] =
        (struct notice){.check = bytes_str(check),
                        .text = wire_text_format(&all->mem, NOTICE_TEXT_MAX, format, args),
                        .advice = bytes_str(advice ? advice : "")};
    va_end(args);
    return &all->items[all->count - 1];
}

/* So that `kith status` does not count the alert a second time. */
static void set_alert(struct notice *notice, const char *rule, struct bytes subject)
{
    notice->rule = bytes_str(rule);
    notice->subject = wire_text_clip(subject, NOTICE_SUBJECT_MAX);
}

static const char *print_duration(struct notices *all, int64_t ms)
{
    struct buf text = {0};

    duration_print_ms(&text, ms > 0 ? (uint64_t)(ms + 999) / 1000 * 1000 : 0);
    const char *ret = arena_str(&all->mem, buf_bytes(&text));

    buf_deinit(&text);
    return ret;
}

static bool is_permitted(const struct notices *all, enum access_permission permission,
                         enum object_kind kind, struct bytes name)
{
    return !all->in->permissions ||
           authority_allows(all->in->permissions, permission, authority_object(kind, name),
                            /* why= */ NULL);
}

static void check_hosts(struct notices *all)
{
    const struct members *members = all->c->catalog.members;
    struct reboot_window window;
    int64_t window_ms = reboot_rows_read_window(&window, all->c->catalog.state, &all->mem)
                            ? reboot_window_find_start_ms(&window, all->now_ms)
                            : 0;
    uint32_t omitted = 0;

    for (const struct member *m = members_first(members); m; m = members_next(members, m)) {
        if (m->state != MEMBER_STATE_ALIVE || !m->row)
            continue;
        bool has_crashed = m->row->crashed && m->row->started_ms > all->now_ms - CRASH_SHOWN_MS;

        if (all->count >= NOTICES_HOSTS_MAX) {
            omitted += has_crashed || m->row->reboot_required;
            continue;
        }
        if (has_crashed)
            add_notice(
                all, "daemons",
                "See `journalctl -u kithd` there. This ends after a day, or when kithd is restarted.",
                "the kithd of " BYTES_FMT " has crashed or was killed, and started again %s ago",
                BYTES_ARG(m->row->name), print_duration(all, all->now_ms - m->row->started_ms));
        if (m->row->reboot_required)
            add_notice(
                all, "reboots",
                window_ms
                    ? "It reboots in the window. `kith host reboot` does not wait for that."
                    : "Run `kith host reboot`, or set a window with `kith host reboot window`.",
                BYTES_FMT " needs a reboot", BYTES_ARG(m->row->name));
    }
    if (omitted)
        add_notice(all, "reboots", "See `kith members`.",
                   "further hosts that need a reboot, or whose kithd has crashed: %u", omitted);
    if (window_ms > all->now_ms)
        add_notice(all, "reboots", NULL, "the window (" BYTES_FMT ") opens in %s",
                   BYTES_ARG(window.cron), print_duration(all, window_ms - all->now_ms));
    else if (window_ms)
        add_notice(all, "reboots", NULL, "the window (" BYTES_FMT ") is open",
                   BYTES_ARG(window.cron));
}

static void check_tokens(struct notices *all)
{
    struct expiring_tokens tokens;

    if (!is_permitted(all, ACCESS_PERMISSION_READ, OBJECT_KIND_ACCESS, (struct bytes){0}))
        return;
    expiring_tokens_list(&tokens, all->c->catalog.state, all->now_ms, TOKEN_SHORT_LIVED_MS,
                         &all->mem);
    for (const struct token_row *token = tokens.items; token < tokens.items + tokens.count; token++)
        set_alert(
            add_notice(all, "tokens",
                       arena_printf(&all->mem,
                                    "Create a new one, and run `kith token revoke " BYTES_FMT "`.",
                                    BYTES_ARG(token->accessor)),
                       "the token of " BYTES_FMT " expires in %s", BYTES_ARG(token->name),
                       print_duration(all, token->expires_ms - all->now_ms)),
            "token-expiring", token->accessor);
    if (tokens.omitted)
        add_notice(all, "tokens", "See `kith token ls`.", "further tokens that expire soon: %u",
                   tokens.omitted);
}

static void check_dns(struct notices *all)
{
    static const char advice[] = "See `kith ingress dns`.";
    struct ingress_dns dns = dns_requests_describe(all->c, &all->mem);
    uint32_t before = all->count, published = 0;

    if (dns.error.len)
        set_alert(add_notice(all, "dns", advice, BYTES_FMT " cannot be updated: " BYTES_FMT,
                             BYTES_ARG(dns.name), BYTES_ARG(dns.error)),
                  "dns-failing", dns.name);
    for (const struct dns_record_info *r = dns.records; r < dns.records + dns.records_n; r++) {
        published += r->published;
        if (!r->address.len)
            add_notice(all, "dns", advice, BYTES_FMT ": " BYTES_FMT, BYTES_ARG(r->host),
                       BYTES_ARG(r->note));
        else if (r->published && r->note.len)
            add_notice(all, "dns", advice, BYTES_FMT " leads to " BYTES_FMT ": " BYTES_FMT,
                       BYTES_ARG(dns.name), BYTES_ARG(r->address), BYTES_ARG(r->note));
    }
    if (dns.name.len && all->count == before)
        add_notice(all, "dns", published ? NULL : advice, BYTES_FMT " has %u record%s",
                   BYTES_ARG(dns.name), published, published == 1 ? "" : "s");
}

static void check_drill(struct notices *all, const struct service *s, struct bytes stack)
{
    const struct drill_status *status = drill_schedule_describe(&all->c->catalog, stack, &all->mem);
    struct bytes problem = drill_schedule_find_problem(&all->c->catalog, stack, &all->mem);

    if (problem.len)
        set_alert(add_notice(all, "drills", "See `kith stacks -o wide`.", BYTES_FMT ": " BYTES_FMT,
                             BYTES_ARG(stack), BYTES_ARG(problem)),
                  "drill-failed", s->row.name);
    else if (status && status->passed_ms)
        add_notice(all, "drills", NULL, BYTES_FMT " passed a restore drill %s ago, which took %s",
                   BYTES_ARG(stack), print_duration(all, all->now_ms - status->passed_ms),
                   print_duration(all, status->duration_ms));
    else
        add_notice(all, "drills", "The first one follows the first backups.",
                   BYTES_FMT " has not passed a restore drill yet", BYTES_ARG(stack));
}

static void check_drills(struct notices *all)
{
    const struct catalog *c = &all->c->catalog;
    const struct service *s;

    SERVICES_FOREACH(s, c)
    {
        const struct service_spec *spec = s->has_backup ? serving_spec(c, s) : NULL;

        if (spec && spec->backup && spec->backup->drill_ms &&
            drill_schedule_find_service(c, spec->stack.name) == s &&
            is_permitted(all, ACCESS_PERMISSION_SEE, OBJECT_KIND_STACK, spec->stack.name))
            check_drill(all, s, spec->stack.name);
    }
}

static void check_receivers(struct notices *all)
{
    struct rule_set set = {0};
    uint32_t heartbeats = 0;

    rule_set_load(&set, all->c->catalog.state);
    for (uint32_t k = 0; k < set.receivers_n; k++)
        heartbeats += set.receivers[k].heartbeat.len > 0;
    if (set.receivers_n == heartbeats)
        add_notice(all, "receivers", "Add one with `kith alerts add NAME`.",
                   "alerts reach nobody, because there is no receiver");
    rule_set_deinit(&set);
}

void notices_on_request(struct control *c, struct turn *t, const struct incoming *in)
{
    struct notices all = {
        .c = &c->context, .in = in, .now_ms = cluster_time_now(t->state) / KITH_MS};
    struct buf out = {0};

    check_hosts(&all);
    check_tokens(&all);
    check_dns(&all);
    check_receivers(&all);
    check_drills(&all);
    if (all.replaced)
        add_notice(&all, "drills", "See `kith stacks -o wide`.", "further stacks with drills: %u",
                   all.replaced + 1);
    notice_list_encode(&out, &(struct notice_list){all.items, all.count});
    reply_send(t, in, WIRE_NOTICE_LIST, &out);
    buf_deinit(&out);
    arena_deinit(&all.mem);
}

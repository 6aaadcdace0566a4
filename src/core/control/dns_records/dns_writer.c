#include "core/control/dns_records/dns_writer.h"

#include "core/control/catalog/certificate_rows.h"
#include "core/control/catalog/service_status.h"
#include "core/control/endpoints/ingress.h"
#include "core/control/https/certificate_store.h"
#include "core/control/placement/duty_turn.h"
#include "core/state/cluster_time.h"
#include "core/state/hash.h"
#include "core/state/journal.h"
#include "core/wire/text.h"
#include "lib/base/mem.h"

#define PROVIDER_WAIT_MAX (15 * KITH_MIN) /* of what a provider may ask for */
#define HOST_SUFFIX_MAX   70u
#define LEASE_WAIT_MAX    (2 * DNS_LEASE_TTL)

/* What one event is handled with. */
struct writer_step {
    struct dns_writer *w;
    struct key_store *store;
    struct context *c;
    struct turn *t;
    struct dns_name_settings settings;
    struct dns_status status;
    struct dns_candidates candidates;
    int64_t now_ms;
    struct arena mem;
};

void dns_writer_deinit(struct dns_writer *w)
{
    mem_free(w->pass.done);
    dns_damping_deinit(&w->damping);
    buf_deinit(&w->test.settings);
}

static void store_status(const struct writer_step *s)
{
    (void)context_put_setting(s->c, s->t, DNS_STATUS_KEY, &dns_status_struct, &s->status);
}

/* ---- tasks ---- */

const char *dns_writer_send_task(const struct context *c, struct turn *t,
                                 struct effect_dns_task task, struct arena *mem)
{
    struct dns_name_settings *s = &task.settings;
    struct effect_acme opened = {.settings.dns = {.provider = s->provider,
                                                  .variables = s->variables,
                                                  .variables_n = s->variables_n,
                                                  .secrets = s->secrets,
                                                  .secrets_n = s->secrets_n}};
    const struct https_dns *dns = &opened.settings.dns;

    if (!s->provider.len && !s->hook.len)
        opened.settings = certificate_read_settings(t->state, mem);
    const char *why = dns->provider.len || s->hook.len
                          ? certificate_store_open_credentials(&opened, c, t->state, mem)
                          : "there is no DNS provider: name one, or run `kith certs dns`";

    s->provider = dns->provider;
    s->variables = dns->variables;
    s->variables_n = dns->variables_n;
    s->secrets = dns->secrets;
    s->secrets_n = dns->secrets_n;
    task.credentials = opened.credentials;
    task.credentials_n = opened.credentials_n;
    task.http_port = ingress_effective_settings(t->state, mem).http_port;
    if (!why)
        effects_add(t->out, &(struct effect){.kind = EFFECT_DNS_TASK, .dns_task = task});
    for (uint32_t k = 0; k < opened.credentials_n; k++)
        certificate_store_wipe(opened.credentials[k]);
    return why;
}

static void cancel_task(struct turn *t, const struct ulid *id)
{
    if (!ulid_is_zero(id))
        effects_add(t->out, &(struct effect){.kind = EFFECT_DNS_TASK,
                                             .dns_task = {.id = *id, .action = DNS_ACTION_CANCEL}});
}

/* ---- the end of a pass ---- */

static void end_pass(struct writer_step *s)
{
    struct dns_pass *pass = &s->w->pass;

    cancel_task(s->t, &pass->task);
    dns_lease_release(&s->w->lease, &pass->id, s->store, s->c, s->t);
    mem_free(pass->done);
    *pass = (struct dns_pass){0};
}

static void fail_pass(struct writer_step *s, struct bytes error, uint32_t retry_s)
{
    uint32_t hosts = duty_turn_find(&s->c->catalog, bytes_str(DNS_SETTINGS_KEY), 0).hosts;
    kith_time pause_us = DNS_WRITER_RETRY_MIN;

    s->status.failures++;
    s->status.host_offset++;
    for (uint32_t k = hosts; k < s->status.failures && pause_us < DNS_WRITER_RETRY_MAX; k++)
        pause_us = kith_time_min(2 * pause_us, DNS_WRITER_RETRY_MAX);
    pause_us = kith_time_max(pause_us, kith_time_min(retry_s * KITH_SEC, PROVIDER_WAIT_MAX));
    s->status.next_ms = s->now_ms + pause_us / KITH_MS;
    s->status.error = wire_text_sanitize(
        &s->mem,
        bytes_str(
            arena_printf(&s->mem, BYTES_FMT " (on " BYTES_FMT ")",
                         BYTES_ARG(wire_text_clip(error, DNS_STATUS_ERROR_MAX - HOST_SUFFIX_MAX)),
                         BYTES_ARG(node_name(&s->c->catalog, &s->c->self)))),
        DNS_STATUS_ERROR_MAX);
    effect_log(s->t->out, LOG_WARN_, "cannot update the DNS records of " BYTES_FMT ": " BYTES_FMT,
               BYTES_ARG(s->settings.name), BYTES_ARG(error));
    store_status(s);
    end_pass(s);
}

/* An ingress outlives its daemon only briefly, but may serve through a partition for days. */
static kith_time find_next_pass_us(const struct writer_step *s)
{
    kith_time pause_us = s->w->pass.has_changed ? DNS_WRITER_RECHECK : DNS_WRITER_PERIOD;

    for (uint32_t k = 0; k < s->status.serving_n; k++) {
        const struct dns_candidate *serving = dns_plan_find(s->candidates, s->status.serving[k]);
        uint32_t index = serving ? (uint32_t)(serving - s->candidates.items) : 0;
        kith_time age_us = serving ? s->t->now_us - dns_damping_since_us(&s->w->damping, index) : 0;

        pause_us = kith_time_min(pause_us, kith_time_max(age_us / 4, DNS_WRITER_PROBE_MIN));
    }
    return pause_us;
}

static void complete_pass(struct writer_step *s)
{
    s->status.version = s->w->pass.version;
    s->status.failures = 0;
    s->status.error = (struct bytes){0};
    s->status.next_ms = s->now_ms + find_next_pass_us(s) / KITH_MS;
    store_status(s);
    end_pass(s);
}

/* ---- the steps of a pass ---- */

/* Returns false if the pass has done this before. */
static bool note_action(struct dns_pass *pass, enum dns_action action, struct bytes address)
{
    uint64_t hash = hash64_pair(bytes_str(dns_action_name(action)), address);

    for (uint32_t k = 0; k < pass->done_n; k++) {
        if (pass->done[k] == hash)
            return false;
    }
    MEM_RESERVE_ONE(pass->done, pass->done_n, pass->done_capacity);
    pass->done[pass->done_n++] = hash;
    return true;
}

static void send_task(struct writer_step *s, struct effect_dns_task task)
{
    task.id = s->w->pass.task = turn_ulid(s->t);
    task.settings = s->settings;
    s->w->pass.action = task.action;
    const char *why = dns_writer_send_task(s->c, s->t, task, &s->mem);

    if (why)
        fail_pass(s, bytes_str(why), /* retry_s= */ 0);
}

/* It probes the failed addresses that have a record. Before the first read, that may be any of them. It does not
 * probe its own, since that would bypass this host's firewall. */
static void read_records(struct writer_step *s, struct bytes also_probed)
{
    struct bytes *probes = arena_array(&s->mem, s->candidates.count, sizeof(*probes));
    struct effect_dns_task task = {.action = DNS_ACTION_READ, .probes = probes};

    for (uint32_t k = 0; k < s->candidates.count; k++) {
        struct bytes address = s->candidates.items[k].address;
        const struct member *host = s->candidates.items[k].host;

        if (s->candidates.items[k].health != DNS_FAILED ||
            task.probes_n == EFFECT_DNS_TASK_PROBES_MAX_ITEMS ||
            !(dns_rows_find_record(&s->status, address) || bytes_equal(address, also_probed)))
            continue;
        if (!host || !ulid_equal(&host->id, &s->c->self))
            probes[task.probes_n++] = address;
        (void)note_action(&s->w->pass, DNS_ACTION_READ, address);
    }
    send_task(s, task);
}

/* Only once after a change of the settings, because a provider may have a minimum. */
static struct dns_change find_ttl_change(const struct writer_step *s)
{
    for (uint32_t k = 0; k < s->status.records_n; k++) {
        struct dns_record record = s->status.records[k];
        const struct dns_candidate *owner = dns_plan_find(s->candidates, record.address);

        if (ulid_equal(&s->status.version, &s->settings.version) || !owner ||
            owner->health > DNS_RECOVERING || record.ttl_s == s->settings.ttl_s ||
            !note_action(&s->w->pass, DNS_ACTION_TEST, record.address))
            continue;
        record.ttl_s = s->settings.ttl_s;
        return (struct dns_change){true, DNS_ACTION_ADD, record};
    }
    return (struct dns_change){0};
}

static void send_change(struct writer_step *s, const struct dns_change *change)
{
    s->w->pass.has_changed = true;
    send_task(s, (struct effect_dns_task){.action = change->action,
                                          .record = &change->record,
                                          .expected = s->status.records,
                                          .expected_n = s->status.records_n});
}

static void continue_pass(struct writer_step *s)
{
    struct dns_change change = dns_plan_next(s->candidates, &s->status, s->settings.ttl_s);
    struct bytes address = change.record.address;

    if (!change.is_needed) {
        change = find_ttl_change(s);
        if (change.is_needed)
            send_change(s, &change);
        else
            complete_pass(s);
    } else if (dns_plan_find(s->candidates, address)->health == DNS_FAILED &&
               note_action(&s->w->pass, DNS_ACTION_READ, address)) {
        read_records(s, address);
    } else if (note_action(&s->w->pass, change.action, address)) {
        send_change(s, &change);
    } else {
        fail_pass(s,
                  bytes_str(arena_printf(&s->mem,
                                         "the provider's list does not show the %s of " BYTES_FMT,
                                         change.action == DNS_ACTION_ADD ? "addition" : "removal",
                                         BYTES_ARG(address))),
                  /* retry_s= */ 0);
    }
}

static void log_differences(const struct writer_step *s, const struct dns_status *from,
                            const struct dns_status *to, const char *what)
{
    for (uint32_t k = 0; k < from->records_n; k++) {
        if (!dns_rows_find_record(to, from->records[k].address))
            journal_add(s->t->journal, s->now_ms, "dns", s->settings.name, BYTES_FMT " was %s",
                        BYTES_ARG(from->records[k].address), what);
    }
}

static void take_records(struct writer_step *s, const struct dns_result *result)
{
    const struct dns_status before = s->status;
    struct dns_status *status = &s->status;

    status->records = result->records;
    status->records_n = result->records_n;
    status->read_ms = s->now_ms;
    if (s->w->pass.action == DNS_ACTION_READ) {
        status->serving = result->serving;
        status->serving_n = result->serving_n;
    }
    for (const struct dns_record *old = before.records; old < before.records + before.records_n;
         old++) {
        const struct dns_record *now = dns_rows_find_record(status, old->address);
        int64_t expires_ms = s->now_ms + (int64_t)old->ttl_s * 1000;

        if ((!now || now->ttl_s < old->ttl_s) && expires_ms > status->cached_until_ms)
            status->cached_until_ms = expires_ms;
    }
    status->addresses =
        dns_damping_count_failures(s->candidates, &before, status, s->now_ms, &s->mem);
    status->addresses_n = s->candidates.count;
    if (before.read_ms) {
        log_differences(s, status, &before, "added");
        log_differences(s, &before, status, "removed");
    }
}

/* ---- events ---- */

/* Returns false if this host must not write. A pass outlasts the turn of its host, because it has the lease. */
static bool begin_step(struct writer_step *s)
{
    const struct catalog *c = &s->c->catalog;
    const struct dns_pass *pass = &s->w->pass;

    if (!dns_rows_read_settings(&s->settings, s->t->state, &s->mem) || s->c->leaving ||
        s->c->halting || dns_rows_is_paused(s->t->state) || !quorum_has_majority(quorum_of(c)) ||
        state_is_clock_ahead(s->t->state))
        return false;
    s->now_ms = cluster_time_now(s->t->state) / KITH_MS;
    s->status = dns_rows_read_status(s->t->state, &s->settings, &s->mem);
    if (!ulid_is_zero(&pass->id)
            ? !ulid_equal(&pass->version, &s->settings.version)
            : !duty_turn_find(c, bytes_str(DNS_SETTINGS_KEY), s->status.host_offset).is_own_turn)
        return false;
    s->candidates = dns_plan_list_candidates(s->c, &s->settings, &s->status, &s->mem);
    dns_damping_apply(&s->w->damping, s->candidates, &s->status, s->t->now_us, s->now_ms);
    return true;
}

static bool is_pass_due(const struct writer_step *s)
{
    int64_t left_ms = s->status.next_ms - s->now_ms;

    if (left_ms <= 0 || left_ms > PROVIDER_WAIT_MAX / KITH_MS) /* the latter by a wrong clock */
        return true;
    return !s->status.failures &&
           (!ulid_equal(&s->status.version, &s->settings.version) ||
            dns_plan_next(s->candidates, &s->status, s->settings.ttl_s).is_needed);
}

static bool holds_lease(const struct writer_step *s)
{
    return dns_lease_maintain(&s->w->lease, &s->w->pass.id, s->store, s->c, s->t);
}

/* A failure of this host would lengthen the pause, and hide the provider's error. */
static bool should_yield(struct writer_step *s)
{
    const struct members *members = s->c->catalog.members;

    if (!dns_rows_read_client_problem(s->t->state, &s->c->self, &s->mem).len)
        return false;
    for (const struct member *m = members_first(members); m; m = members_next(members, m)) {
        if (m->state == MEMBER_STATE_ALIVE &&
            !dns_rows_read_client_problem(s->t->state, &m->id, &s->mem).len)
            return true;
    }
    return false;
}

static void advance_writer(struct writer_step *s)
{
    struct dns_pass *pass = &s->w->pass;

    if (ulid_is_zero(&pass->id) && should_yield(s)) {
        s->status.host_offset++;
        store_status(s);
        return;
    }
    if (ulid_is_zero(&pass->id) && !is_pass_due(s))
        return;
    if (ulid_is_zero(&pass->id))
        *pass = (struct dns_pass){
            .id = turn_ulid(s->t), .version = s->settings.version, .began_us = s->t->now_us};
    bool has_task = !ulid_is_zero(&pass->task);

    if (!holds_lease(s)) {
        if (has_task || s->t->now_us > pass->began_us + LEASE_WAIT_MAX)
            fail_pass(s, bytes_str("a majority of the voters has not granted the lease in time"),
                      /* retry_s= */ 0);
    } else if (!has_task) {
        read_records(s, /* also_probed= */ (struct bytes){0});
    }
}

void dns_writer_tick(struct dns_writer *w, struct key_store *store, struct context *c,
                     struct turn *t)
{
    struct writer_step s = {w, store, c, t, .now_ms = 0};

    if (begin_step(&s)) {
        advance_writer(&s);
    } else {
        if (!ulid_is_zero(&w->pass.id))
            end_pass(&s);
        dns_damping_deinit(&w->damping);
    }
    arena_deinit(&s.mem);
}

void dns_writer_on_result(struct dns_writer *w, struct key_store *store, struct context *c,
                          struct turn *t, const struct dns_result *result)
{
    struct writer_step s = {w, store, c, t, .now_ms = 0};

    if (ulid_is_zero(&w->pass.task) || !ulid_equal(&w->pass.task, &result->id))
        return;
    w->pass.task = (struct ulid){0};
    if (!begin_step(&s) || !holds_lease(&s)) {
        end_pass(&s);
    } else if (result->error.len) {
        fail_pass(&s, result->error, result->retry_s);
    } else {
        take_records(&s, result);
        store_status(&s);
        continue_pass(&s);
    }
    arena_deinit(&s.mem);
}

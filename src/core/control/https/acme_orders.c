#include "core/control/https/acme_orders.h"

#include "core/control/catalog/service_status.h"
#include "core/control/endpoints/ingress.h"
#include "core/control/https/certificate_store.h"
#include "core/control/https/order_policy.h"
#include "core/control/kv/grant_request.h"
#include "core/control/secrets/sealing.h"
#include "core/wire/ingress_names.h"
#include "core/wire/text.h"

#define LEASE_REQUEST_RETRY   (1 * KITH_SEC)
#define LEASE_ACQUIRE_TIMEOUT (10 * KITH_SEC)
#define RESUME_WAIT           (2 * KITH_SEC) /* the row with the result may arrive after the lease */
#define WRITE_PAUSE           (5 * KITH_SEC) /* after a write that failed */

/* The arguments and scratch memory of one call into this module. */
struct order_context {
    struct acme_orders *orders;
    struct key_store *store; /* NULL while a result is handled */
    struct context *c;
    struct turn *t;
    struct certificates *certs;
    int64_t now_ms;
    kith_time deadline_us;
    struct arena mem;
};

/* If at_us is still in the future, also schedules a wakeup for that time. */
static bool is_due(struct order_context *p, kith_time at_us)
{
    if (at_us > p->t->now_us)
        p->deadline_us = kith_time_min(p->deadline_us, at_us);
    return at_us <= p->t->now_us;
}

/* Converts a wall clock time to monotonic time; KITH_NEVER if it is more than a day away. */
static kith_time wall_to_monotonic(const struct order_context *p, int64_t at_ms)
{
    return at_ms > p->now_ms + ORDER_DAY_MS ? KITH_NEVER
                                            : p->t->now_us + (at_ms - p->now_ms) * KITH_MS;
}

static bool check_write(struct order_context *p, int result)
{
    if (result != 0)
        p->orders->paused_until_us = p->t->now_us + WRITE_PAUSE;
    return result == 0;
}

static void emit_task(struct order_context *p, const struct order_task *task, struct effect_acme e)
{
    e.id = task->id;
    effects_add(p->t->out, &(struct effect){.kind = EFFECT_ACME, .acme = e});
}

/* The task's files stay until the result is on this host's disk. */
static void release_task(struct order_context *p, struct order_task *task)
{
    effects_add(p->t->out, &(struct effect){.kind = EFFECT_ACME,
                                            .wait = state_unstored_token(p->t->state),
                                            .acme = {.id = task->id, .task = ACME_TASK_RELEASE}});
    task->phase = ORDER_FREE;
}

/* ---- choosing the ordering host ---- */

/* A host reports that it lacks lego with an empty row of this id in the certificate table. */
static struct ulid no_lego_row_id(const struct ulid *node, struct arena *mem)
{
    return certificate_id(bytes_str(arena_printf(mem, "no lego on %s", ulid_text(node).s)));
}

struct orderer {
    const struct member *host;
    int64_t no_lego_ms; /* when it last found no lego; 0: it never did */
    bool is_ingress;
};

/* Hosts without lego take turns, so that an installation on any of them is noticed. */
static struct orderer elect_orderer(const struct context *c, const struct state *state)
{
    const struct members *members = c->catalog.members;
    struct arena mem = {0};
    struct ingress_settings ingress = ingress_effective_settings(state, &mem);
    struct orderer best = {0};

    for (const struct member *m = members_first(members); m; m = members_next(members, m)) {
        if (!m->row || m->row->feature_level < FEATURE_HTTPS || m->state != MEMBER_STATE_ALIVE ||
            stalled_nodes_has(&c->catalog.stalled_nodes, members, &m->id))
            continue;
        struct ulid row_id = no_lego_row_id(&m->id, &mem);
        struct orderer candidate = {m, certificate_row_get(state, &row_id, &mem).changed_ms,
                                    ingress_selects_host(&ingress, m)};

        if (!best.host || candidate.no_lego_ms < best.no_lego_ms ||
            (candidate.no_lego_ms == best.no_lego_ms && candidate.is_ingress && !best.is_ingress))
            best = candidate;
    }
    arena_deinit(&mem);
    return best;
}

bool acme_orders_lack_lego(const struct context *c, const struct state *state)
{
    return elect_orderer(c, state).no_lego_ms != 0;
}

static void record_lego_status(struct order_context *p, bool missing)
{
    struct ulid id = no_lego_row_id(&p->c->self, &p->mem);
    const struct row *row = state_get(p->t->state, TABLE_ID_CERTIFICATE, ulid_bytes(&id));

    if (missing)
        (void)check_write(p, certificate_store_put(p->t, &id, (struct certificate_row){0}));
    else if (row)
        (void)state_delete(p->t->state, TABLE_ID_CERTIFICATE, ulid_bytes(&id),
                           row->version.major + 1);
}

/* ---- leases ---- */

static const struct observed_lease *lease_of(const struct catalog *c, const struct ulid *cert_id)
{
    struct slot slot = slot_ordinal(0);

    return leases_find(&c->leases, cert_id, &slot);
}

const struct observed_lease *acme_orders_find_unfinished(const struct catalog *c,
                                                         const struct site_certificate *cert)
{
    const struct observed_lease *lease = lease_of(c, &cert->id);

    return lease && lease->row.fence > cert->row.fence && cert->source != CERTIFICATE_SECRET &&
                   cert->source != CERTIFICATE_NONE
               ? lease
               : NULL;
}

static bool holds_lease(const struct order_context *p, const struct order_task *task)
{
    const struct observed_lease *lease = lease_of(&p->c->catalog, &task->cert_id);

    return lease && ulid_equal(&lease->row.node, &p->c->self) &&
           ulid_equal(&lease->row.instance, &task->id);
}

static void prepare_request(const struct order_context *p, struct order_task *task, uint64_t fence,
                            kith_time at_us)
{
    const struct observed_lease *lease = lease_of(&p->c->catalog, &task->cert_id);

    task->lease_request = (struct lease_row){.node = p->c->self,
                                             .instance = task->id,
                                             .number = (lease ? lease->row.number : 0) + 1,
                                             .fence = fence,
                                             .ttl_ms = ACME_ORDERS_LEASE_TTL / KITH_MS};
    task->next_request_us = at_us;
}

static void begin_acquire_lease(struct order_context *p, struct order_task *task, uint64_t fence)
{
    prepare_request(p, task, fence, p->t->now_us);
    task->phase = ORDER_ACQUIRING_LEASE;
    task->give_up_us = p->t->now_us + LEASE_ACQUIRE_TIMEOUT;
}

static void acquire_next_lease(struct order_context *p, struct order_task *task,
                               const struct site_certificate *cert)
{
    const struct observed_lease *lease = lease_of(&p->c->catalog, &cert->id);

    begin_acquire_lease(
        p, task,
        (lease && lease->row.fence > cert->row.fence ? lease->row.fence : cert->row.fence) + 1);
}

static void request_lease(struct order_context *p, struct order_task *task)
{
    struct slot slot = slot_ordinal(0);
    struct buf key = {0};

    if (!is_due(p, task->next_request_us))
        return;
    placement_key_put(&key, &task->cert_id, &slot);
    grant_request_lease(p->store, p->c, p->t, buf_bytes(&key), &task->lease_request);
    buf_deinit(&key);
    task->next_request_us = p->t->now_us + LEASE_REQUEST_RETRY;
    (void)is_due(p, task->next_request_us);
}

/* ---- results ---- */

static void handle_import_result(struct order_context *p, struct site_certificate *cert,
                                 const struct acme_result *result)
{
    struct certificate_row row = cert->row;

    row.source = cert->version;
    row.refusal = result->error;
    row.retry = CERTIFICATE_RETRY_NONE;
    if (result->outcome != ACME_OUTCOME_DONE) {
        (void)check_write(p, certificate_store_put(p->t, &cert->id, row));
        return;
    }
    row.imported = true;
    row.name_claim = cert->name_claim;
    (void)check_write(p, certificate_store_replace(p->c, p->t, &cert->id, row, result));
}

static kith_time due_us(const struct order_context *p, const struct site_certificate *cert)
{
    const struct observed_lease *lease = acme_orders_find_unfinished(&p->c->catalog, cert);
    kith_time at_us = wall_to_monotonic(p, order_policy_due_ms(cert, &p->certs->settings));

    if (!lease)
        return at_us;
    if (ulid_equal(&lease->row.node, &p->c->self)) /* left to resume_task() */
        return KITH_NEVER;
    kith_time free_us =
        lease_expiry_us(lease) +
        order_policy_takeover_ms(cert, lease->row.fence - cert->row.fence, p->now_ms) * KITH_MS;

    return at_us > free_us ? at_us : free_us;
}

static void handle_check_result(struct order_context *p, struct order_task *task,
                                struct site_certificate *cert, const struct acme_result *result)
{
    record_lego_status(p, result->outcome == ACME_OUTCOME_NO_LEGO);
    if (result->outcome == ACME_OUTCOME_NO_LEGO || due_us(p, cert) > p->t->now_us)
        return;
    bool should_order = order_policy_on_check(&cert->row, result, p->now_ms) &&
                        order_policy_begin(cert, p->t->state, p->now_ms, &p->mem);

    if (check_write(p, certificate_store_put(p->t, &cert->id, cert->row)) && should_order)
        acquire_next_lease(p, task, cert);
}

static void log_result(struct order_context *p, struct bytes name, const struct acme_result *result)
{
    if (result->outcome == ACME_OUTCOME_DONE)
        effect_log(p->t->out, LOG_INFO_, "https: stored " BYTES_FMT, BYTES_ARG(name));
    else
        effect_log(p->t->out, LOG_WARN_,
                   "https: the order for " BYTES_FMT " has failed: " BYTES_FMT, BYTES_ARG(name),
                   BYTES_ARG(result->error));
}

/* `cert` is NULL if the name was removed during the order. The name may be added again, so the result is kept. If
 * the service has switched to its own certificate, the order still counts: otherwise a team could switch repeatedly
 * to order without a limit. */
static void handle_order_result(struct order_context *p, struct order_task *task,
                                const struct site_certificate *cert,
                                const struct acme_result *result)
{
    struct certificate_row row =
        cert ? cert->row : certificate_row_get(p->t->state, &task->cert_id, &p->mem);
    bool obsolete = !p->certs->settings.account || row.directory != task->version;
    bool has_own = cert && cert->source == CERTIFICATE_SECRET && row.imported;
    int r;

    task->phase = ORDER_FREE;
    if (!holds_lease(p, task)) {
        release_task(p, task);
        return;
    }
    row.fence = task->lease_request.fence;
    if (!obsolete)
        order_policy_on_result(&row, result, &p->certs->settings, p->now_ms);
    if (obsolete || has_own || result->outcome != ACME_OUTCOME_DONE) {
        r = certificate_store_put(p->t, &task->cert_id, row);
    } else {
        row.imported = false;
        row.source = 0;
        r = certificate_store_replace(p->c, p->t, &task->cert_id, row, result);
    }
    if (!check_write(p, r)) /* resume_task() fetches the result again */
        return;
    if (!obsolete && !has_own)
        log_result(p, row.name, result);
    release_task(p, task);
}

void acme_orders_on_result(struct acme_orders *o, struct context *c, struct turn *t,
                           struct certificates *all, const struct acme_result *result)
{
    struct order_context p = {
        .orders = o, .c = c, .t = t, .certs = all, .now_ms = t->wall_us / KITH_MS};

    for (struct order_task *task = o->tasks; task < o->tasks + ACME_ORDERS_MAX; task++) {
        enum order_phase phase = task->phase;

        if (phase == ORDER_FREE || phase == ORDER_ACQUIRING_LEASE ||
            !ulid_equal(&task->id, &result->id))
            continue;
        struct site_certificate *cert = certificates_find(all, &task->cert_id);

        task->phase = ORDER_FREE;
        if (phase == ORDER_RUNNING)
            handle_order_result(&p, task, cert, result);
        else if (phase == ORDER_CHECKING && cert && certificate_uses_acme(cert))
            handle_check_result(&p, task, cert, result);
        else if (phase == ORDER_IMPORTING && cert && cert->version == task->version)
            handle_import_result(&p, cert, result);
    }
    arena_deinit(&p.mem);
}

/* ---- tasks that have asked for a lease ---- */

/* Returns NULL, or why one of the order's secrets cannot be decrypted. */
static const char *open_secrets(struct order_context *p, struct effect_acme *e)
{
    const char *why =
        certificate_store_open(&e->pem, p->c, p->t->state, &p->certs->account, &p->mem);

    return why ? arena_printf(&p->mem, "the account key %s", why)
               : certificate_store_open_credentials(e, p->c, p->t->state, &p->mem);
}

static void start_order(struct order_context *p, struct order_task *task,
                        const struct site_certificate *cert)
{
    struct effect_acme e = {
        .task = ACME_TASK_ORDER, .name = cert->name, .settings = p->certs->settings};

    task->phase = ORDER_RUNNING;
    task->version = cert->row.directory;
    if (cert->source == CERTIFICATE_ACCOUNT) {
        emit_task(p, task, (struct effect_acme){.task = ACME_TASK_ACCOUNT});
        return;
    }
    if (cert->source != CERTIFICATE_DNS)
        e.settings.dns = (struct https_dns){0};
    const char *why = open_secrets(p, &e);

    if (why)
        handle_order_result(
            p, task, cert,
            &(struct acme_result){
                .outcome = ACME_OUTCOME_NOT_STARTED,
                .error = wire_text_sanitize(&p->mem, bytes_str(why), ACME_RESULT_ERROR_MAX)});
    else
        emit_task(p, task, e);
    certificate_store_wipe(e.pem);
    for (uint32_t i = 0; i < e.credentials_n; i++)
        certificate_store_wipe(e.credentials[i]);
}

/* A grant that arrives after the task has given up is handled by resume_task(). So lego never starts on an old
 * grant. */
static void advance_task(struct order_context *p, struct order_task *task)
{
    const struct observed_lease *lease = lease_of(&p->c->catalog, &task->cert_id);
    bool decided = lease && lease->row.number >= task->lease_request.number;

    if (decided && !holds_lease(p, task)) {
        release_task(p, task);
        return;
    }
    if (task->phase == ORDER_ACQUIRING_LEASE) {
        const struct site_certificate *cert = certificates_find(p->certs, &task->cert_id);

        if (is_due(p, task->give_up_us) ||
            (decided && (!cert || !acme_orders_find_unfinished(&p->c->catalog, cert))))
            task->phase = ORDER_FREE;
        else if (decided)
            start_order(p, task, cert);
    }
    if (task->phase == ORDER_FREE)
        return;
    if (decided)
        prepare_request(p, task, task->lease_request.fence,
                        p->t->now_us + ACME_ORDERS_LEASE_TTL / 4);
    request_lease(p, task);
}

/* ---- new tasks ---- */

static struct order_task *find_free_task(struct acme_orders *o)
{
    for (struct order_task *task = o->tasks; task < o->tasks + ACME_ORDERS_MAX; task++) {
        if (task->phase == ORDER_FREE)
            return task;
    }
    return NULL;
}

static bool has_task(const struct acme_orders *o, const struct ulid *cert_id)
{
    for (const struct order_task *task = o->tasks; task < o->tasks + ACME_ORDERS_MAX; task++) {
        if (task->phase != ORDER_FREE && ulid_equal(&task->cert_id, cert_id))
            return true;
    }
    return false;
}

static bool has_account(const struct order_context *p)
{
    return p->certs->settings.account &&
           p->certs->account.row.account == p->certs->settings.account;
}

/* Continues an order whose lease this host holds without a task, as after a restart. */
static void resume_task(struct order_context *p, const struct site_certificate *cert)
{
    const struct observed_lease *lease = acme_orders_find_unfinished(&p->c->catalog, cert);
    struct order_task *task = find_free_task(p->orders);

    if (!lease || !task || !ulid_equal(&lease->row.node, &p->c->self) ||
        has_task(p->orders, &cert->id) || (certificate_uses_acme(cert) && !has_account(p)) ||
        !is_due(p, lease->first_seen_us + RESUME_WAIT))
        return;
    *task = (struct order_task){.id = lease->row.instance, .cert_id = cert->id};
    begin_acquire_lease(p, task, lease->row.fence);
}

/* A secret that cannot be opened yet is tried again when secrets change. */
static void start_import(struct order_context *p, const struct site_certificate *cert)
{
    struct effect_acme e = {.task = ACME_TASK_IMPORT, .name = cert->name};
    struct order_task *task = find_free_task(p->orders);

    if (!task || has_task(p->orders, &cert->id) || due_us(p, cert) > p->t->now_us ||
        sealing_open(&e.pem, p->c, p->t->state, cert->secret, &p->mem))
        return;
    *task =
        (struct order_task){ORDER_IMPORTING, turn_ulid(p->t), cert->id, .version = cert->version};
    emit_task(p, task, e);
    certificate_store_wipe(e.pem);
}

static void start_account(struct order_context *p)
{
    const struct site_certificate *account = &p->certs->account;
    struct order_task *task = find_free_task(p->orders);

    if (!task || has_task(p->orders, &account->id) || !is_due(p, due_us(p, account)))
        return;
    *task = (struct order_task){.id = turn_ulid(p->t), .cert_id = account->id};
    acquire_next_lease(p, task, account);
}

/* A name and its wildcard have one TXT record. At some DNS providers, one run of lego replaces another's value. */
static bool is_record_in_use(struct order_context *p, const struct site_certificate *cert)
{
    if (cert->source != CERTIFICATE_DNS)
        return false;
    struct ulid other = certificate_id(
        ingress_name_is_wildcard(cert->name)
            ? ingress_name_parent(cert->name)
            : bytes_str(arena_printf(&p->mem, "*." BYTES_FMT, BYTES_ARG(cert->name))));

    return has_task(p->orders, &other);
}

/* Returns the due certificate that has waited longest. A new name's wait starts when its service claimed the name,
 * so new names cannot starve renewals. */
static const struct site_certificate *find_next_due(struct order_context *p)
{
    const struct site_certificate *best = NULL;
    int64_t best_ms = 0;

    for (const struct site_certificate *cert = p->certs->items;
         cert < p->certs->items + p->certs->n; cert++) {
        if (!certificate_uses_acme(cert) || has_task(p->orders, &cert->id) ||
            !is_due(p, due_us(p, cert)) || is_record_in_use(p, cert))
            continue;
        int64_t since_ms = order_policy_due_ms(cert, &p->certs->settings),
                claimed_ms = ulid_ms(&cert->name_claim);

        since_ms = since_ms > claimed_ms ? since_ms : claimed_ms;
        if (!best || since_ms < best_ms) {
            best = cert;
            best_ms = since_ms;
        }
    }
    return best;
}

/* Until the CA has issued a certificate to this account, orders run one at a time: parallel first orders would each
 * register the account. */
static bool may_start_order(const struct order_context *p)
{
    bool busy = false;

    for (const struct order_task *task = p->orders->tasks;
         task < p->orders->tasks + ACME_ORDERS_MAX; task++)
        busy = busy || (task->phase != ORDER_FREE && task->phase != ORDER_IMPORTING);
    for (const struct site_certificate *cert = p->certs->items;
         busy && cert < p->certs->items + p->certs->n; cert++)
        busy = cert->row.issued_by != cert->row.directory ||
               cert->row.account != p->certs->settings.account;
    return !busy;
}

static struct effect_acme make_check(struct order_context *p, const struct site_certificate *cert)
{
    const struct members *members = p->c->catalog.members;
    struct effect_acme e = {.task = ACME_TASK_CHECK, .name = cert->name};

    if (cert->source != CERTIFICATE_HTTP || cert->row.retry == CERTIFICATE_RETRY_FORCE)
        return e;
    struct bytes *dead = arena_array(&p->mem, EFFECT_ACME_DEAD_ADDRESSES_MAX_ITEMS, sizeof(*dead));

    for (const struct member *m = members_first(members);
         m && e.dead_addresses_n < EFFECT_ACME_DEAD_ADDRESSES_MAX_ITEMS;
         m = members_next(members, m)) {
        if (m->row && m->state == MEMBER_STATE_DEAD)
            dead[e.dead_addresses_n++] = m->row->host;
    }
    e.dead_addresses = dead;
    e.thumbprint = p->certs->account.row.thumbprint;
    return e;
}

static void start_checks(struct order_context *p, int64_t no_lego_ms)
{
    const struct site_certificate *cert;
    struct order_task *task;

    while ((task = find_free_task(p->orders)) != NULL && may_start_order(p) &&
           (cert = find_next_due(p)) != NULL &&
           is_due(p, wall_to_monotonic(p, no_lego_ms + ACME_ORDERS_LEGO_POLL / KITH_MS)) &&
           !certificate_store_check(p->c, p->t->state, &p->certs->account)) {
        *task = (struct order_task){ORDER_CHECKING, turn_ulid(p->t), .cert_id = cert->id};
        emit_task(p, task, make_check(p, cert));
    }
}

static void prune_if_due(struct order_context *p)
{
    if (p->t->now_us < p->c->started_us + KITH_HOUR || p->t->now_us < p->orders->next_prune_us)
        return;
    p->orders->next_prune_us = p->t->now_us + KITH_HOUR;
    certificate_store_prune(p->c, p->t, p->certs);
}

static void start_tasks(struct order_context *p)
{
    bool majority = quorum_has_majority(quorum_of(&p->c->catalog));
    struct orderer orderer = elect_orderer(p->c, p->t->state);
    bool elected = orderer.host && ulid_equal(&orderer.host->id, &p->c->self);

    if (majority)
        resume_task(p, &p->certs->account);
    for (const struct site_certificate *cert = p->certs->items;
         cert < p->certs->items + p->certs->n; cert++) {
        if (majority)
            resume_task(p, cert);
        if (elected && cert->source == CERTIFICATE_SECRET)
            start_import(p, cert);
    }
    if (!elected || !majority)
        return;
    if (has_account(p))
        start_checks(p, orderer.no_lego_ms);
    else
        start_account(p);
    prune_if_due(p);
}

kith_time acme_orders_reconcile(struct acme_orders *o, struct key_store *store, struct context *c,
                                struct turn *t, struct certificates *all)
{
    struct order_context p = {
        o, store, c, t, all, .now_ms = t->wall_us / KITH_MS, .deadline_us = KITH_NEVER};

    if (!c->leaving && is_due(&p, o->paused_until_us) &&
        members_feature_level(c->catalog.members) >= FEATURE_HTTPS)
        start_tasks(&p);
    for (struct order_task *task = o->tasks; task < o->tasks + ACME_ORDERS_MAX; task++) {
        if (task->phase != ORDER_ACQUIRING_LEASE && task->phase != ORDER_RUNNING)
            continue;
        advance_task(&p, task);
        if (task->phase == ORDER_FREE) /* another task can start */
            (void)is_due(&p, t->now_us + GRANT_REQUEST_RETRY);
    }
    arena_deinit(&p.mem);
    return p.deadline_us;
}

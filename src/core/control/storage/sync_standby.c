#include "core/control/storage/sync_standby.h"

#include "core/control/catalog/service_status.h"
#include "core/control/catalog/sync_status.h"
#include "core/control/catalog/transition.h"
#include "core/control/secrets/sealing.h"
#include "core/control/storage/pool_ops.h"
#include "core/wire/gen/run.h"
#include "core/wire/text.h"
#include "lib/base/plant.h"

static void write_report(struct volume_ctx *w, const struct volume *first,
                         const struct sync_report *report)
{
    struct copy_row row = pool_ops_read_row(w, &w->context->self, &first->pool.set);

    row.sync = *report;
    pool_ops_write_row(w, &first->pool.set, &row);
}

/* Empty if the service is unknown here. */
static struct bytes describe_receiver(struct volume_ctx *w, const struct sync_offer *offer)
{
    const struct context *c = w->context;
    const struct service *s = catalog_get(&c->catalog, &offer->service);
    const struct service_spec *spec = s ? startable_spec(&c->catalog, s) : NULL;
    struct buf encoded = {0};

    if (!spec)
        return (struct bytes){0};
    struct run_intent intent = {
        .limits = spec->limits,
        .container = {.image = spec->container.image,
                      .digest = spec->container.digest,
                      .login = spec->container.login,
                      .hardened = spec->container.hardened || spec->container.hardened_default,
                      .no_apparmor = spec->container.no_apparmor}};

    if (spec->container.login.len)
        (void)sealing_open(&intent.login, c, w->turn->state, spec->container.login, &w->draft.mem);
    run_intent_encode(&encoded, &intent);
    struct bytes copy = arena_bytes(&w->draft.mem, buf_bytes(&encoded));

    buf_deinit(&encoded);
    return copy;
}

static void report_end(struct volume_ctx *w, struct sync_report *own, const struct task *task)
{
    struct sync_report result = pool_ops_task_result(w, task).sync;

    if (own->lost)
        return;
    own->ended = own->offer.session;
    own->lost = result.lost;
    own->error = task->failures ? wire_text_sanitize(&w->draft.mem, buf_bytes(&task->error),
                                                     SYNC_REPORT_ERROR_MAX)
                                : result.error;
}

/* The task also runs after a restart of the daemon, which may follow a reboot. */
static void receive_wal(struct volume_ctx *w, const struct volume *first, struct sync_report *own,
                        const struct sync_offer *offer)
{
    const struct ulid *session = &own->offer.session;
    struct task *task = pool_ops_sync_task(w, SYNC_STEP_RECEIVE, &first->pool.set, session);
    struct pool_order order = {.task = POOL_TASK_SYNC,
                               .set = first->pool.set,
                               .sync = {.step = SYNC_STEP_RECEIVE, .offer = own->offer}};

    if (task->state == TASK_DONE || task->state == TASK_FAILED)
        report_end(w, own, task);
    if (task->state != TASK_NEW)
        return;
    if (ulid_equal(&offer->session, session) && offer->password.len &&
        !ulid_equal(&first->pool.sync.id, session)) {
        order.sync.offer = *offer;
        order.sync.receiver = describe_receiver(w, offer);
    }
    pool_ops_start_task(w, task, &order, /* from= */ NULL);
}

/* Returns whether the WAL is gone. */
static bool discard_wal(struct volume_ctx *w, const struct volume *first,
                        const struct ulid *session)
{
    struct task *task = pool_ops_sync_task(w, SYNC_STEP_DISCARD, &first->pool.set, session);

    if (pool_ops_is_task_due(w, task))
        pool_ops_start_task(w, task,
                            &(struct pool_order){.task = POOL_TASK_SYNC,
                                                 .set = first->pool.set,
                                                 .sync.step = SYNC_STEP_DISCARD},
                            /* from= */ NULL);
    return task->state == TASK_DONE;
}

void sync_standby_reconcile(struct volume_ctx *w, const struct volume *first, bool may_be_promoted)
{
    const struct ulid *self = &w->context->self;
    const struct sync_record *record = &first->pool.sync;
    struct sync_report own = pool_ops_read_row(w, self, &first->pool.set).sync;

    if (!first->pool.policy.sync && ulid_is_zero(&own.offer.session) && !own.error.len)
        return;
    struct sync_offer offer = pool_ops_read_row(w, &first->home, &first->pool.set).sync.offer;
    bool is_offered = ulid_equal(&offer.standby, self);

    if (!ulid_is_zero(&own.offer.standby) || ulid_is_zero(&own.offer.session))
        own = (struct sync_report){0}; /* it is from this host's time as the home */
    if (is_offered && !ulid_equal(&offer.session, &own.offer.session) && !may_be_promoted)
        own = (struct sync_report){.offer.session = offer.session};
    if (may_be_promoted || is_offered ||
        (ulid_equal(&record->standby, self) && ulid_equal(&record->id, &own.offer.session))) {
        if (!ulid_is_zero(&own.offer.session))
            receive_wal(w, first, &own, &offer);
    } else if (!ulid_is_zero(&own.offer.session) && discard_wal(w, first, &own.offer.session)) {
        own = (struct sync_report){0};
    }
    write_report(w, first, &own);
}

bool sync_standby_seal(struct volume_ctx *w, const struct volume *first)
{
    const struct context *c = w->context;
    const struct sync_record *record = &first->pool.sync;
    struct copy_row row = pool_ops_read_row(w, &c->self, &first->pool.set);

    if (!sync_record_is_protected(record))
        return true;
    if (!sync_status_has_commits(&c->catalog, first, &c->self))
        return !sync_status_applies(first) || PLANTED(PLANT_SYNC_RECORD_IGNORED);
    if (row.snapshot.at_rest || PLANTED(PLANT_SYNC_NO_SEAL))
        return true;
    struct task *task = pool_ops_sync_task(w, SYNC_STEP_SEAL, &first->pool.set, &row.snapshot.id);

    if (pool_ops_is_task_due(w, task))
        pool_ops_start_task(
            w, task,
            &(struct pool_order){.task = POOL_TASK_SYNC,
                                 .set = first->pool.set,
                                 .snapshot.id = row.snapshot.id,
                                 .sync = {.step = SYNC_STEP_SEAL, .offer.session = record->id}},
            /* from= */ NULL);
    if (task->state != TASK_DONE)
        return false;
    if (!pool_ops_task_result(w, task).sync.lost)
        return true;
    report_end(w, &row.sync, task);
    write_report(w, first, &row.sync);
    return false;
}

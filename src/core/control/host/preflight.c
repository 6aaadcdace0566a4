#include "core/control/host/preflight.h"

#include "core/control/catalog/backup_rows.h"
#include "core/control/catalog/data_upgrade.h"
#include "core/control/catalog/versions.h"
#include "core/control/common/context.h"
#include "core/control/host/volume_mounts.h"
#include "core/control/network/network.h"
#include "core/control/placement/version_check.h"
#include "core/control/secrets/sealing.h"
#include "core/control/services/dedicated_uid.h"
#include "core/control/stacks/bundles.h"
#include "core/network/ruleset.h"
#include "core/state/journal.h"
#include "core/wire/text.h"
#include "lib/base/name_syntax.h"
#include "lib/base/postgres_names.h"

#define BACKUP_POLL (250 * KITH_MS)

/* Whether the service's sockets need a firewall mark. A host without cgroup2 or BPF refuses such a service. */
static bool needs_firewall_mark(const struct context *c, const struct service_spec *spec)
{
    return spec->network.confined && c->network->active;
}

static struct run_intent make_intent(struct context *c, struct turn *t,
                                     const struct service_spec *spec)
{
    struct bytes login = {0};

    if (spec->container.login.len)
        (void)sealing_open(&login, c, t->state, spec->container.login, &t->out->mem);
    return (struct run_intent){.service = spec_data_dir(spec),
                               .argv = spec->argv,
                               .argv_n = spec->argv_n ? 1 : 0,
                               .user = dedicated_uid_format_user(spec, &t->out->mem),
                               .container = spec->container,
                               .login = login,
                               .artifact = spec->artifact,
                               .limits = spec->limits,
                               .network.mark = spec->network.confined ? RULESET_CONFINED : 0,
                               .network.mark_required = needs_firewall_mark(c, spec)};
}

/* `intent` may be NULL. */
static uint64_t start_probe(struct context *c, struct turn *t, const struct run_intent *intent)
{
    struct buf encoded = {0};

    if (intent)
        run_intent_encode(&encoded, intent);
    /* The check is carried by the effect for data moves, as a pass of kind DATA_PASS_PROBE. */
    effects_add(t->out, &(struct effect){.kind = EFFECT_MOVE_DATA,
                                         .wait = state_unstored_token(t->state),
                                         .move_data = {.number = ++c->last_transfer_id,
                                                       .pass = DATA_PASS_PROBE,
                                                       .service = bytes_str("probe"),
                                                       .slot = bytes_str("0"),
                                                       .user = bytes_str("root"),
                                                       .probe = buf_bytes(&encoded)}});
    buf_deinit(&encoded);
    return c->last_transfer_id;
}

uint64_t preflight_start(struct context *c, struct turn *t, const struct service_spec *spec)
{
    if (!spec)
        return start_probe(c, t, /* intent= */ NULL);
    struct run_intent intent = make_intent(c, t, spec);

    return start_probe(c, t, &intent);
}

/* ---- updates ---- */

static void add_sealed(struct run_intent *intent, struct run_secret *all, struct run_secret secret)
{
    if (intent->sealed_n < RUN_INTENT_SEALED_MAX_ITEMS && secret.value.len <= RUN_SECRET_VALUE_MAX)
        all[intent->sealed_n++] = secret;
}

/* The probe gets no more of the bundle than it needs to recognize a database server and to find its data. */
static void reveal_data_settings(struct run_intent *intent, const struct bundle *b,
                                 struct arena *mem)
{
    struct run_secret *all = arena_array(mem, RUN_INTENT_SEALED_MAX_ITEMS, sizeof(*all));

    intent->sealed = all;
    for (uint32_t k = 0; k < b->entrypoint_n && k < POSTGRES_LEADING_WORDS; k++)
        add_sealed(intent, all,
                   (struct run_secret){.use.name = bytes_str(SEALED_ENTRYPOINT),
                                       .value = b->entrypoint[k]});
    for (uint32_t k = 0; k < b->command_n && k < POSTGRES_LEADING_WORDS; k++)
        add_sealed(
            intent, all,
            (struct run_secret){.use.name = bytes_str(SEALED_COMMAND), .value = b->command[k]});
    for (uint32_t k = 0; k < b->env_n; k++) {
        if (postgres_variable_is_examined(b->env[k].name))
            add_sealed(
                intent, all,
                (struct run_secret){.use.variable = b->env[k].name, .value = b->env[k].value});
    }
}

static void describe_server(struct run_intent *intent, const struct service_spec *spec,
                            const struct bundle *bundle, struct arena *mem)
{
    intent->argv_n = spec->argv_n;
    intent->env = spec->env;
    intent->env_n = spec->env_n;
    reveal_data_settings(intent, bundle, mem);
}

/* Also checks that the version `next` fits the instance's data, unless a snapshot is going to replace them. */
static uint64_t start_update_probe(struct context *c, struct turn *t,
                                   const struct local_instance *i, const struct service *s,
                                   const struct service_spec *next)
{
    struct arena *mem = &t->out->mem;
    struct run_intent intent = make_intent(c, t, next);
    struct ulid snapshot = version_snapshot(t->state, &s->id, &s->row.spec);
    struct bundle bundle;
    struct buf slot = {0};

    if (!next->container.image.len ||
        bundles_open_part(&bundle, c, t->state, next->stack.name, &next->sealed, mem))
        return start_probe(c, t, &intent);
    slot_print(&slot, &i->slot);
    intent.slot = buf_bytes(&slot);
    intent.postgres.enabled = spec_syncs_postgres(next);
    if (ulid_is_zero(&snapshot))
        intent.upgrade = data_upgrade_make_options(t->state, &s->id, &s->row.spec, next,
                                                   /* has_worked= */ false, mem);
    if (s->has_verdict) /* it has done that before, and returns after the failure of a later version */
        intent.upgrade.action = DATA_UPGRADE_NONE;
    volume_mounts_resolve(c, &intent.container, mem);
    describe_server(&intent, next, &bundle, mem);
    uint64_t number = start_probe(c, t, &intent);

    bundles_wipe(&bundle);
    buf_deinit(&slot);
    return number;
}

static const struct mount_spec *name_volumes_by_part(const struct service_spec *spec,
                                                     struct arena *mem)
{
    struct mount_spec *mounts = arena_array(mem, spec->container.mounts_n + 1, sizeof(*mounts));

    for (uint32_t k = 0; k < spec->container.mounts_n; k++) {
        mounts[k] = spec->container.mounts[k];
        if (mounts[k].kind == MOUNT_KIND_VOLUME)
            mounts[k].host = backup_volume_dir_name(spec, mounts[k].volume, mem);
    }
    return mounts;
}

struct bytes preflight_encode_restore_probe(struct context *c, struct turn *t,
                                            const struct service *s,
                                            const struct service_spec *spec, struct arena *mem)
{
    struct upgrade_options options = data_upgrade_make_options(t->state, &s->id, &s->row.spec, spec,
                                                               /* has_worked= */ true, mem);
    struct bytes ret = {0};
    struct buf encoded = {0};
    struct bundle bundle;

    if (!options.service.len ||
        bundles_open_part(&bundle, c, t->state, spec->stack.name, &spec->sealed, mem))
        return ret;
    struct run_intent intent = make_intent(c, t, spec);

    /* A restore is no request to convert the data, even if the deploy of this version was one. */
    intent.upgrade.service = options.service;
    intent.container.mounts = name_volumes_by_part(spec, mem);
    describe_server(&intent, spec, &bundle, mem);
    run_intent_encode(&encoded, &intent);
    if (encoded.len <= BACKUP_ORDER_PROBE_MAX)
        ret = arena_bytes(mem, buf_bytes(&encoded));
    keys_wipe(encoded.data, encoded.len);
    buf_deinit(&encoded);
    bundles_wipe(&bundle);
    return ret;
}

static bool needs_strict_check(const struct service_spec *next)
{
    return next->stack.name.len || spec_has_volumes(next);
}

static bool has_other_image(const struct service_spec *current, const struct service_spec *next)
{
    return next->container.image.len &&
           (!bytes_equal(current->container.image, next->container.image) ||
            !bytes_equal(current->container.digest, next->container.digest) ||
            !bytes_equal(current->container.login, next->container.login));
}

/* The host may lack its cgroup controller. */
static bool adds_limit(const struct usage_limits *current, const struct usage_limits *next)
{
    return ((next->cpu_millis || next->cpu_shares) && !current->cpu_millis &&
            !current->cpu_shares) ||
           (next->memory_bytes && !current->memory_bytes) ||
           (next->processes && !current->processes);
}

/* The WAL since the last backup is set aside with the data, so the window would end at that backup. */
static bool awaits_backup(struct context *c, struct turn *t, struct local_instance *i,
                          const struct service *s)
{
    enum data_upgrade upgrade = data_upgrade_of(t->state, &s->id, &s->row.spec);
    struct preflight_state *p = &i->preflight;

    if (!spec_syncs_postgres(i->spec) || !i->spec->backup || !upgrade ||
        (upgrade == DATA_UPGRADE_CONVERT && s->has_verdict))
        return false;
    if (!p->backup_since_ms) {
        p->backup_since_ms = t->wall_us / KITH_MS;
        p->backup_until_us = t->now_us + PREFLIGHT_BACKUP_TIMEOUT;
        c->dirty = true;
    }
    struct backup_status_row status = backup_status_of(t->state, &s->id, &i->slot, &t->out->mem);

    if (t->now_us < p->backup_until_us && preflight_wants_backup(i, &status))
        return true;
    if (p->backup_until_us && status.saved_ms < p->backup_since_ms)
        journal_add(
            t->journal, t->wall_us / KITH_MS, "backup-missed", s->row.name,
            "the backup before the change of its major version %s, so the window may end at the previous one",
            status.failed_ms < p->backup_since_ms ? "is not complete yet" : "has failed");
    p->backup_until_us = 0;
    return false;
}

bool preflight_wants_backup(const struct local_instance *i, const struct backup_status_row *status)
{
    int64_t since_ms = i->preflight.backup_since_ms;

    return !ulid_equal(&i->preflight.version, &i->spec_id) && status->saved_ms < since_ms &&
           status->failed_ms < since_ms;
}

bool preflight_allows(struct context *c, struct turn *t, struct local_instance *i,
                      const struct service *s, kith_time *at_us)
{
    const struct service_spec *next = target_spec(&c->catalog, s);
    struct preflight_state *p = &i->preflight;

    if (i->state != INSTANCE_STATE_RUNNING || ulid_equal(&i->spec_id, &s->row.spec) ||
        (!needs_strict_check(next) && !has_other_image(i->spec, next) &&
         !adds_limit(&i->spec->limits, &next->limits) && !needs_firewall_mark(c, next)))
        return true;
    if (!ulid_equal(&p->version, &s->row.spec))
        *p = (struct preflight_state){.version = s->row.spec, .strict = needs_strict_check(next)};
    if (!p->passed && !p->probe_id && t->now_us >= p->retry_us) {
        if (next->stack.name.len && next->check.kind == CHECK_KIND_NONE)
            listen_wait_prepare_update(c, t, i);
        p->probe_id = start_update_probe(c, t, i, s, next);
    }
    if (!p->passed && !p->probe_id)
        *at_us = kith_time_min(*at_us, p->retry_us);
    if (!p->passed || !awaits_backup(c, t, i, s))
        return p->passed;
    *at_us = kith_time_min(*at_us, t->now_us + BACKUP_POLL);
    return false;
}

bool preflight_is_pending(const struct local_instances *locals, const struct service *s)
{
    struct local_instance *i;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(locals))
    {
        if (ulid_equal(&i->service, &s->id) && i->state == INSTANCE_STATE_RUNNING &&
            ulid_equal(&i->preflight.version, &s->row.spec) &&
            !ulid_equal(&i->spec_id, &s->row.spec) && !i->preflight.passed)
            return true;
    }
    return false;
}

static void record_refusal(struct turn *t, struct local_instance *i, struct bytes why)
{
    why = wire_text_sanitize(&t->out->mem, why, INSTANCE_ROW_REFUSAL_MAX);
    buf_reset(&i->refusal);
    buf_append(&i->refusal, why.data, why.len);
    /* Hosts of release 0.4.0 recognize a refusal by these words. */
    local_instance_set_reason(
        i, "keeps running, because the new version could not start (%s): " BYTES_FMT,
        ulid_text(&i->preflight.version).s, BYTES_ARG(why));
}

/* Waiting would not help. And after a reboot the refused version would start in place of the running one. */
static void reject_version(struct context *c, struct turn *t, const struct local_instance *i)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);

    if (s && ulid_equal(&s->row.spec, &i->preflight.version))
        (void)version_check_reject(c, t, s, arena_str(&t->out->mem, buf_bytes(&i->refusal)));
}

void preflight_on_result(struct local_instances *locals, struct context *c, struct turn *t,
                         const struct event_data_moved *e)
{
    struct local_instance *i;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(locals))
    {
        if (i->preflight.probe_id != e->number)
            continue;
        i->preflight.probe_id = 0;
        /* Unless the check is strict, a version that can start nowhere passes, so that its start fails and it is
         * rolled back. */
        i->preflight.passed =
            !e->why.len || (!i->preflight.strict && !e->host_fault && !e->is_refused);
        i->preflight.retry_us = t->now_us + PREFLIGHT_RETRY;
        if (i->preflight.passed && !i->preflight.failed)
            continue;
        i->preflight.failed = !i->preflight.passed;
        if (i->preflight.failed)
            record_refusal(t, i, e->why);
        local_instance_publish(c, t, i);
        if (e->is_refused)
            reject_version(c, t, i);
    }
}

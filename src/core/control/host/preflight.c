#include "core/control/host/preflight.h"

#include "core/control/common/context.h"
#include "core/control/network/network.h"
#include "core/control/secrets/sealing.h"
#include "core/control/services/dedicated_uid.h"
#include "core/network/ruleset.h"
#include "core/wire/text.h"

/* Whether the service's sockets need a firewall mark. A host without cgroup2 or BPF refuses such a service. */
static bool needs_firewall_mark(const struct context *c, const struct service_spec *spec)
{
    return spec->network.confined && c->network->active;
}

uint64_t preflight_start(struct context *c, struct turn *t, const struct service_spec *spec)
{
    struct buf encoded = {0};
    struct bytes login = {0};

    if (spec && spec->container.login.len)
        (void)sealing_open(&login, c, t->state, spec->container.login, &t->out->mem);
    if (spec)
        run_intent_encode(
            &encoded,
            &(struct run_intent){.service = spec_data_dir(spec),
                                 .argv = spec->argv,
                                 .argv_n = spec->argv_n ? 1 : 0,
                                 .user = dedicated_uid_format_user(spec, &t->out->mem),
                                 .container = spec->container,
                                 .login = login,
                                 .artifact = spec->artifact,
                                 .network.mark = spec->network.confined ? RULESET_CONFINED : 0,
                                 .network.mark_required = needs_firewall_mark(c, spec)});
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

bool preflight_allows(struct context *c, struct turn *t, struct local_instance *i,
                      const struct service *s, kith_time *at_us)
{
    const struct service_spec *next = target_spec(&c->catalog, s);
    struct preflight_state *p = &i->preflight;

    if (i->state != INSTANCE_STATE_RUNNING || ulid_equal(&i->spec_id, &s->row.spec) ||
        (!needs_strict_check(next) && !has_other_image(i->spec, next) &&
         !needs_firewall_mark(c, next)))
        return true;
    if (!ulid_equal(&p->version, &s->row.spec))
        *p = (struct preflight_state){.version = s->row.spec, .strict = needs_strict_check(next)};
    if (!p->passed && !p->probe_id && t->now_us >= p->retry_us) {
        if (next->stack.name.len && next->check.kind == CHECK_KIND_NONE)
            listen_wait_prepare_update(c, t, i);
        p->probe_id = preflight_start(c, t, next);
    }
    if (!p->passed && !p->probe_id)
        *at_us = kith_time_min(*at_us, p->retry_us);
    return p->passed;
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
        i->preflight.passed = !e->why.len || (!i->preflight.strict && !e->host_fault);
        i->preflight.retry_us = t->now_us + PREFLIGHT_RETRY;
        if (i->preflight.passed && !i->preflight.failed)
            continue;
        i->preflight.failed = !i->preflight.passed;
        if (i->preflight.failed)
            record_refusal(t, i, e->why);
        local_instance_publish(c, t, i);
    }
}

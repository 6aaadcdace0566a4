#include "core/control/host/eviction.h"

#include "core/control/alerts/alert_text.h"
#include "core/control/catalog/name_refs.h"
#include "core/control/catalog/service_data.h"
#include "core/control/host/eviction_setting.h"
#include "core/control/host/lifecycle.h"
#include "core/control/placement/slot_data.h"
#include "core/state/journal.h"
#include "lib/base/duration.h"

#define SIGNAL_KILL 9
/* A start on a full disk fails, and another host would get the instance before its layer is measured. */
#define MEASURE_WAIT (10 * KITH_SEC)
#define REASON       "evicted because its host ran out of disk space"

bool eviction_has_data(const struct context *c, const struct local_instance *i)
{
    return service_data_outlives_version(i->spec) ||
           slot_data_follows_slot(&c->catalog, i->spec, local_own_placement(c, i));
}

bool eviction_is_allowed(const struct context *c, const struct local_instance *i)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);

    return s && i->spec && i->spec->container.image.len && !eviction_has_data(c, i) &&
           eviction_setting_is_on(c->catalog.state) && !name_refs_is_migration(&c->catalog, s);
}

static kith_time restart_delay(const struct eviction *e)
{
    kith_time delay_us = EVICTION_FIRST_DELAY;

    for (uint32_t k = 1; k < e->count && delay_us < EVICTION_MAX_DELAY; k++)
        delay_us *= EVICTION_DELAY_FACTOR;
    return kith_time_min(delay_us, EVICTION_MAX_DELAY);
}

static void print_layer(struct buf *out, const struct local_instance *i)
{
    buf_printf(out, "the writable layer of " BYTES_FMT " had ", BYTES_ARG(i->spec->name));
    alert_text_print_value(out, i->eviction.bytes, METRIC_UNIT_BYTES);
}

static void discard_and_delay(struct context *c, struct turn *t, struct local_instance *i)
{
    kith_time delay_us = restart_delay(&i->eviction);
    struct buf text = {0};

    i->eviction.is_due = false;
    effects_add(t->out, &(struct effect){.kind = EFFECT_DISCARD, .clean = i->id});
    if (i->state != INSTANCE_STATE_PENDING || i->scheduled_run_ms)
        return;
    restart_reset_history(&i->exit_history);
    i->retry_us = t->now_us + delay_us;
    print_layer(&text, i);
    buf_str(&text, "; starts with an empty one after ");
    duration_print(&text, delay_us);
    local_instance_set_reason(i, REASON ": %s", buf_cstr(&text));
    local_instance_publish(c, t, i);
    buf_deinit(&text);
}

void eviction_begin(struct context *c, struct turn *t, struct local_instance *i, uint64_t bytes)
{
    struct eviction *e = &i->eviction;
    bool is_repeated = t->now_us < e->last_us + restart_delay(e) + EVICTION_MAX_DELAY;
    struct buf text = {0};

    *e = (struct eviction){.is_due = true,
                           .count = is_repeated ? e->count + 1 : 1,
                           .last_us = t->now_us,
                           .bytes = bytes};
    print_layer(&text, i);
    journal_add(t->journal, t->wall_us / KITH_MS, "evicted", i->spec->name, "%s", buf_cstr(&text));
    effect_log(t->out, LOG_WARN_, "instance %s is " REASON ": %s", ulid_text(&i->id).s,
               buf_cstr(&text));
    buf_deinit(&text);
    c->dirty = true;
    if (i->phase == PHASE_IDLE) {
        discard_and_delay(c, t, i);
        return;
    }
    lifecycle_restart_now(c, t, i, REASON);
    lifecycle_signal(t, &i->id, SIGNAL_KILL); /* it would go on writing during a grace period */
    if (i->scheduled_run_ms)
        i->abort_reason = "was " REASON;
}

void eviction_on_exited(struct context *c, struct turn *t, struct local_instance *i,
                        const struct event_exited *e)
{
    if (i->eviction.is_due)
        discard_and_delay(c, t, i);
    else if (e->disk_full && i->state == INSTANCE_STATE_PENDING && eviction_is_allowed(c, i))
        i->retry_us = kith_time_max(i->retry_us, t->now_us + MEASURE_WAIT);
}

void eviction_print_recent(struct buf *out, const struct local_instances *locals,
                           const struct context *c, kith_time now_us)
{
    const char *separator = "";
    struct local_instance *i;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(locals))
    {
        const struct eviction *e = &i->eviction;
        const struct service *s = e->count ? catalog_get(&c->catalog, &i->service) : NULL;

        if (!s || !i->spec || !service_exists(&c->catalog, s) ||
            now_us >= e->last_us + kith_time_max(restart_delay(e), EVICTION_REPORT_TIME))
            continue;
        buf_str(out, separator);
        print_layer(out, i);
        separator = ", ";
    }
}

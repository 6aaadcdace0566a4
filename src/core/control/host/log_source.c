#include "core/control/host/log_source.h"

#include "core/control/catalog/service_status.h"
#include "core/control/host/local_instance.h"
#include "core/state/hash.h"

static const struct service *known_service(const struct context *c, const struct local_instance *i)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);

    return s && s->has_row ? s : NULL;
}

/* The result has no slot yet, and borrows its strings. */
static struct run_source source_of(const struct context *c, const struct local_instance *i)
{
    const struct service *s = known_service(c, i);
    const struct service_spec *spec = s ? startable_spec(&c->catalog, s) : NULL;

    return (struct run_source){.service = s ? s->row.name : i->spec->name,
                               .service_id = i->service,
                               .stack = i->spec->stack.name,
                               .logs = (spec ? spec : i->spec)->logs};
}

static uint64_t source_hash(const struct run_source *source)
{
    const uint64_t policy[] = {source->logs.size_bytes, (uint64_t)source->logs.age_us,
                               source->logs.local};

    return hash64_pair(source->service, bytes_of(policy, sizeof(policy)));
}

void log_source_prepare_start(const struct context *c, struct local_instance *i)
{
    struct run_source source = source_of(c, i);

    i->log_source_hash = source_hash(&source);
    source.service = arena_bytes(&i->launch_mem, source.service);
    source.stack = arena_bytes(&i->launch_mem, source.stack);
    source.slot = i->launch.slot;
    i->launch.source = source;
}

void log_source_reconcile(const struct context *c, struct turn *t, struct local_instance *i)
{
    struct run_source source = source_of(c, i);
    struct buf slot = {0};

    if (!known_service(c, i) || i->log_source_hash == source_hash(&source))
        return;
    i->log_source_hash = source_hash(&source);
    slot_print(&slot, &i->slot);
    source.slot = buf_bytes(&slot);
    effects_add(t->out, &(struct effect){.kind = EFFECT_LOG_SOURCE, .log_source = {i->id, source}});
    buf_deinit(&slot);
}

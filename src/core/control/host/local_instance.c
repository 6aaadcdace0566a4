#include "core/control/host/local_instance.h"
#include "core/control/catalog/name_refs.h"
#include "core/control/catalog/stack_holds.h"
#include "core/control/catalog/versions.h"
#include "core/control/host/app_token.h"

#include "core/control/host/crash_streak.h"
#include "core/control/host/net_attach.h"
#include "core/control/host/rebind.h"
#include "core/control/placement/slot_data.h"
#include "core/wire/text.h"
#include "lib/base/mem.h"

#include <stdarg.h>

#define INTENT_PREFIX "host/"

struct local_instance *local_instance_find(const struct local_instances *l, const struct ulid *id)
{
    struct local_instance key = {.id = *id};

    return TREE_FIND(local_tree, (struct local_tree *)(uintptr_t)&l->tree, &key);
}

struct local_instance *local_instances_first(const struct local_instances *l)
{
    return TREE_FIRST(local_tree, (struct local_tree *)(uintptr_t)&l->tree);
}

struct local_instance *local_instance_new(struct local_instances *l, const struct ulid *id)
{
    struct local_instance *i = mem_alloc(sizeof(*i));

    i->id = *id;
    TREE_INSERT(local_tree, &l->tree, i);
    return i;
}

void local_instance_free(struct local_instances *l, struct local_instance *i)
{
    TREE_REMOVE(local_tree, &l->tree, i);
    ports_release(&l->ports, &i->id);
    arena_deinit(&i->spec_mem);
    arena_deinit(&i->ports_mem);
    arena_deinit(&i->network_mem);
    arena_deinit(&i->launch_mem);
    arena_deinit(&i->waits_mem);
    buf_deinit(&i->reason);
    buf_deinit(&i->refusal);
    buf_deinit(&i->last_exit);
    check_log_deinit(&i->check_log);
    uptime_deinit(&i->uptime);
    mem_free(i->previous_addr);
    mem_free(i);
}

void local_instances_deinit(struct local_instances *l)
{
    struct local_instance *i, *next;

    TREE_FOREACH_SAFE(i, local_tree, &l->tree, next)
    local_instance_free(l, i);
    ports_deinit(&l->ports);
}

const struct placement *local_slot_placement(const struct context *c,
                                             const struct local_instance *i)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);

    return s ? catalog_placement(s, &i->slot) : NULL;
}

const struct placement *local_own_placement(const struct context *c, const struct local_instance *i)
{
    const struct placement *p = local_slot_placement(c, i);

    return p && ulid_equal(&p->row.node, &c->self) && ulid_equal(&p->row.instance, &i->id) ? p
                                                                                           : NULL;
}

void local_instance_set_ports(struct local_instance *i, const struct bound_port *ports,
                              uint32_t ports_n)
{
    struct arena mem = {0};
    struct bound_port *copy = arena_array(&mem, ports_n, sizeof(*copy));

    for (uint32_t k = 0; k < ports_n; k++)
        copy[k] =
            (struct bound_port){.name = arena_bytes(&mem, ports[k].name), .port = ports[k].port};
    arena_deinit(&i->ports_mem);
    i->ports_mem = mem;
    i->ports = copy;
    i->ports_n = ports_n;
}

void local_instance_set_waits(struct local_instance *i, const struct bytes *names, uint32_t names_n)
{
    arena_reset(&i->waits_mem);
    struct bytes *copy = arena_array(&i->waits_mem, names_n, sizeof(*copy));

    for (uint32_t k = 0; k < names_n; k++)
        copy[k] = arena_bytes(&i->waits_mem, names[k]);
    i->waits_for = copy;
    i->waits_for_n = names_n;
}

void local_instance_load(struct local_instance *i, const struct instance *row,
                         const struct state *state)
{
    struct arena mem = {0};
    const struct instance_row *r = instance_decode(row, &mem);

    i->service = r->service;
    i->slot = instance_slot(row);
    i->epoch = r->epoch;
    i->state = r->state;
    i->known_at_start = true;
    i->needs_replacement = false;
    i->spec_id = r->spec;
    i->adopted_spec = r->started_ms && !r->waiting_for_n ? r->spec : (struct ulid){0};
    i->spec = version_spec(state, &r->service, &r->spec, &i->spec_mem);
    i->values_hash = r->values_hash;
    i->secrets_version = r->secrets_version;
    i->restart_stamp = r->restart_stamp;
    local_instance_set_ports(i, r->ports, r->ports_n);
    i->pid = r->pid;
    i->started_ok = r->state == INSTANCE_STATE_RUNNING && !r->below_min_up;
    if (i->started_ok)
        i->healthy_spec = r->spec;
    i->started_ms = r->started_ms;
    i->exit_status = r->exit_status;
    i->done = r->done;
    i->scheduled_run_ms = r->scheduled_ms;
    i->run_attempt = r->attempt;
    i->ended_ms = r->ended_ms;
    i->restarts = r->restarts;
    i->exits = r->exits;
    i->host_oom = r->host_oom;
    i->crashes = (struct crash_streak){
        .version = r->spec, .restart_stamp = r->restart_stamp, .count = r->crashes};
    buf_reset(&i->last_exit);
    buf_append(&i->last_exit, r->last_exit.data, r->last_exit.len);
    i->metrics.restarts = r->restarts;
    i->data_lineage = r->lineage;
    i->devices = r->devices;
    i->lease.fence = r->fence;
    net_attach_set(i, &r->network);
    local_instance_set_reason(i, BYTES_FMT, BYTES_ARG(r->reason));
    arena_deinit(&mem);
}

bool local_instance_load_spec(struct context *c, struct turn *t, struct local_instance *i)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);

    if (!s || !s->has_row || !service_has_spec(s))
        return false;
    i->restart_stamp = s->row.restart_stamp;
    i->on_fallback = false;
    if (!i->spec || !ulid_equal(&i->spec_id, &s->row.spec))
        local_instance_load_version(t, i, &s->row.spec);
    return i->spec != NULL;
}

void local_instance_load_version(struct turn *t, struct local_instance *i, const struct ulid *spec)
{
    arena_reset(&i->spec_mem);
    i->unstartable = false; /* that applied to the previous version */
    i->spec_id = *spec;
    i->spec = version_spec(t->state, &i->service, spec, &i->spec_mem);
}

void local_instance_set_reason(struct local_instance *i, const char *format, ...)
{
    struct arena mem = {0};
    va_list args;

    va_start(args, format);
    struct bytes line = wire_text_format(&mem, INSTANCE_ROW_REASON_MAX, format, args);
    va_end(args);
    buf_reset(&i->reason);
    buf_append(&i->reason, line.data, line.len);
    arena_deinit(&mem);
}

bool local_instance_is_stable(const struct context *c, const struct local_instance *i, bool runs)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);

    if (!s || s->undecodable || name_refs_has_dep_edges(&c->catalog, s) || !i->spec ||
        i->scheduled_run_ms || i->needs_replacement || i->being_replaced || i->flap.damped ||
        !ulid_is_zero(&i->data_lineage) || i->spec->partition != PARTITION_AVAILABLE ||
        spec_is_stateful(i->spec) || spec_uses_variable(i->spec, "endpoint") ||
        (i->spec->files_n && spec_uses_variable(i->spec, "slot")) ||
        stack_holds_cover(c->catalog.state, i->spec))
        return false;
    if (i->phase == PHASE_IDLE)
        return i->state != INSTANCE_STATE_PENDING &&
               (!runs || ulid_equal(&i->spec_id, &s->row.spec));
    return runs && i->phase != PHASE_ENDING && i->rebind == REBIND_NONE &&
           ulid_equal(&i->spec_id, &s->row.spec) && i->restart_stamp == s->row.restart_stamp;
}

static void encode_row(struct buf *out, const struct context *c, const struct local_instance *i)
{
    struct bytes bound = rebind_bound_addr(c, i), advertised = rebind_advertised_addr(c, i);
    struct instance_row row = {
        .service = i->service,
        .slot = slot_bytes(&i->slot),
        .spec = i->spec_id,
        .state = file_watch_delays_stop(i) ? INSTANCE_STATE_STOPPING : i->state,
        .addr = advertised,
        .bind_addr = bytes_equal(bound, advertised) ? (struct bytes){0} : bound,
        .ports = i->ports,
        .ports_n = i->ports_n,
        .pid = i->pid,
        .started_ms = i->started_ms,
        .restarts = i->restarts,
        .exits = i->exits,
        .crashes = crash_streak_count(i),
        .host_oom = i->host_oom && !instance_state_has_process(i->state),
        .epoch = i->epoch,
        .values_hash = i->values_hash,
        .secrets_version = i->secrets_version,
        .restart_stamp = i->restart_stamp,
        .reason = buf_bytes(&i->reason),
        .exit_status = i->exit_status,
        .waiting_for = i->waits_for,
        .waiting_for_n = i->waits_for_n,
        .relinquished = i->needs_replacement || i->being_replaced,
        .being_replaced = i->being_replaced,
        .below_min_up = i->state == INSTANCE_STATE_RUNNING && !i->started_ok,
        .failed_checks = i->state == INSTANCE_STATE_STARTING ? i->failed_checks : 0,
        .flapping = flap_is_flapping(&i->flap),
        .yielding = i->step_down.published,
        .config_error = i->unstartable,
        .done = i->done,
        .scheduled_ms = i->scheduled_run_ms,
        .attempt = i->run_attempt,
        .ended_ms = i->ended_ms,
        .devices = i->devices,
        .lineage = i->data_lineage,
        .fence = i->lease.fence,
        .awaits_predecessor = i->lease.awaits_previous,
        .unreachable_dep = i->unreachable_dep,
        .network = i->network,
    };

    if (row.crashes)
        row.last_exit = buf_bytes(&i->last_exit);
    if (i->preflight.failed && !ulid_equal(&i->preflight.version, &i->spec_id)) {
        row.refused_version = i->preflight.version;
        row.refusal = buf_bytes(&i->refusal);
    }
    if (i->routing.reported)
        row.blocker = i->routing.on_loopback ? BLOCKER_LOOPBACK_ONLY : BLOCKER_NOT_LISTENING;
    instance_row_encode(out, &row);
}

void local_instance_publish(struct context *c, struct turn *t, const struct local_instance *i)
{
    struct buf key = {0}, value = {0};

    instance_key_put(&key, &c->self, &i->id);
    encode_row(&value, c, i);
    (void)context_put(c, t, TABLE_ID_INSTANCE, buf_bytes(&key), buf_bytes(&value), /* major= */ 0);
    buf_deinit(&key);
    buf_deinit(&value);
    app_token_sync(c, t, i);
}

void local_instance_delete_row(struct context *c, struct turn *t, const struct local_instance *i)
{
    struct buf key = {0};

    instance_key_put(&key, &c->self, &i->id);
    (void)context_delete(c, t, TABLE_ID_INSTANCE, buf_bytes(&key), /* major= */ 0);
    buf_deinit(&key);
}

static void print_intent_name(struct buf *out, const struct ulid *id)
{
    buf_str(out, INTENT_PREFIX);
    buf_str(out, ulid_text(id).s);
}

void start_intent_put(struct turn *t, const struct local_instance *i)
{
    struct buf name = {0};

    print_intent_name(&name, &i->id);
    state_put_local(t->state, buf_bytes(&name), ulid_bytes(&i->service));
    buf_deinit(&name);
}

void start_intent_delete(struct turn *t, const struct local_instance *i)
{
    struct buf name = {0};

    print_intent_name(&name, &i->id);
    state_put_local(t->state, buf_bytes(&name), (struct bytes){0});
    buf_deinit(&name);
}

bool start_intent_parse(struct bytes name, struct ulid *ret_instance)
{
    struct bytes prefix = bytes_str(INTENT_PREFIX);

    return name.len > prefix.len && bytes_equal(bytes_of(name.data, prefix.len), prefix) &&
           ulid_parse(ret_instance, bytes_of(name.data + prefix.len, name.len - prefix.len)) == 0;
}

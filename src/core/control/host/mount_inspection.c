#include "core/control/host/mount_inspection.h"

#include "core/control/common/context.h"
#include "core/control/placement/slot_data.h"
#include "core/state/journal.h"
#include "core/wire/mount_traits.h"

void mount_inspection_start(struct turn *t, uint64_t number, struct bytes directory,
                            const struct container_spec *container)
{
    struct buf encoded = {0};

    run_intent_encode(&encoded, &(struct run_intent){.container = *container});
    effects_add(t->out, &(struct effect){.kind = EFFECT_MOVE_DATA,
                                         .move_data = {.number = number,
                                                       .pass = DATA_PASS_INSPECT,
                                                       .service = directory,
                                                       .slot = bytes_str("0"),
                                                       .user = bytes_str("root"),
                                                       .probe = buf_bytes(&encoded)}});
    buf_deinit(&encoded);
}

void mount_inspection_tick(struct context *c, struct turn *t, struct local_instance *i)
{
    if (i->phase != PHASE_IDLE || i->inspection_id || !mount_has_writable_file(i->spec))
        return;
    const struct placement *p = local_slot_placement(c, i);

    /* Tracked data moves with its slot, or data_dirs.h reports it. */
    if (!p || ulid_is_zero(&p->row.node) || ulid_equal(&p->row.node, &c->self) ||
        slot_data_is_tracked(i->spec))
        return;
    i->inspection_id = ++c->last_transfer_id;
    mount_inspection_start(t, i->inspection_id, spec_data_dir(i->spec), &i->spec->container);
}

static void report_files(const struct context *c, struct turn *t, const struct service_spec *spec,
                         struct bytes result)
{
    struct mount_report report;
    struct wire_error err;

    if (mount_report_decode(&report, result, &t->out->mem, &err) != 0)
        return;
    for (uint32_t k = 0; k < report.files_n; k++) {
        const char *text = arena_printf(&t->out->mem,
                                        "continues without its writes to " BYTES_FMT
                                        ", which " BYTES_FMT " keeps in " BYTES_FMT,
                                        BYTES_ARG(report.files[k].target),
                                        BYTES_ARG(node_name(&c->catalog, &c->self)),
                                        BYTES_ARG(report.files[k].path));

        journal_add(t->journal, t->wall_us / KITH_MS, "data-aside", spec->name, "%s", text);
        effect_log(t->out, LOG_WARN_, BYTES_FMT " %s", BYTES_ARG(spec->name), text);
    }
}

void mount_inspection_on_result(const struct local_instances *locals, const struct context *c,
                                struct turn *t, const struct event_data_moved *e)
{
    struct local_instance *i;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(locals))
    {
        if (i->inspection_id && i->inspection_id == e->number && i->spec)
            report_files(c, t, i->spec, e->result);
    }
}

#include "core/control/requests/mount_requests.h"

#include "core/control/catalog/tags.h"
#include "core/control/common/context.h"
#include "core/control/stacks/stack_rows.h"
#include "core/wire/task_flags.h"

static void send_report(struct turn *t, const struct host_query *query,
                        const struct mount_report *report)
{
    struct buf out = {0};

    mount_report_encode(&out, report);
    host_query_reply(t, query, WIRE_MOUNT_REPORT, buf_bytes(&out));
    buf_deinit(&out);
}

static bool is_eligible(const struct context *c, const struct service_spec *spec)
{
    const struct member *self = members_get(c->catalog.members, &c->self);
    const struct volume *v = volumes_find_pinning(&c->catalog, spec);

    return self && tags_allow_service(self, spec) &&
           (v ? ulid_equal(volume_destination(v), &c->self) : !drains_has(&c->drains, &c->self));
}

/* Never uses the request's dir_name, which could name the data of another stack. */
static struct bytes find_directory(const struct context *c, const struct turn *t,
                                   const struct service_spec *spec, struct arena *mem)
{
    const struct service *s = catalog_find_current(&c->catalog, spec->name);
    const struct service_spec *current = s ? target_spec(&c->catalog, s) : NULL;
    struct stack_row stack;

    if (current && bytes_equal(current->stack.name, spec->stack.name))
        return spec_data_dir(current);
    if (!stack_row_get(t->state, STACK_ITSELF, spec->stack.name, &stack, mem))
        stack.id = (struct ulid){0};
    return stack_data_name(spec->name, &stack.id, mem);
}

void mount_requests_start(const struct context *c, struct turn *t, uint64_t id,
                          const struct service_spec *spec)
{
    uint64_t number =
        id | TASK_FLAG(INSPECTS_MOUNTS) | (is_eligible(c, spec) ? TASK_FLAG(IS_ELIGIBLE) : 0);
    struct bytes directory = find_directory(c, t, spec, &t->out->mem);
    struct buf encoded = {0};

    run_intent_encode(&encoded, &(struct run_intent){.container = spec->container});
    effects_add(t->out, &(struct effect){.kind = EFFECT_MOVE_DATA,
                                         .move_data = {.number = number,
                                                       .pass = DATA_PASS_INSPECT,
                                                       .service = directory,
                                                       .slot = bytes_str("0"),
                                                       .user = bytes_str("root"),
                                                       .probe = buf_bytes(&encoded)}});
    buf_deinit(&encoded);
}

void mount_requests_inspect(struct host_queries *queries, struct context *c, struct turn *t,
                            const struct incoming *in, bool forwarded)
{
    struct host_query query = host_query_begin(queries, in, forwarded);
    struct inspect_mounts request;
    struct arena mem = {0};
    struct wire_error err;

    if (inspect_mounts_decode(&request, in->payload, &mem, &err) != 0)
        host_query_fail(t, &query, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
    else if (members_feature_level(c->catalog.members) < FEATURE_MOUNTS)
        host_query_fail(t, &query, FAIL_CODE_REJECTED,
                        "some hosts run a version that cannot inspect mounts: upgrade them first");
    else if (!request.spec)
        send_report(t, &query, &(struct mount_report){.places_by_paths = true});
    else if (host_query_route_host(queries, c, t, in, &query, &request.node, WIRE_INSPECT_MOUNTS) &&
             host_query_register(queries, c, t, &query))
        mount_requests_start(c, t, query.id, request.spec);
    arena_deinit(&mem);
}

uint64_t mount_requests_result_id(const struct event_data_moved *e)
{
    return (e->number & TASK_FLAG(INSPECTS_MOUNTS))
               ? e->number & ~(TASK_FLAG(INSPECTS_MOUNTS) | TASK_FLAG(IS_ELIGIBLE))
               : 0;
}

const struct mount_report *mount_requests_read_result(const struct event_data_moved *e,
                                                      struct arena *mem)
{
    struct mount_report *report = arena_alloc(mem, sizeof(*report));
    struct wire_error err;

    if (e->why.len || mount_report_decode(report, arena_bytes(mem, e->result), mem, &err) != 0)
        return NULL;
    report->eligible = (e->number & TASK_FLAG(IS_ELIGIBLE)) != 0;
    return report;
}

bool mount_requests_on_result(struct host_queries *queries, struct turn *t,
                              const struct event_data_moved *e)
{
    struct host_query query;

    if (!host_query_take(queries, mount_requests_result_id(e), &query))
        return false;
    const struct mount_report *report = mount_requests_read_result(e, &t->out->mem);

    if (report)
        send_report(t, &query, report);
    else
        host_query_fail(t, &query, FAIL_CODE_REJECTED, "cannot inspect the mounts: " BYTES_FMT,
                        BYTES_ARG(e->why));
    return true;
}

#include "core/control/commands/image_update.h"

#include "core/control/catalog/versions.h"
#include "core/control/commands/cmd_txn.h"
#include "core/control/commands/rehearsal_gate.h"
#include "core/control/commands/release_drift.h"
#include "core/control/control_internal.h"
#include "core/control/stacks/bundles.h"
#include "core/control/stacks/stack_rows.h"
#include "core/wire/image_reference.h"

#define AUTHOR "auto-update"

const char *image_update_begin(struct image_update *u, struct bytes stack)
{
    const struct catalog *c = &u->control->context.catalog;
    const struct state *state = u->turn->state;

    u->live = release_read_target(state, stack, u->mem);
    if (!u->live || u->live->stage != RELEASE_STAGE_LIVE ||
        !sources_get(&u->source, state, stack, &u->live->id, u->mem))
        return "the stack has no live release with a source";
    if (u->source.inherited)
        return "the stack was rolled back";
    const char *drift = release_drift_describe(c, state, u->live, &u->source, u->mem);

    u->specs = arena_array(u->mem, u->live->services_n, sizeof(*u->specs));
    for (uint32_t k = 0; !drift && k < u->live->services_n; k++) {
        const struct release_service *e = &u->live->services[k];
        const struct service *s = catalog_find_current(c, e->name);
        bool runs = s && service_exists(c, s) && s->row.desired != DESIRED_STOPPED &&
                    e->role != RELEASE_ROLE_REMOVED;

        if (!runs && e->role != RELEASE_ROLE_MIGRATION)
            continue;
        /* A failed release leaves its migration behind. */
        const struct service_spec *spec = e->role == RELEASE_ROLE_MIGRATION
                                              ? version_spec(state, &e->id, &e->version, u->mem)
                                              : target_spec(c, s);

        if (!spec)
            return "a version of the live release is missing";
        wire_copy(u->mem, &service_spec_struct, &u->specs[u->specs_n], spec);
        u->specs[u->specs_n++].count = runs ? s->count.count : e->count;
    }
    return drift;
}

static bool runs_image(const struct service_spec *spec, const struct image_metadata *image)
{
    return bytes_equal(spec->container.image, image->reference);
}

bool image_update_covers(const struct image_update *u, const struct update_schedule *schedule,
                         const struct image_metadata *image)
{
    if (image->pushed.len || image_reference_is_pushed(image->reference) ||
        image_reference_is_layout(image->reference) || image_reference_digest(image->reference).len)
        return false;
    for (uint32_t k = 0; k < u->specs_n; k++) {
        bool is_selected = !schedule->services_n;

        for (uint32_t j = 0; j < schedule->services_n; j++)
            is_selected |= bytes_equal(schedule->services[j], u->specs[k].stack.service);
        if (is_selected && runs_image(&u->specs[k], image))
            return true;
    }
    return false;
}

/* The specifications have the settings of the current image merged in. */
static bool has_same_settings(const struct image_metadata *current, struct image_metadata next)
{
    next.digest = current->digest;
    next.resolved_ms = current->resolved_ms;
    next.platforms = current->platforms;
    next.platforms_n = current->platforms_n;
    return wire_equal(&image_metadata_struct, current, &next);
}

static const char *submit_release(struct image_update *u, const struct apply *request)
{
    struct bytes stack = u->live->stack;
    struct envelope envelope = {.kind = WIRE_APPLY, .lane = WIRE_LANE_CLIENT};
    struct incoming in = {.who = {.kind = PRINCIPAL_KIND_OPERATOR, .name = bytes_str(AUTHOR)},
                          .envelope = &envelope,
                          .from = bytes_str("schedule")};
    struct buf payload = {0};
    const char *why = NULL;

    /* The authorizer decodes it, and so checks its bounds. */
    wire_encode_unchecked(&payload, &apply_struct, request);
    in.payload = buf_bytes(&payload);
    bool is_allowed = authorizer_check_as(
        u->control, u->turn, &in,
        bytes_str(arena_printf(u->mem, ROLEBOOK_DEPLOY BYTES_FMT, BYTES_ARG(stack))));

    /* Like the step of a batch, it keeps the isolation, claims and logins that its first author was given. */
    in.permissions = NULL;
    in.payload = (struct bytes){0};
    if (is_allowed)
        command_run_apply(u->control, u->turn, &in, request, &(struct command_meta){0});
    else
        why = "a deploy token may not release it";
    if (!why && !release_read(u->turn->state, stack, &request->id, u->mem))
        why = arena_printf(u->mem, "the command %s was refused", ulid_text(&request->id).s);
    keys_wipe(payload.data, payload.len);
    buf_deinit(&payload);
    return why;
}

static struct deployment describe_deployment(const struct image_update *u,
                                             const struct image_metadata *current,
                                             const struct image_metadata *next)
{
    struct image_metadata *images = arena_array(u->mem, u->source.images_n, sizeof(*images));
    struct stack_row stack = {0};

    (void)stack_row_get(u->turn->state, STACK_ITSELF, u->live->stack, &stack, u->mem);
    for (uint32_t k = 0; k < u->source.images_n; k++)
        images[k] = u->source.images[k];
    images[current - u->source.images] = *next;
    images[current - u->source.images].resolved_ms = u->turn->wall_us / KITH_MS;
    return (struct deployment){.stack = u->live->stack,
                               .origin = stack.origin,
                               .images = images,
                               .images_n = u->source.images_n,
                               .commit = u->live->commit,
                               .repeats = u->live->id};
}

const char *image_update_release(struct image_update *u, const struct image_metadata *current,
                                 const struct image_metadata *next, struct ulid *ret)
{
    if (!has_same_settings(current, *next))
        return "it has other volumes, ports, or another health check or stop signal";
    if (rehearsal_gate_is_on(u->turn->state, u->live->stack, u->mem))
        return "the stack requires a rehearsal";
    struct deployment deployment = describe_deployment(u, current, next);
    struct service_spec *specs = arena_array(u->mem, u->specs_n, sizeof(*specs));
    struct bundle *bundles = arena_array(u->mem, u->specs_n, sizeof(*bundles));
    const char *why = NULL;

    for (uint32_t k = 0; k < u->specs_n && !why; k++) {
        specs[k] = u->specs[k];
        if (runs_image(&specs[k], current))
            specs[k].container.digest = next->digest;
        why = bundles_open(&bundles[k], &u->control->context, u->turn->state, &specs[k], u->mem);
    }
    deployment.bundles = bundles;
    deployment.bundles_n = u->specs_n;
    *ret = turn_present_ulid(u->turn);
    if (!why)
        why = submit_release(
            u, &(struct apply){
                   .id = *ret, .specs = specs, .specs_n = u->specs_n, .deployment = &deployment});
    for (uint32_t k = 0; k < u->specs_n; k++)
        bundles_wipe(&bundles[k]);
    return why;
}

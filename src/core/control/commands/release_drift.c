#include "core/control/commands/release_drift.h"

#include "core/control/catalog/service_status.h"
#include "core/control/catalog/versions.h"
#include "core/control/commands/new_version.h"
#include "core/control/stacks/serving.h"

static bool has_digest(const struct stack_row *source, struct bytes digest)
{
    for (uint32_t k = 0; k < source->images_n; k++) {
        if (bytes_equal(source->images[k].digest, digest))
            return true;
    }
    return !digest.len;
}

static bool runs_version(const struct catalog *c, const struct state *state,
                         const struct release_service *e, const struct service *s,
                         struct arena *mem)
{
    const struct service_spec *released = version_spec(state, &e->id, &e->version, mem);
    struct service_spec expected;

    if (!released)
        return false;
    expected = *released;
    (void)new_version_keep_protection(c, &expected, s, mem);
    return new_version_specs_equal(&expected, target_spec(c, s));
}

const char *release_drift_describe(const struct catalog *c, const struct state *state,
                                   const struct release_row *r, const struct stack_row *source,
                                   struct arena *mem)
{
    for (uint32_t k = 0; k < r->services_n; k++) {
        const struct release_service *e = &r->services[k];
        const struct service *s = catalog_find_current(c, e->name);
        bool is_untouched = e->role == RELEASE_ROLE_UNTOUCHED;
        const char *how = NULL;

        /* A rollback leaves untouched what it keeps, and a deploy what is not in its source. */
        if (e->role == RELEASE_ROLE_REMOVED || (s && s->row.migrates_for) ||
            (is_untouched && (!source->inherited || e->was_stopped)))
            continue;
        if (!s || !service_exists(c, s))
            how = "was removed";
        else if (s->row.desired == DESIRED_STOPPED)
            how = "was stopped";
        else if (!runs_version(c, state, e, s, mem))
            how = "runs another version";
        else if (!has_digest(source, target_spec(c, s)->container.digest))
            how = "has kept a later image";
        if (how)
            return arena_printf(mem, "the stack differs from release %u: " BYTES_FMT " %s",
                                r->number, BYTES_ARG(e->name), how);
    }
    return NULL;
}

void release_drift_undo_protection(const struct catalog *c, struct service_spec *spec,
                                   struct arena *mem)
{
    const struct service *s = catalog_find_current(c, spec->name);
    const struct release_row *r = release_read_target(c->state, spec->stack.name, mem);
    const struct release_service *e = release_find_service(r, spec->name);

    if (!s || !e || r->stage != RELEASE_STAGE_LIVE)
        return;
    const struct service_spec *live = serving_find_held_retention(c, s, mem),
                              *failed = version_spec(c->state, &s->id, &s->row.spec, mem);

    if (!live && new_version_is_unproven(c->state, r->stack, s, &s->row.spec, mem))
        live = version_spec(c->state, &e->id, &e->version, mem);
    if (!live || !failed)
        return;
    struct service_spec proven = *live;

    (void)new_version_keep_additions(c, &proven, failed, mem);
    if (proven.backup && spec->backup && failed->backup &&
        wire_equal(&backup_spec_struct, spec->backup, failed->backup))
        spec->backup = proven.backup;
    if (proven.copies && spec->copies && failed->copies &&
        wire_equal(&copies_spec_struct, spec->copies, failed->copies))
        spec->copies = proven.copies;
}

void release_drift_mark_variables(struct stack_variables stored, const struct state *state,
                                  const struct stack_row *source, struct arena *mem)
{
    struct releases all = stored.count && source->name.len ? releases_read(state, source->name, mem)
                                                           : (struct releases){0};
    struct stack_row other;

    for (uint32_t k = 0; k < all.count; k++) {
        const struct release_row *r = &all.items[k];

        if ((!source->inherited && !release_is_withdrawn(r)) ||
            !sources_get(&other, state, r->stack, &r->id, mem))
            continue;
        for (struct variable_info *v = stored.items; v < stored.items + stored.count; v++) {
            if (!v->reverted_release && sources_has_variable(&other, v->stamp) &&
                !sources_has_variable(source, v->stamp))
                v->reverted_release = r->number;
        }
    }
}

const char *release_drift_describe_variables(const struct state *state,
                                             const struct stack_row *source, struct arena *mem)
{
    struct stack_variables stored = stack_variables_list(state, source->name, mem);

    release_drift_mark_variables(stored, state, source, mem);
    for (const struct variable_info *v = stored.items; v < stored.items + stored.count; v++) {
        if (v->reverted_release)
            return arena_printf(mem,
                                "the stored value of " BYTES_FMT
                                " was taken back with release %u, and has not been set again",
                                BYTES_ARG(v->name), v->reverted_release);
    }
    return NULL;
}

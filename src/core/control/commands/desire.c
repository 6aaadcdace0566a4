#include "core/control/commands/desire.h"

#include "core/control/catalog/mentions.h"
#include "core/control/catalog/names.h"
#include "core/control/commands/stay.h"
#include "core/control/commands/validate.h"
#include "core/control/control_internal.h"
#include "core/control/placement/hold.h"
#include "core/control/placement/removal.h"

uint64_t desire_stamp(const struct draft *r, const struct service *s)
{
    uint64_t stamp = 0;

    for (unsigned k = 0; k < 8; k++)
        stamp = stamp << 8 | r->id.b[k];
    return stamp > s->row.restart_stamp ? stamp : s->row.restart_stamp + 1;
}

void desire_set(struct draft *r, const struct ulid *id, enum desired desired)
{
    const struct service *s = catalog_get(&r->control->context.catalog, id);
    struct service_row row = s->row;

    row.name = arena_bytes(&r->mem, s->row.name);
    row.spec = service_applied(s);
    if (desired == DESIRED_RUNNING && row.desired != DESIRED_RUNNING)
        row.restart_stamp = desire_stamp(r, s);
    row.desired = desired;
    draft_put_service(r, id, &row);
}

void desire_create(struct draft *r, const struct service_spec *spec, const struct ulid *id,
                   const struct ulid *spec_id, enum desired desired)
{
    struct service_row row = {.name = spec->name, .spec = *spec_id, .desired = desired};
    struct service_spec own = *spec;

    /* Never adopt another service's data. deploy.c names the directory for stacks. */
    if (!own.stack.name.len)
        own.folder = (struct bytes){0};
    draft_put_spec(r, id, spec_id, &own);
    draft_put_count(r, id, spec->count, spec->every_host);
    draft_put_name(r, spec->name, id, /* renamed= */ false);
    draft_put_service(r, id, &row);
    draft_say(r, "created", spec->name);
}

/* ---- stop and remove ---- */

/* Returns the number of data directories dropped. */
static uint32_t purge(struct draft *r, struct bytes name)
{
    uint32_t folders = stay_drop_all(r, name);

    if (folders) {
        buf_printf(&r->text, " with %u data director%s", folders, folders == 1 ? "y" : "ies");
        r->altered.lasting = "it removed data";
    }
    return folders;
}

/* Returns a service that was created with the same name during a partition and lost the name, or NULL. Services that
 * were renamed to this name are excluded, because they have their own history. */
static const struct service *twin_of(const struct catalog *c, struct bytes name)
{
    const struct mention *m = mentions_first(c, name);

    while (m && !(bytes_equal(m->service->row.name, name) && service_is_alias(c, m->service) &&
                  !names_next_former(c, &m->service->id, &(struct bytes){0})))
        m = mentions_next(m);
    return m ? m->service : NULL;
}

/* The duplicates would become active once the name is free. */
static void remove_twins(struct draft *r, struct bytes name)
{
    const struct catalog *c = &r->control->context.catalog;

    for (const struct service *twin = twin_of(c, name), *next; twin; twin = next) {
        desire_remove_now(r, twin);
        next = twin_of(c, name);
        if (next == twin) /* nothing can be deleted while the clock is ahead */
            break;
    }
}

/* Tells the user where a renamed service's data stays. After the removal, the data cannot be found by the service's
 * last name. */
static void say_folder(struct draft *r, const struct ulid *id, struct bytes name)
{
    const struct catalog *c = &r->control->context.catalog;
    const struct service_spec *spec = service_spec(c, catalog_get(c, id));

    if (spec && hold_counts(spec) && !spec->stack.name.len &&
        !bytes_equal(spec_data_dir(spec), name))
        buf_printf(&r->text,
                   " (its data stays under its original name: `kith rm --purge " BYTES_FMT "`)",
                   BYTES_ARG(spec_data_dir(spec)));
}

static void end_one(struct draft *r, struct ulid id, const struct change *request)
{
    struct context *c = &r->control->context;
    struct bytes name = arena_bytes(&r->mem, catalog_get(&c->catalog, &id)->row.name);
    bool remove = request->kind == COMMAND_KIND_RM;

    draft_say(r, remove ? "removes" : "stops", name);
    if (remove && request->purge)
        (void)purge(r, name);
    else if (remove)
        say_folder(r, &id, name);
    if (remove)
        remove_twins(r, name);
    desire_set(r, &id, remove ? DESIRED_REMOVED : DESIRED_STOPPED);
    if (remove && request->force)
        removal_now(c, r->turn, &id, name);
}

static void say_users(struct draft *r, struct graph_ids users)
{
    size_t named = 0;

    for (size_t k = 0; k < users.count; k++) {
        struct bytes name = catalog_get(&r->control->context.catalog, &users.ids[k])->row.name;

        if (validate_may(r->in->rights, ACCESS_RIGHT_SEE, name))
            buf_printf(&r->text, "%s " BYTES_FMT, named++ ? "," : "", BYTES_ARG(name));
    }
    if (named < users.count)
        buf_printf(&r->text, "%s services that you may not see", named ? " and" : "");
}

static bool is_blocked(const struct draft *r, const struct service *s, struct graph_ids users)
{
    const struct catalog *c = &r->control->context.catalog;

    for (size_t k = 0; k < users.count; k++) {
        if (validate_user_blocks(c, r->in->rights, catalog_get(c, &users.ids[k]), s))
            return true;
    }
    return false;
}

bool desire_end(struct draft *r, const struct service *s, const struct change *request)
{
    bool remove = request->kind == COMMAND_KIND_RM;
    struct graph_ids users = validate_users(&r->control->context.catalog, s, remove, &r->mem);
    struct ulid id = s->id;

    if (!request->cascade && !(remove && request->force) && is_blocked(r, s, users)) {
        buf_str(&r->text, "needed by");
        say_users(r, users);
        buf_str(&r->text, ": stop or remove these first, or include them with --cascade");
        return false;
    }
    for (size_t k = 0; request->cascade && k < users.count; k++) {
        if (r->services_n + 1 < COMMAND_ROW_SERVICES_MAX_ITEMS)
            draft_service(r, &users.ids[k]);
        end_one(r, users.ids[k], request);
    }
    end_one(r, id, request);
    if (users.count && !request->cascade) {
        buf_str(&r->text, "; warning: it is still needed by");
        say_users(r, users);
    }
    return true;
}

/* Deletes a duplicate service, a name without a service, or rows that this version cannot read. */
static bool force_remains(struct draft *r, struct bytes word)
{
    struct context *c = &r->control->context;
    struct ulid id;
    bool named = names_find(&c->catalog.names, word, &id);

    if (!named && (ulid_parse(&id, word) || !catalog_get(&c->catalog, &id)))
        return false;
    const struct service *s = catalog_get(&c->catalog, &id);
    struct bytes name = s && s->known ? arena_bytes(&r->mem, s->row.name) : word;

    draft_service(r, &id);
    draft_say(r, "removes all remaining rows of", word);
    r->altered.lasting = "it removed rows that belonged to no valid service";
    removal_now(c, r->turn, &id, name);
    return true;
}

bool desire_end_remains(struct draft *r, const struct change *request)
{
    bool forced = request->force && force_remains(r, request->service);

    if (!forced)
        draft_say(r, "removes what is left of", request->service);
    return (request->purge && purge(r, request->service) > 0) || forced;
}

void desire_remove_now(struct draft *r, const struct service *s)
{
    struct ulid id = s->id;

    removal_now(&r->control->context, r->turn, &id, arena_bytes(&r->mem, s->row.name));
}

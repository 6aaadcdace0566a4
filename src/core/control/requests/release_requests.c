/* `kith releases` and `kith release show`. */
#include "core/control/catalog/versions.h"
#include "core/control/commands/new_version.h"
#include "core/control/common/reply.h"
#include "core/control/control_internal.h"
#include "core/control/stacks/release_rows.h"
#include "core/control/stacks/stack_rows.h"
#include "core/control/stacks/start_order.h"
#include "core/wire/gen/request_handlers.h"

struct listing {
    const struct catalog *catalog;
    const struct state *state;
    struct releases all;
    struct arena *mem;
};

static bool is_migrating(const struct listing *l, const struct release_row *r)
{
    for (uint32_t k = 0; k < r->services_n; k++) {
        const struct service *s = catalog_find_current(l->catalog, r->services[k].name);

        if (s && r->services[k].role == RELEASE_ROLE_MIGRATION &&
            !start_order_has_completed(l->catalog, s))
            return true;
    }
    return false;
}

static const char *describe_state(const struct listing *l, const struct release_row *r)
{
    bool is_newest = r == l->all.items;

    if (r->stage == RELEASE_STAGE_LIVE)
        return r == releases_find_live(&l->all) ? "live" : "replaced";
    if (r->stage == RELEASE_STAGE_ROLLING && is_newest)
        return is_migrating(l, r) ? "migrating" : "rolling";
    if (r->stage == RELEASE_STAGE_ROLLING)
        return "superseded";
    if (r->stage == RELEASE_STAGE_FAILING && is_newest)
        return "failing";
    return r->failed_service.len ? "failed" : "cancelled";
}

static const char *describe_drift(const struct listing *l, const struct release_service *e,
                                  const struct service_spec *spec)
{
    const struct service *s = catalog_find_current(l->catalog, e->name);

    if (e->role == RELEASE_ROLE_REMOVED || (s && s->row.migrates_for))
        return "";
    if (!s || !service_exists(l->catalog, s))
        return "removed";
    if (!spec || !new_version_specs_equal(spec, target_spec(l->catalog, s)))
        return "another version";
    if (s->row.desired == DESIRED_STOPPED)
        return e->role == RELEASE_ROLE_UNTOUCHED && e->was_stopped ? "" : "stopped";
    return s->autoscaled || s->count.count == e->count ? "" : "scaled";
}

static bool stays_on_version(const struct listing *l, const struct release_service *e)
{
    const struct service *s = catalog_find_current(l->catalog, e->name);

    return e->role == RELEASE_ROLE_DEPLOYED && release_service_is_changed(e) && s &&
           service_is_active(l->catalog, s) && ulid_equal(&s->row.spec, &e->version) &&
           !start_order_is_finished_task(l->catalog, s);
}

static void describe_services(const struct listing *l, const struct release_row *r,
                              struct release_info *ret)
{
    struct release_service_info *services = arena_array(l->mem, r->services_n, sizeof(*services));
    struct bytes *drifted = arena_array(l->mem, r->services_n, sizeof(*drifted));
    struct bytes *kept = arena_array(l->mem, r->services_n, sizeof(*kept));
    bool should_run = r == releases_find_live(&l->all) && !release_is_open(l->all.items) &&
                      !realm_why_stack_is_read_only(l->state, r->stack, l->mem);
    bool was_reverted = r == l->all.items && r->stage == RELEASE_STAGE_FAILED && r->fallback;

    for (uint32_t k = 0; k < r->services_n; k++) {
        const struct release_service *e = &r->services[k];
        const struct service_spec *spec = version_spec(l->state, &e->id, &e->version, l->mem);

        services[k] = (struct release_service_info){
            .service = e->name,
            .name = spec ? spec->stack.service : e->name,
            .role = e->role,
            .version = e->version,
            .changed = release_service_is_changed(e),
            .count = e->count,
            .drift = bytes_str(should_run ? describe_drift(l, e, spec) : "")};
        if (spec) {
            services[k].image = spec->container.image;
            services[k].digest = spec->container.digest;
        }
        if (services[k].drift.len)
            drifted[ret->drifted_n++] = services[k].name;
        if (was_reverted && stays_on_version(l, e))
            kept[ret->kept_n++] = services[k].name;
    }
    ret->services = services;
    ret->drifted = drifted;
    ret->kept = kept;
}

static struct release_info describe_release(const struct listing *l, const struct release_row *r,
                                            bool with_services)
{
    struct release_info info = {.name = bytes_str(releases_name(&l->all, r, l->mem)),
                                .id = r->id,
                                .stage = r->stage,
                                .state = bytes_str(describe_state(l, r)),
                                .created_ms = hlc_wall_us(r->hlc) / KITH_MS,
                                .ended_ms = r->ended_ms,
                                .author = r->author,
                                .commit = r->commit,
                                .description = r->description,
                                .fallback = r->fallback,
                                .failed_service = r->failed_service,
                                .failed_instance = r->failed_instance,
                                .failure = r->failure,
                                .blocker = r->blocker,
                                .changes = r->changes,
                                .changes_n = r->changes_n,
                                .omitted_changes = r->omitted_changes,
                                .services_n = with_services ? r->services_n : 0};

    if (release_is_open(r) && r != l->all.items)
        info.superseded_by = bytes_str(releases_name(&l->all, r - 1, l->mem));
    if (with_services || r == l->all.items || r == releases_find_live(&l->all))
        describe_services(l, r, &info);
    return info;
}

static void send_releases(const struct listing *l, struct turn *t, const struct incoming *in,
                          const struct release_row *only)
{
    struct release_info *infos = arena_array(l->mem, l->all.count, sizeof(*infos));
    struct release_list response = {.releases = infos};
    struct buf out = {0};

    for (uint32_t k = 0; k < l->all.count && k < RELEASE_LIST_RELEASES_MAX_ITEMS; k++) {
        if (!only || only == &l->all.items[k])
            infos[response.releases_n++] = describe_release(l, &l->all.items[k], only != NULL);
    }
    release_list_encode(&out, &response);
    reply_send(t, in, WIRE_RELEASE_LIST, &out);
    buf_deinit(&out);
}

void release_requests_list(struct control *c, struct turn *t, const struct incoming *in)
{
    struct get_releases request;
    struct stack_row stack;
    struct arena mem = {0};
    struct wire_error err;

    if (get_releases_decode(&request, in->payload, /* mem= */ NULL, &err)) {
        reply_malformed(t, in, &err);
        return;
    }
    struct listing l = {&c->context.catalog, t->state, releases_read(t->state, request.stack, &mem),
                        &mem};
    const struct release_row *only = releases_resolve(&l.all, request.release, &mem);

    if (!stack_row_get(t->state, STACK_ITSELF, request.stack, &stack, &mem))
        turn_fail(t, in, FAIL_CODE_NOT_FOUND,
                  "there is no stack " BYTES_FMT ": `kith stacks` lists them",
                  BYTES_ARG(request.stack));
    else if (request.release.len && !only)
        turn_fail(t, in, FAIL_CODE_NOT_FOUND,
                  "there is no release " BYTES_FMT ": `kith releases " BYTES_FMT "` lists them",
                  BYTES_ARG(request.release), BYTES_ARG(request.stack));
    else
        send_releases(&l, t, in, only);
    arena_deinit(&mem);
}

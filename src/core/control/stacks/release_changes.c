#include "core/control/stacks/release_changes.h"

#include "core/control/catalog/versions.h"
#include "core/control/stacks/bundles.h"
#include "core/control/stacks/release_rows.h"
#include "core/control/stacks/spec_changes.h"
#include "core/wire/text.h"

/* RELEASES_MAX lists fit into one response, and one fits into the row of the largest stack. */
#define LIST_BYTES_MAX   (24u << 10)
#define ITEM_OVERHEAD    8u /* of its encoding, at most */
#define SHORT_DIGEST_LEN (sizeof("sha256:") - 1 + 12)

/* The release may itself have written the version to return to, with the backups and copies that it adds. */
static const struct service_spec *find_previous_spec(const struct state *state,
                                                     const struct release_row *r,
                                                     const struct release_service *e,
                                                     struct arena *mem)
{
    struct ulid author = version_command(state, &e->id, &e->previous_version), earlier;
    bool is_own = ulid_equal(&author, &r->id) &&
                  version_find_previous(state, &e->id, &e->previous_version, &earlier);

    return version_spec(state, &e->id, is_own ? &earlier : &e->previous_version, mem);
}

static void compare_images(struct spec_changes *changes, const struct container_spec *previous,
                           const struct container_spec *next)
{
    struct bytes from = previous->image, to = next->image;

    if (bytes_equal(from, to)) {
        if (bytes_equal(previous->digest, next->digest))
            return;
        from = previous->digest.len ? wire_text_clip(previous->digest, SHORT_DIGEST_LEN) : from;
        to = next->digest.len ? wire_text_clip(next->digest, SHORT_DIGEST_LEN) : to;
    }
    spec_changes_add(changes, arena_printf(changes->mem, "image " BYTES_FMT " -> " BYTES_FMT,
                                           BYTES_ARG(from), BYTES_ARG(to)));
}

static void compare_sealed(struct spec_changes *changes, const struct context *c,
                           const struct state *state, const struct service_spec *previous,
                           const struct service_spec *next)
{
    struct bundle before, after;
    bool has_before = !bundles_open(&before, c, state, previous, changes->mem);
    bool has_after = !bundles_open(&after, c, state, next, changes->mem);

    if (has_before && has_after)
        spec_changes_compare_bundles(changes, &before, &after);
    else
        spec_changes_add(changes, "environment");
    if (has_before)
        bundles_wipe(&before);
    if (has_after)
        bundles_wipe(&after);
}

static void compare_versions(struct spec_changes *changes, const struct context *c,
                             const struct state *state, const struct service_spec *previous,
                             const struct service_spec *next)
{
    struct service_spec rest = *next;

    compare_images(changes, &previous->container, &next->container);
    rest.container.image = previous->container.image;
    rest.container.digest = previous->container.digest;
    rest.count = previous->count;
    spec_changes_compare(changes, previous, &rest);
    compare_sealed(changes, c, state, previous, next);
}

/* A migration stays on the version of a failed release, so it is compared with that of the live one. */
static struct release_service relate_to_live(const struct release_service *e,
                                             const struct release_row *live)
{
    const struct release_service *before = release_find_service(live, e->name);
    struct release_service ret = *e;

    if (e->role == RELEASE_ROLE_MIGRATION && before && before->role != RELEASE_ROLE_REMOVED &&
        ulid_equal(&before->id, &e->id))
        ret.previous_version = before->version;
    return ret;
}

static struct release_change describe_service(const struct context *c, const struct state *state,
                                              const struct release_row *r,
                                              const struct release_service *e, struct arena *mem)
{
    const struct service_spec *next = version_spec(state, &e->id, &e->version, mem);
    const struct service_spec *previous = find_previous_spec(state, r, e, mem);
    bool is_deployed = e->role == RELEASE_ROLE_DEPLOYED || e->role == RELEASE_ROLE_MIGRATION;
    struct spec_changes changes = {.mem = mem};

    if (e->role == RELEASE_ROLE_REMOVED) {
        spec_changes_add(&changes, "removed");
    } else if (is_deployed && ulid_is_zero(&e->previous_version)) {
        spec_changes_add(&changes, "added");
    } else if (!ulid_is_zero(&e->previous_version)) {
        if (release_service_is_changed(e) && previous && next)
            compare_versions(&changes, c, state, previous, next);
        else if (release_service_is_changed(e))
            spec_changes_add(&changes, "version");
        if (e->count != e->previous_count)
            spec_changes_add(&changes,
                             arena_printf(mem, "replicas %u -> %u", e->previous_count, e->count));
        if (e->was_stopped && e->role == RELEASE_ROLE_DEPLOYED)
            spec_changes_add(&changes, "started");
    }
    return (struct release_change){next ? arena_bytes(mem, next->stack.service) : e->name,
                                   changes.items, changes.count};
}

void release_changes_record(struct release_row *r, const struct context *c,
                            const struct state *state, struct arena *mem)
{
    struct release_change *all = arena_array(mem, r->services_n, sizeof(*all));
    const struct release_row *live = release_read_live(state, r->stack, mem);
    size_t size = 0;

    r->changes = all;
    r->changes_n = r->omitted_changes = 0;
    for (uint32_t k = 0; k < r->services_n; k++) {
        struct release_service entry = relate_to_live(&r->services[k], live);
        struct release_change change = describe_service(c, state, r, &entry, mem);
        uint32_t kept = 0;

        size += change.changes_n ? change.service.len + ITEM_OVERHEAD : 0;
        for (uint32_t j = 0; j < change.changes_n; j++) {
            size += change.changes[j].len + ITEM_OVERHEAD;
            kept += size <= LIST_BYTES_MAX;
        }
        r->omitted_changes += change.changes_n - kept;
        change.changes_n = kept;
        if (kept)
            all[r->changes_n++] = change;
    }
}

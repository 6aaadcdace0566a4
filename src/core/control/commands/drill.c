#include "core/control/commands/drill.h"

#include "core/control/catalog/patterns.h"
#include "core/control/commands/isolated_spec.h"
#include "core/control/control_internal.h"
#include "core/control/endpoints/remote_calls.h"
#include "core/control/federation/standby/drills.h"
#include "core/control/federation/standby/realm_data.h"
#include "core/control/federation/standby/realms.h"
#include "core/control/federation/standby/takeover_check.h"
#include "core/control/stacks/bundles.h"
#include "core/control/stacks/stack_rows.h"
#include "core/control/storage/drill_volumes.h"
#include "core/wire/gen/bridge.h"
#include "lib/base/name_syntax.h"

#include <string.h>

#define DURATION_MAX_MS (24 * KITH_HOUR / KITH_MS)
#define DRILL_NAME(service, mem)                                                                   \
    bytes_str(arena_printf(mem, REALM_DRILL_SERVICES BYTES_FMT, BYTES_ARG(service)))

/* Names of the realm's services that take part in the drill. */
struct participants {
    const struct bytes *names;
    uint32_t count;
    struct arena *mem;
};

static bool is_participant(const struct participants *set, struct bytes service)
{
    return patterns_match(set->names, set->count, service);
}

/* ---- the drill's services and keys ---- */

/* Redirects references to participating services to their drill copies. */
static struct bytes name_in_drill(const void *arg, struct bytes name)
{
    const struct participants *set = arg;

    return is_participant(set, name) ? DRILL_NAME(name, set->mem) : name;
}

/* Volumes become clones, also the anonymous ones. A path of the host may be storage that production shares. */
static void isolate_mounts(struct container_spec *container, const struct service_spec *from,
                           struct arena *mem)
{
    struct mount_spec *mounts = arena_array(mem, container->mounts_n, sizeof(*mounts));
    struct bytes directory = volume_directory_name(spec_data_dir(from), mem);

    for (uint32_t k = 0; k < container->mounts_n; k++) {
        struct mount_spec *m = &mounts[k];

        *m = container->mounts[k];
        if (m->kind == MOUNT_KIND_VOLUME) {
            m->volume = drill_volumes_name(m->volume, /* anonymous= */ bytes_str(""), mem);
            m->must_exist = false;
            m->seed = (struct bytes){0};
        } else if (m->kind == MOUNT_KIND_SLOT && from->data == DATA_KIND_PERSISTENT) {
            m->kind = MOUNT_KIND_VOLUME;
            m->volume = drill_volumes_name(directory, m->volume, mem);
        } else if (from->stack.name.len &&
                   (m->kind == MOUNT_KIND_HOST || m->kind == MOUNT_KIND_DEVICE)) {
            m->read_only = true;
        }
    }
    container->mounts = mounts;
}

static struct service_spec make_drill_spec(const struct participants *set,
                                           const struct service_spec *from, uint32_t count)
{
    struct name_mapping mapping = {.name_of = name_in_drill, .arg = set, .mem = set->mem};
    struct service_spec spec = isolated_spec_make(from, &mapping, bytes_str(REALM_DRILL_SERVICES));

    spec.count = count;
    if (from->stack.name.len)
        spec.stack.name = DRILL_NAME(from->stack.name, set->mem);
    isolate_mounts(&spec.container, from, set->mem);
    return spec;
}

/* Returns how a stack's copy could still reach production, or NULL. */
static const char *find_way_out(const struct turn *t, const struct apply *drill, struct arena *mem)
{
    for (const struct service_spec *spec = drill->specs; spec < drill->specs + drill->specs_n;
         spec++) {
        const char *way = spec->network.mode == NETWORK_MODE_HOST ? "the network of its host"
                          : remote_calls_list(t, spec, mem).count
                              ? "a ${mesh} address of another cluster"
                          : !wire_is_zero(&bus_spec_struct, &spec->bus) ? "the message bus"
                                                                        : NULL;

        if (way && spec->stack.name.len)
            return arena_printf(
                mem,
                BYTES_FMT " could reach production through %s. --force runs the drill nevertheless",
                BYTES_ARG(spec->name), way);
    }
    return NULL;
}

/* Builds a drill copy of each service of the realm, except jobs and stopped services. Returns an error message,
 * or NULL. */
static const char *make_drill_specs(struct control *c, struct turn *t, const struct realm *realm,
                                    bool force, struct apply *ret, struct arena *mem)
{
    const struct catalog *catalog = &c->context.catalog;
    struct service_spec *specs = arena_array(mem, APPLY_SPECS_MAX_ITEMS, sizeof(*specs));
    struct bytes *names = arena_array(mem, APPLY_SPECS_MAX_ITEMS, sizeof(*names));
    uint32_t *counts = arena_array(mem, APPLY_SPECS_MAX_ITEMS, sizeof(*counts)), n = 0;
    struct service_row decoded;
    struct wire_error err;
    struct service *s;

    SERVICES_FOREACH(s, catalog)
    {
        const struct row *row = state_get(t->state, TABLE_ID_SERVICE, ulid_bytes(&s->id));
        const struct service_spec *spec = target_spec(catalog, s);

        if (!row || !spec || s->is_job || spec->container.attached ||
            !realm_has_service(&realm->row, s->row.name) ||
            service_row_decode(&decoded, row->value, mem, &err) ||
            decoded.desired != DESIRED_RUNNING)
            continue;
        if (n == APPLY_SPECS_MAX_ITEMS && force)
            break;
        if (n == APPLY_SPECS_MAX_ITEMS)
            return arena_printf(mem, "a drill starts at most %u services. --force omits the others",
                                n);
        specs[n] = *spec;
        names[n] = spec->name;
        counts[n++] = s->has_count ? s->count.count : spec->count;
    }
    struct participants all = {.names = names, .count = n, .mem = mem};

    for (uint32_t i = 0; i < n; i++) {
        struct bytes stack = specs[i].stack.name;

        specs[i] = make_drill_spec(&all, &specs[i], counts[i]);
        const char *why =
            bundles_reseal(&specs[i].sealed, &c->context, t, stack, specs[i].stack.name, mem);

        if (!why && wire_check(&service_spec_struct, &specs[i], &err))
            why = "one of its names is too long for the prefix " REALM_DRILL_SERVICES;
        if (why)
            return arena_printf(mem, BYTES_FMT ": %s", BYTES_ARG(names[i]), why);
    }
    ret->specs = specs;
    ret->specs_n = n;
    return n ? NULL : "it has no services that could be started";
}

static bool fits_drill_prefix(struct bytes key)
{
    return bytes_str(REALM_DRILL_KEYS).len + key.len <= PUT_REALM_KEYS_MAX;
}

static const char *find_long_key(struct turn *t, const struct realm *realm)
{
    for (uint32_t i = 0; i < realm->row.keys_n; i++) {
        struct bytes prefix = realm->row.keys[i];

        for (const struct row *row = state_first(t->state, TABLE_ID_KEY, prefix); row;
             row = state_next(t->state, row, prefix)) {
            if (!fits_drill_prefix(row->key))
                return "a key is too long for the prefix " REALM_DRILL_KEYS
                       ". --force omits such keys";
        }
    }
    return NULL;
}

static void copy_keys(struct context *c, struct turn *t, const struct realm *realm,
                      struct arena *mem)
{
    for (uint32_t i = 0; i < realm->row.keys_n; i++) {
        struct bytes prefix = realm->row.keys[i];

        for (const struct row *row = state_first(t->state, TABLE_ID_KEY, prefix); row;
             row = state_next(t->state, row, prefix)) {
            struct bytes key =
                bytes_str(arena_printf(mem, REALM_DRILL_KEYS BYTES_FMT, BYTES_ARG(row->key)));

            if (fits_drill_prefix(row->key))
                (void)context_put(c, t, TABLE_ID_KEY, key, arena_bytes(mem, row->value),
                                  /* major= */ 0);
        }
    }
}

/* ---- requests ---- */

/* Returns an error message if a service name or key prefix that the drill needs is in use, or NULL. */
static const char *find_name_conflict(struct control *c, struct turn *t, const struct realm *realm,
                                      struct arena *mem)
{
    struct realm_row during_drill = realm->row;
    struct service *s;

    during_drill.test_until_ms = 1;
    SERVICES_FOREACH(s, &c->context.catalog)
    {
        if (s->has_row && realm_is_drill_service(&during_drill, s->row.name))
            return arena_printf(mem,
                                "the drill needs the service name " BYTES_FMT ", which is in use",
                                BYTES_ARG(s->row.name));
    }
    /* The end of the drill would delete these. */
    struct stack_names stacks = stack_list_owned(t->state, STACK_ITSELF, (struct bytes){0}, mem);
    const struct volumes *volumes = &c->context.catalog.volumes;

    for (uint32_t i = 0; i < stacks.count; i++) {
        if (realm_is_drill_stack(&during_drill, stacks.items[i]))
            return arena_printf(mem,
                                "the drill needs the stack name " BYTES_FMT ", which is in use",
                                BYTES_ARG(stacks.items[i]));
    }
    for (uint32_t i = 0; i < volumes->count; i++) {
        if (drill_volumes_has(&during_drill, &volumes->items[i]))
            return arena_printf(
                mem, "the volume " BYTES_FMT " would count as a part of the drill: remove it first",
                BYTES_ARG(volumes->items[i].name));
    }
    for (uint32_t i = 0; i < realm->row.keys_n; i++) {
        struct bytes prefix =
            bytes_str(arena_printf(mem, REALM_DRILL_KEYS BYTES_FMT, BYTES_ARG(realm->row.keys[i])));

        if (state_first(t->state, TABLE_ID_KEY, prefix) ||
            prefixes_match(realm->row.keys, realm->row.keys_n, prefix))
            return arena_printf(mem,
                                "the drill needs the key prefix " BYTES_FMT ", which is in use",
                                BYTES_ARG(prefix));
    }
    return NULL;
}

static const char *find_request_error(struct control *c, struct turn *t,
                                      const struct take_realm *request, const struct realm *realm,
                                      struct arena *mem)
{
    if (request->remote_lost)
        return "a drill is not a takeover: omit --lost";
    if (request->test_duration_ms < 0 || request->test_duration_ms > DURATION_MAX_MS)
        return "a drill lasts at most one day";
    if (realm->row.active)
        return arena_printf(
            mem, "the realm is active here: run the drill in the standby cluster " BYTES_FMT,
            BYTES_ARG(realm->row.bridge));
    if (!realm->row.epoch)
        return "this cluster has no copy of the realm yet";
    struct bytes missing = takeover_check(&c->context, t, realm, mem).fatal;

    if (missing.len && realm->row.interval_ms && !realm->row.test_until_ms && !request->force)
        return arena_printf(mem, BYTES_FMT ". --force runs the drill without it",
                            BYTES_ARG(missing));
    return realm->row.test_until_ms ? NULL : find_name_conflict(c, t, realm, mem);
}

static void start_drill(struct control *c, struct turn *t, const struct incoming *in,
                        struct realm *realm, const struct take_realm *request, struct arena *mem)
{
    struct apply all = {0};
    struct incoming apply = *in;
    struct buf payload = {0};
    int64_t now_ms = t->wall_us / KITH_MS;
    struct realm_info copy = {0};
    const char *why = make_drill_specs(c, t, realm, request->force, &all, mem);

    if (!why && !request->force)
        why = find_way_out(t, &all, mem);
    if (!why && !request->force)
        why = find_long_key(t, realm);
    if (why) {
        turn_fail(t, in, FAIL_CODE_REJECTED, "%s", why);
        return;
    }
    realm->row.test_started_ms = now_ms;
    realm->row.test_until_ms = now_ms + request->test_duration_ms;
    realm->row.test_recovery_ms = 0;
    realm->row.test_lag_ms = realm->row.in_sync ? 0 : (uint64_t)(now_ms - realm->row.since_ms);
    realm_data_describe(&copy, &c->context, t, realm, mem);
    if (copy.data_age_ms > realm->row.test_lag_ms)
        realm->row.test_lag_ms = copy.data_age_ms;
    (void)realms_put(&c->context, t, realm); /* Reserves the names for the drill. */
    copy_keys(&c->context, t, realm, mem);
    apply_encode(&payload, &all);
    apply.payload = buf_bytes(&payload);
    command_apply(c, t, &apply);
    buf_deinit(&payload);
    if (all.specs_n && catalog_find(&c->context.catalog, all.specs[0].name))
        return;
    drills_drop_keys(&c->context, t, realm); /* The apply was refused. */
    realm->row.test_started_ms = realm->row.test_until_ms = 0;
    (void)realms_put(&c->context, t, realm);
}

/* Shortens or extends a running drill. */
static void set_drill_end(struct control *c, struct turn *t, const struct incoming *in,
                          struct realm *realm, const struct take_realm *request, struct arena *mem)
{
    struct changed response = {.command = turn_ulid(t)};
    struct buf out = {0};

    realm->row.test_until_ms = t->wall_us / KITH_MS + request->test_duration_ms;
    response.text = bytes_str(arena_printf(mem, "the drill ends in %lld s",
                                           (long long)(request->test_duration_ms + 999) / 1000));
    changed_encode(&out, &response);
    if (realms_put(&c->context, t, realm))
        turn_fail(t, in, FAIL_CODE_NOT_READY, "this host cannot store the change now");
    else
        turn_reply(t, in, WIRE_CHANGED, buf_bytes(&out), state_unstored_token(t->state));
    buf_deinit(&out);
}

bool drill_handle_request(struct control *c, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct take_realm request;
    struct wire_error err;
    struct realm realm;
    bool is_drill = !take_realm_decode(&request, in->payload, &mem, &err) &&
                    request.test_duration_ms &&
                    realm_rows_find(t->state, request.name, &realm, &mem);

    if (is_drill) {
        const char *why = find_request_error(c, t, &request, &realm, &mem);

        if (why)
            turn_fail(t, in, FAIL_CODE_REJECTED, "%s", why);
        else if (realm.row.test_until_ms)
            set_drill_end(c, t, in, &realm, &request, &mem);
        else
            start_drill(c, t, in, &realm, &request, &mem);
    }
    arena_deinit(&mem);
    return is_drill;
}

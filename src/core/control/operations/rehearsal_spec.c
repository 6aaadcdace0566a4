#include "core/control/operations/rehearsal_spec.h"

#include "core/control/catalog/service_data.h"
#include "core/control/catalog/spec_cache.h"
#include "core/control/catalog/spec_fields.h"
#include "core/control/commands/isolated_spec.h"
#include "core/wire/mount_traits.h"
#include "lib/base/capabilities.h"
#include "lib/base/name_syntax.h"
#include "lib/base/variables.h"

#include <string.h>

#define SIGNAL_KILL     9
#define KILL_TIMEOUT_MS 5000
#define UNREACHABLE     "blocked.invalid:1"

/* ---- refusals ---- */

/* A read-only mount prevents neither a connection nor a write to a device. kith-run checks the other paths. */
static bool may_have_sockets(struct bytes path, struct arena *mem)
{
    static const char *const trees[] = {"/dev", "/proc", "/run", "/var/run"};
    bool may = strstr(arena_str(mem, path), ".sock") != NULL;

    for (size_t k = 0; k < sizeof(trees) / sizeof(*trees); k++)
        may |= mount_path_is_within(bytes_str(trees[k]), path) ||
               mount_path_is_within(path, bytes_str(trees[k]));
    return may;
}

static const char *refuse_mounts(const struct service_spec *spec, struct arena *mem)
{
    struct data_item item = {0};

    if (spec->container.volumes_n)
        return "has the key `volumes` of a service file: use `mounts`";
    for (uint32_t k = 0; k < spec->container.mounts_n; k++) {
        const struct mount_spec *m = &spec->container.mounts[k];

        if ((m->kind == MOUNT_KIND_HOST && may_have_sockets(m->host, mem)) ||
            (m->kind == MOUNT_KIND_DEVICE && bytes_starts(m->host, bytes_str("/dev/"))))
            return arena_printf(mem, "can reach a socket or device of its host through " BYTES_FMT,
                                BYTES_ARG(m->host));
        if (m->kind == MOUNT_KIND_VOLUME && m->must_exist && !m->read_only)
            return arena_printf(mem, "can write to the external volume " BYTES_FMT,
                                BYTES_ARG(m->volume));
    }
    if (!service_data_next(spec, DATA_HOST_PATHS | DATA_SET(FILE_SYSTEM), &item))
        return NULL;
    return arena_printf(
        mem, "can write to the %s " BYTES_FMT ": use a volume, or mount it read-only",
        item.kind == DATA_ITEM_FILE_SYSTEM ? "file system" : "host path", BYTES_ARG(item.source));
}

static bool acts_on_host(struct bytes capability)
{
    static const char *const names[] = {"BPF",      "DAC_READ_SEARCH", "MAC_ADMIN", "SYS_ADMIN",
                                        "SYS_BOOT", "SYS_MODULE",      "SYS_RAWIO", "SYS_TIME"};

    for (size_t k = 0; k < sizeof(names) / sizeof(*names); k++) {
        if (capabilities_parse(capability) & capabilities_parse(bytes_str(names[k])))
            return true;
    }
    return false;
}

const char *rehearsal_spec_refuse(const struct service_spec *spec, struct arena *mem)
{
    const struct container_spec *container = &spec->container;

    if (!container->image.len)
        return "is not a container";
    if (spec->network.mode == NETWORK_MODE_HOST)
        return "uses host networking";
    if (container->privileged)
        return "is privileged";
    if (container->devices_n || spec->resources.devices)
        return "uses a device";
    if (container->host_pid || container->host_ipc)
        return "shares the PID or IPC namespace of its host";
    for (uint32_t k = 0; k < container->cap_add_n; k++) {
        if (acts_on_host(container->cap_add[k]))
            return arena_printf(mem, "is privileged by the capability " BYTES_FMT,
                                BYTES_ARG(container->cap_add[k]));
    }
    return refuse_mounts(spec, mem);
}

/* ---- the copy ---- */

bool rehearsal_spec_is_migration(const struct rehearsal_members *all,
                                 const struct service_spec *spec)
{
    for (uint32_t k = 0; k < all->count; k++) {
        for (uint32_t j = 0; j < all->specs[k].depends_on_n; j++) {
            const struct start_dependency *d = &all->specs[k].depends_on[j];

            if (d->condition == START_CONDITION_COMPLETED && bytes_equal(d->service, spec->name))
                return true;
        }
    }
    return spec->job.kind == JOB_KIND_ONCE;
}

static struct bytes name_of_copy(const void *arg, struct bytes name)
{
    const struct rehearsal_members *all = arg;

    for (uint32_t k = 0; k < all->count; k++) {
        if (bytes_equal(all->specs[k].name, name))
            return stack_full_name(all->mem, all->scratch, all->specs[k].stack.service);
    }
    return name;
}

struct isolation {
    const struct rehearsal_members *all;
    struct buf blocked; /* what the copy cannot reach */
};

static void add_blocked(struct isolation *i, const char *kind, struct bytes name)
{
    buf_printf(&i->blocked, "%s%s" BYTES_FMT, i->blocked.len ? ", " : "", kind, BYTES_ARG(name));
}

/* Without the mesh, copies call each other directly. */
static bool replace_variables(void *arg, const struct spec_value *value)
{
    struct isolation *i = arg;
    struct bytes text = *value->text;
    struct variable v = {0};
    struct buf out = {0};
    size_t copied = 0;

    while (variable_next(text, v.end, &v)) {
        bool is_address = bytes_equal_str(v.name, "endpoint") || bytes_equal_str(v.name, "mesh");

        if (!v.closed || !(is_address || bytes_equal_str(v.name, "messages") ||
                           bytes_equal_str(v.name, "token")))
            continue;
        buf_append(&out, text.data + copied, v.start - copied);
        copied = v.end;
        if (is_address && bytes_starts(v.arg, i->all->scratch)) {
            buf_printf(&out, "${endpoint." BYTES_FMT "}", BYTES_ARG(v.arg));
        } else {
            buf_str(&out, UNREACHABLE);
            add_blocked(i, "", bytes_of(text.data + v.start, v.end - v.start));
        }
    }
    if (copied) {
        buf_append(&out, text.data + copied, text.len - copied);
        *value->text = arena_bytes(i->all->mem, buf_bytes(&out));
    }
    buf_deinit(&out);
    return true;
}

static const struct bytes *keep_copies(struct isolation *i, const struct bytes *names,
                                       uint32_t *count)
{
    struct bytes *kept = arena_array(i->all->mem, *count, sizeof(*kept));
    uint32_t kept_n = 0;

    for (uint32_t k = 0; k < *count; k++) {
        if (bytes_starts(names[k], i->all->scratch))
            kept[kept_n++] = names[k];
        else
            add_blocked(i, "the service ", names[k]);
    }
    *count = kept_n;
    return kept;
}

static void list_lost_connections(struct isolation *i, const struct network_spec *network)
{
    for (uint32_t k = 0; k < network->networks_n; k++) {
        if (network->networks[k].external)
            add_blocked(i, "the external network ", network->networks[k].name);
    }
    for (uint32_t k = 0; k < network->links_n; k++) {
        if (!bytes_starts(name_of_copy(i->all, network->links[k].value), i->all->scratch))
            add_blocked(i, "the link ", network->links[k].key);
    }
}

/* An allowlist, so that a new key of the service file stays out of rehearsals until it is known to be harmless. */
static struct service_spec select_fields(const struct service_spec *from)
{
    struct service_spec spec = {.name = from->name,
                                .count = from->count || from->every_host || from->scale.max,
                                .stack = from->stack,
                                .container = from->container,
                                .network = from->network,
                                .user = from->user,
                                .check = from->check,
                                .startup = from->startup,
                                .liveness = from->liveness,
                                .min_up_ms = from->min_up_ms,
                                .rollback_ms = from->rollback_ms,
                                .restart = from->restart,
                                .on_exit = from->on_exit,
                                .on_change = from->on_change,
                                .before_start = from->before_start,
                                .limits = from->limits,
                                .stop = {.signal = SIGNAL_KILL, .grace_ms = KILL_TIMEOUT_MS},
                                .disposable_files = true,
                                .logs.local = true};

#define SAME_LIST(field) (spec.field = from->field, spec.field##_n = from->field##_n)
    SAME_LIST(argv);
    SAME_LIST(ports);
    SAME_LIST(env);
    SAME_LIST(secrets);
    SAME_LIST(files);
    SAME_LIST(require);
    SAME_LIST(needs);
    SAME_LIST(wants);
    SAME_LIST(depends_on);
#undef SAME_LIST
    spec.container.oom_score_adj = 0;
    if (from->count && spec_uses_variable(from, "slot")) /* its replicas know each other */
        spec.count = from->count;
    if (from->job.kind != JOB_KIND_NONE) {
        spec.count = 1;
        spec.on_exit = ON_EXIT_NEVER;
    }
    return spec;
}

static void join_namespace(struct operation *op, const struct rehearsal_members *all,
                           struct service_spec *spec)
{
    struct affinity_rule *rule = arena_alloc(all->mem, sizeof(*rule));

    *rule = (struct affinity_rule){.kind = AFFINITY_KIND_WITH, .service = spec->network.service};
    spec->affinity = rule;
    spec->affinity_n = 1;
    if (!bytes_starts(rule->service, all->scratch))
        operation_fail(op, BYTES_FMT " shares the network of " BYTES_FMT ", which is not rehearsed",
                       BYTES_ARG(spec->stack.service), BYTES_ARG(rule->service));
}

struct service_spec rehearsal_spec_make(struct operation *op, const struct rehearsal_members *all,
                                        const struct service_spec *from)
{
    struct name_mapping copies = {.name_of = name_of_copy, .arg = all, .mem = all->mem};
    struct service_spec selected = select_fields(from);
    struct service_spec spec = isolated_spec_make(
        &selected, &copies,
        bytes_str(arena_printf(all->mem, BYTES_FMT "-", BYTES_ARG(all->scratch))));
    struct isolation i = {.all = all};

    spec.stack.name = all->scratch;
    spec.needs = keep_copies(&i, spec.needs, &spec.needs_n);
    spec.wants = keep_copies(&i, spec.wants, &spec.wants_n);
    (void)spec_walk_names(&spec, SPEC_NAMES(VARIABLES), replace_variables, &i);
    list_lost_connections(&i, &from->network);
    if (spec.network.mode == NETWORK_MODE_SERVICE)
        join_namespace(op, all, &spec);
    if (i.blocked.len)
        operation_log(op, OPERATION_LEVEL_PROGRESS, "note: blocked for " BYTES_FMT ": %s",
                      BYTES_ARG(from->stack.service), buf_cstr(&i.blocked));
    buf_deinit(&i.blocked);
    return spec;
}

#include "core/control/catalog/restore_drill.h"

#include "core/control/catalog/backup_rows.h"
#include "lib/base/name_syntax.h"

#include <string.h>

#define ORIGIN_KEY         "kith.restore-drill"
#define NAME_INFIX         "-drill-"
#define VOLUME_INFIX       ".scratch."
#define NAME_DIGITS        6
#define SHORTENED_NAME_MIN 60 /* minimum length of a name that stack_full_name() has shortened */

bool restore_drill_name_matches(struct bytes name, struct arena *mem)
{
    return name.len >= SHORTENED_NAME_MIN || strstr(arena_str(mem, name), NAME_INFIX);
}

bool restore_drill_is_scratch_name(struct bytes name)
{
    const size_t len = strlen(NAME_INFIX) + NAME_DIGITS;
    bool matches = name.len > len &&
                   bytes_starts(bytes_of(name.data + name.len - len, len), bytes_str(NAME_INFIX));

    for (size_t k = 1; matches && k <= NAME_DIGITS; k++)
        matches = strchr("0123456789abcdef", name.data[name.len - k]) != NULL;
    return matches;
}

struct bytes restore_drill_origin(const struct service_spec *spec)
{
    for (uint32_t k = 0; spec && k < spec->meta_n; k++) {
        if (bytes_equal_str(spec->meta[k].key, ORIGIN_KEY))
            return spec->meta[k].value;
    }
    return (struct bytes){0};
}

struct bytes restore_drill_prefix(const struct service_spec *scratch, struct arena *mem)
{
    struct bytes stack = scratch->stack.name;

    return bytes_str(arena_printf(mem, "%s%s" BYTES_FMT VOLUME_INFIX, arena_str(mem, stack),
                                  stack.len ? "_" : "", BYTES_ARG(restore_drill_origin(scratch))));
}

bool restore_drill_is_scratch_volume(struct bytes name, struct arena *mem)
{
    return strstr(arena_str(mem, name), VOLUME_INFIX) != NULL;
}

static bool is_backed_up(const struct service_spec *source, struct bytes volume)
{
    VOLUME_MOUNTS_FOREACH (m, source) {
        if (!m->read_only && bytes_equal(m->volume, volume))
            return true;
    }
    return false;
}

static void set_mounts(struct service_spec *spec, const struct service_spec *source,
                       struct arena *mem)
{
    const struct container_spec *from = &source->container;
    struct volume_spec *dirs = arena_array(mem, from->volumes_n + 1, sizeof(*dirs));
    struct mount_spec *mounts = arena_array(mem, from->mounts_n + 1, sizeof(*mounts));
    struct container_spec *to = &spec->container;

    to->volumes = dirs;
    to->mounts = mounts;
    to->volumes_n = to->mounts_n = 0;
    for (uint32_t k = 0; k < from->volumes_n; k++) {
        if (!from->volumes[k].host.len || from->volumes[k].read_only)
            dirs[to->volumes_n++] = from->volumes[k];
    }
    for (uint32_t k = 0; k < from->mounts_n; k++) {
        struct mount_spec m = from->mounts[k];

        if (m.kind == MOUNT_KIND_VOLUME && is_backed_up(source, m.volume)) {
            m.volume = bytes_str(
                arena_printf(mem, "%s%s", arena_str(mem, restore_drill_prefix(spec, mem)),
                             arena_str(mem, backup_volume_dir_name(source, m.volume, mem))));
            m.must_exist = false;
            m.seed = (struct bytes){0};
        } else if (m.kind == MOUNT_KIND_VOLUME ||
                   ((m.kind == MOUNT_KIND_HOST || m.kind == MOUNT_KIND_DEVICE) && !m.read_only)) {
            continue;
        }
        mounts[to->mounts_n++] = m;
    }
}

/* The host checks a port at the container's address, so a service with ports gets its own internal network. */
static void set_network(struct service_spec *spec, const struct service_spec *source,
                        struct arena *mem)
{
    struct port_spec *ports = arena_array(mem, source->ports_n + 1, sizeof(*ports));
    struct network_use *own = arena_alloc(mem, sizeof(*own));

    spec->network.mode = NETWORK_MODE_NONE;
    if (!source->ports_n)
        return;
    for (uint32_t k = 0; k < source->ports_n; k++) {
        ports[k] = source->ports[k];
        ports[k].port =
            ports[k].port && ports[k].container_port ? ports[k].container_port : ports[k].port;
    }
    own->name =
        bytes_str(arena_printf(mem, "%snetwork", arena_str(mem, restore_drill_prefix(spec, mem))));
    own->internal = true;
    spec->ports = ports;
    spec->ports_n = source->ports_n;
    spec->network =
        (struct network_spec){.mode = NETWORK_MODE_PRIVATE, .networks = own, .networks_n = 1};
}

static void set_names(struct service_spec *spec, const struct service_spec *source,
                      const struct ulid *id, struct arena *mem)
{
    struct pair *origin = arena_alloc(mem, sizeof(*origin));
    struct bytes name = bytes_str(
        arena_printf(mem, "%.48s" NAME_INFIX "%02x%02x%02x",
                     arena_str(mem, source->stack.name.len ? source->stack.service : source->name),
                     id->b[13], id->b[14], id->b[15]));

    *origin = (struct pair){.key = bytes_str(ORIGIN_KEY), .value = source->name};
    spec->meta = origin;
    spec->meta_n = 1;
    spec->name = name;
    if (!source->stack.name.len)
        return;
    spec->stack = source->stack;
    spec->stack.service = name;
    spec->name = stack_full_name(mem, spec->stack.name, spec->stack.service);
}

const char *restore_drill_build_spec(struct service_spec *ret, const struct service_spec *source,
                                     const struct ulid *id, struct arena *mem)
{
    const struct container_spec *container = &source->container;

    if (!container->image.len)
        return "it is a plain process, which cannot be kept from the host's files and network";
    if (container->privileged || container->devices_n || container->host_pid || container->host_ipc)
        return "it is privileged, or has devices or namespaces of its host";
    if (source->job.kind != JOB_KIND_NONE)
        return "it is a job, and a drill runs no jobs";
    *ret = (struct service_spec){.count = 1,
                                 .container = *container,
                                 .sealed = source->sealed,
                                 .user = source->user,
                                 .data = source->data,
                                 .check = source->check,
                                 .startup = source->startup,
                                 .liveness = source->liveness,
                                 .min_up_ms = source->min_up_ms,
                                 .restart = source->restart,
                                 .stop = source->stop,
                                 .resources = source->resources,
                                 .limits = source->limits};
#define SAME_LIST(field) (ret->field = source->field, ret->field##_n = source->field##_n)
    SAME_LIST(argv);
    SAME_LIST(env);
    SAME_LIST(secrets);
    SAME_LIST(files);
    SAME_LIST(require);
#undef SAME_LIST
    set_names(ret, source, id, mem);
    set_mounts(ret, source, mem);
    set_network(ret, source, mem);
    return NULL;
}

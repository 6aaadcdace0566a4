#include "client/docker/docker_rehearsal.h"

#include "core/control/catalog/service_data.h"
#include "core/control/commands/isolated_spec.h"
#include "core/control/operations/rehearsal_spec.h"
#include "core/state/hash.h"
#include "core/wire/mount_traits.h"
#include "lib/base/volume_names.h"

#include <string.h>
#include <sys/stat.h>

static struct bytes keep_name(const void *arg, struct bytes name)
{
    (void)arg;
    return name;
}

/* A socket or a device stays, and is refused. */
static void replace_host_path(struct docker_project *p, struct translated *services,
                              const struct service_spec *spec, struct mount_spec *m)
{
    struct arena *mem = p->engine.mem;
    const char *path = arena_str(mem, m->host);
    struct stat st;
    bool exists = stat(path, &st) == 0;

    if (exists && !S_ISDIR(st.st_mode) && !S_ISREG(st.st_mode))
        return;
    *m = (struct mount_spec){
        .kind = MOUNT_KIND_VOLUME,
        .target = m->target,
        .volume = bytes_str(arena_printf(mem, "%s_host.%016llx", p->project->name,
                                         (unsigned long long)hash64(m->host))),
        .subpath = bytes_str(exists && S_ISREG(st.st_mode) ? BLOB_SINGLE_FILE : ""),
        .no_copy = true};
    if (!exists)
        return;
    struct local_mount *local = arena_alloc(mem, sizeof(*local));

    *local = (struct local_mount){m, path, spec, services->local, path};
    services->local = local;
}

/* The mounts are changed in place, because services->local points to them. */
static void isolate_mounts(struct docker_project *p, struct translated *services,
                           const struct service_spec *spec)
{
    struct mount_spec *mounts = (struct mount_spec *)(uintptr_t)spec->container.mounts;
    const char *prefix = arena_printf(p->engine.mem, "%s_", p->project->name);

    SERVICE_DATA_FOREACH (item, spec, DATA_SET(HOST_PATH)) {
        if (item.mount)
            replace_host_path(p, services, spec, &mounts[item.mount - spec->container.mounts]);
    }
    for (struct mount_spec *m = mounts; m < mounts + spec->container.mounts_n; m++) {
        /* The time zone is no data, and may lack :ro. */
        m->read_only |= m->kind == MOUNT_KIND_HOST && !mount_writes_to_host(m);
        m->must_exist &= m->kind != MOUNT_KIND_VOLUME;
        if (m->kind == MOUNT_KIND_VOLUME && !bytes_starts(m->volume, bytes_str(prefix)))
            m->volume = bytes_str(
                arena_printf(p->engine.mem, "%s" BYTES_FMT, prefix, BYTES_ARG(m->volume)));
    }
}

int docker_rehearsal_isolate(struct docker_project *p, struct translated *services)
{
    struct name_mapping same = {.name_of = keep_name, .mem = p->engine.mem};
    struct bytes prefix = bytes_str(arena_printf(p->engine.mem, "%s-", p->project->name));

    for (struct service_spec *spec = services->specs; spec < services->specs + services->count;
         spec++) {
        const struct mount_spec *mounts = spec->container.mounts;

        isolate_mounts(p, services, spec);
        const char *why = rehearsal_spec_refuse(spec, p->engine.mem);

        if (why)
            return kith_failed("the project cannot be rehearsed: " BYTES_FMT " %s",
                               BYTES_ARG(spec->stack.service), why);
        *spec = isolated_spec_make(spec, &same, prefix);
        spec->container.mounts = mounts;
    }
    return KITH_DONE;
}

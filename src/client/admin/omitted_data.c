#include "client/admin/omitted_data.h"

#include "client/connection/connection.h"
#include "core/control/catalog/backup_rows.h"
#include "core/wire/mount_traits.h"

void omitted_data_warn_of_backup(const struct service_spec *spec)
{
    /* Modified files are in the data directory. */
    bool omits_files = !spec->disposable_files && !backup_has_directory(spec);

    for (uint32_t i = 0; spec->backup && i < spec->container.mounts_n; i++) {
        const struct mount_spec *m = &spec->container.mounts[i];

        if ((omits_files && mount_is_writable_file(m)) || (mount_is_host_data(m) && !m->read_only))
            kith_progress("warning: the backups of " BYTES_FMT " omit its writes to " BYTES_FMT
                          ": use a volume, or mount it read-only",
                          BYTES_ARG(spec->name), BYTES_ARG(m->target));
    }
}

void omitted_data_warn_of_clone(const struct service_spec *spec, const char *from)
{
    for (uint32_t i = 0; i < spec->container.mounts_n; i++) {
        const struct mount_spec *m = &spec->container.mounts[i];

        if (mount_is_host_data(m) && !m->read_only)
            kith_progress("warning: " BYTES_FMT ": the host path " BYTES_FMT
                          " is not cloned; if %s mounts it on the same host, both write to it",
                          BYTES_ARG(spec->stack.service), BYTES_ARG(m->host), from);
        else if (m->kind == MOUNT_KIND_SLOT ||
                 (mount_is_writable_file(m) && !spec->disposable_files))
            kith_progress("warning: " BYTES_FMT ": " BYTES_FMT
                          " is not cloned, so it lacks what %s has written there",
                          BYTES_ARG(spec->stack.service), BYTES_ARG(m->target), from);
    }
}

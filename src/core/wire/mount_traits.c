#include "core/wire/mount_traits.h"

#include "lib/base/volume_names.h"

bool mount_path_is_within(struct bytes directory, struct bytes path)
{
    return bytes_starts(path, directory) &&
           (path.len == directory.len || directory.len == 1 || path.data[directory.len] == '/');
}

static bool is_time_zone(struct bytes path)
{
    return bytes_equal_str(path, "/etc/localtime") || bytes_equal_str(path, "/etc/timezone") ||
           mount_path_is_within(bytes_str("/usr/share/zoneinfo"), path);
}

bool mount_is_host_data(const struct mount_spec *m)
{
    static const char *const trees[] = {"/bin",     "/boot",    "/dev",    "/etc/ssl/certs", "/lib",
                                        "/lib64",   "/proc",    "/run",    "/sbin",          "/sys",
                                        "/usr/bin", "/usr/lib", "/var/run"};
    /* Applications keep data below some of these. */
    static const char *const paths[] = {"/",
                                        "/etc",
                                        "/etc/group",
                                        "/etc/hostname",
                                        "/etc/hosts",
                                        "/etc/machine-id",
                                        "/etc/os-release",
                                        "/etc/passwd",
                                        "/etc/resolv.conf",
                                        "/tmp",
                                        "/usr",
                                        "/var/log"};
    bool is_data = m->kind == MOUNT_KIND_HOST && !is_time_zone(m->host);

    for (size_t i = 0; is_data && i < sizeof(trees) / sizeof(*trees); i++)
        is_data = !mount_path_is_within(bytes_str(trees[i]), m->host);
    for (size_t i = 0; is_data && i < sizeof(paths) / sizeof(*paths); i++)
        is_data = !bytes_equal_str(m->host, paths[i]);
    return is_data;
}

bool mount_writes_to_host(const struct mount_spec *m)
{
    return m->kind == MOUNT_KIND_HOST && !m->read_only && !is_time_zone(m->host);
}

bool mount_implies_state(const struct mount_spec *m)
{
    return m->kind == MOUNT_KIND_SLOT || mount_writes_to_host(m);
}

bool mount_has_slot_data(const struct container_spec *container)
{
    for (uint32_t k = 0; k < container->volumes_n; k++) {
        if (!container->volumes[k].host.len)
            return true;
    }
    for (uint32_t k = 0; k < container->mounts_n; k++) {
        if (container->mounts[k].kind == MOUNT_KIND_SLOT)
            return true;
    }
    return false;
}

bool mount_is_writable_file(const struct mount_spec *m)
{
    return m->kind == MOUNT_KIND_CONTENT && !m->read_only &&
           bytes_equal_str(m->subpath, BLOB_SINGLE_FILE);
}

bool mount_has_writable_file(const struct service_spec *spec)
{
    for (uint32_t i = 0; spec && i < spec->container.mounts_n; i++) {
        if (mount_is_writable_file(&spec->container.mounts[i]))
            return true;
    }
    return false;
}

const struct mount_spec *mount_find(const struct service_spec *spec, struct bytes target)
{
    for (uint32_t i = 0; spec && i < spec->container.mounts_n; i++) {
        if (bytes_equal(spec->container.mounts[i].target, target))
            return &spec->container.mounts[i];
    }
    return NULL;
}

#include "core/wire/container_rules.h"

#include "core/wire/image_reference.h"
#include "lib/base/ascii.h"
#include "lib/base/capabilities.h"
#include "lib/base/name_syntax.h"
#include "lib/base/volume_names.h"

#include <stdarg.h>
#include <string.h>

static bool fail_with(struct buf *why, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

static bool fail_with(struct buf *why, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    buf_vprintf(why, format, args);
    va_end(args);
    return false;
}

static bool is_among(struct bytes word, const char *const *words)
{
    while (*words && !bytes_equal_str(word, *words))
        words++;
    return *words != NULL;
}

static bool is_absolute(struct bytes path)
{
    return path.len > 0 && path.data[0] == '/';
}

/* Whether the path is absolute, is not the root, and has no "." or ".." components. */
static bool is_mount_point(struct bytes path)
{
    size_t slash = path.len > 1 && path.data[path.len - 1] == '/';

    return is_absolute(path) && relpath_is_valid(bytes_of(path.data + 1, path.len - 1 - slash));
}

static bool is_relative_path(struct bytes content)
{
    return bytes_equal_str(content, ".") || bytes_starts(content, bytes_str("./")) ||
           bytes_starts(content, bytes_str("../"));
}

/* ---- mounts ---- */

static bool check_options(struct bytes options, const char *const *allowed, struct buf *why)
{
    for (size_t from = 0, at = 0; options.len && at <= options.len; at++) {
        if (at < options.len && options.data[at] != ',')
            continue;
        const uint8_t *equals = memchr(options.data + from, '=', at - from);
        struct bytes name = bytes_of(options.data + from,
                                     equals ? (size_t)(equals - options.data) - from : at - from);

        if (!is_among(name, allowed))
            return fail_with(why, "the mount option \"" BYTES_FMT "\" is not supported",
                             BYTES_ARG(name));
        from = at + 1;
    }
    return true;
}

static bool is_content_source(struct bytes content)
{
    return blob_digest_is_valid(content) || is_relative_path(content);
}

static bool check_source(const struct mount_spec *m, struct buf *why)
{
    static const char *const tmpfs_options[] = {
        "size",    "mode",     "uid",         "gid",        "nr_inodes", "nr_blocks", "ro",
        "rw",      "exec",     "noexec",      "suid",       "nosuid",    "dev",       "nodev",
        "noatime", "relatime", "strictatime", "nodiratime", "sync",      NULL};
    static const char *const host_options[] = {"private", "rprivate", "slave", "rslave",
                                               "noexec",  "nosuid",   "nodev", NULL};

    switch (m->kind) {
    case MOUNT_KIND_VOLUME:
    case MOUNT_KIND_SLOT:
        if (m->seed.len && (m->kind == MOUNT_KIND_SLOT || !is_content_source(m->seed)))
            return fail_with(
                why, "only a named volume has a seed, which is ./PATH or the SHA-256 of a blob");
        return volume_name_is_valid(m->volume) || fail_with(why, VOLUME_NAME_RULE);
    case MOUNT_KIND_HOST:
        return (is_absolute(m->host) || fail_with(why, "a host path must start with /")) &&
               check_options(m->options, host_options, why);
    case MOUNT_KIND_CONTENT:
        return is_content_source(m->content) ||
               fail_with(why, "content must be ./PATH or the SHA-256 of a blob");
    case MOUNT_KIND_TMPFS:
        return check_options(m->options, tmpfs_options, why);
    case MOUNT_KIND_DEVICE:
        return (m->host.len && m->type.len) || fail_with(why, "a device needs a file system type");
    case MOUNT_KIND_SECRET:
        return label_is_valid(m->secret) ||
               bytes_starts(m->secret, bytes_str(SEALED_FILE_PREFIX)) ||
               fail_with(
                   why,
                   "a secret's name must consist of lower case letters, digits and inner hyphens");
    }
    return false;
}

bool container_rules_check_mount(const struct mount_spec *m, struct buf *why)
{
    bool is_volume = m->kind == MOUNT_KIND_VOLUME || m->kind == MOUNT_KIND_SLOT;
    bool has_options =
        m->kind == MOUNT_KIND_HOST || m->kind == MOUNT_KIND_TMPFS || m->kind == MOUNT_KIND_DEVICE;

    if (!is_mount_point(m->target))
        return fail_with(why, "a mount point must be an absolute path below /, without . and ..");
    if (m->subpath.len &&
        ((!is_volume && m->kind != MOUNT_KIND_CONTENT) || !relpath_is_valid(m->subpath)))
        return fail_with(
            why, "a subpath must be a relative path without . and .., in a volume or in content");
    if (m->options.len && !has_options)
        return fail_with(why, "only host paths, tmpfs and devices have options");
    if ((m->uid || m->gid || m->mode) && m->kind != MOUNT_KIND_CONTENT &&
        m->kind != MOUNT_KIND_SECRET)
        return fail_with(why, "only content and secrets have uid, gid and mode");
    if (m->size_bytes && m->kind != MOUNT_KIND_VOLUME)
        return fail_with(
            why, "only a named volume has a size; for the others, see resources.limits.disk");
    if (m->mode > 0777)
        return fail_with(why, "a mode can be at most 0777");
    return check_source(m, why);
}

/* ---- settings ---- */

static bool check_capabilities(const struct bytes *names, uint32_t n, struct buf *why)
{
    for (uint32_t i = 0; i < n; i++) {
        if (!capabilities_parse(names[i]))
            return fail_with(why, "there is no capability " BYTES_FMT, BYTES_ARG(names[i]));
    }
    return true;
}

static bool check_ulimit(const struct ulimit_spec *u, struct buf *why)
{
    static const char *const names[] = {
        "as",     "core",  "cpu", "data",   "fsize",  "locks",      "memlock", "msgqueue", "nice",
        "nofile", "nproc", "rss", "rtprio", "rttime", "sigpending", "stack",   NULL};

    if (!is_among(u->name, names))
        return fail_with(why, "there is no ulimit " BYTES_FMT, BYTES_ARG(u->name));
    if (u->soft < -1 || u->hard < -1 || (uint64_t)u->soft > (uint64_t)u->hard)
        return fail_with(
            why, "the soft limit of " BYTES_FMT " is above its hard limit, or one is below -1",
            BYTES_ARG(u->name));
    return true;
}

/* Only namespaced sysctls are allowed, because any other would affect the host. */
static bool check_sysctl(const struct service_spec *spec, struct bytes name, struct buf *why)
{
    static const char *const ipc_sysctls[] = {
        "kernel.msgmax", "kernel.msgmnb", "kernel.msgmni",          "kernel.sem", "kernel.shmall",
        "kernel.shmmax", "kernel.shmmni", "kernel.shm_rmid_forced", NULL};
    bool ipc = is_among(name, ipc_sysctls) || bytes_starts(name, bytes_str("fs.mqueue."));
    bool network = bytes_starts(name, bytes_str("net."));

    if ((ipc && !spec->container.host_ipc) || (network && spec->network.mode != NETWORK_MODE_HOST))
        return true;
    return fail_with(why,
                     "the sysctl " BYTES_FMT
                     " belongs to no namespace of the container: set it on the hosts",
                     BYTES_ARG(name));
}

/* VENDOR/CLASS=NAME, as defined by the Container Device Interface. */
static bool is_cdi_name(struct bytes name)
{
    const char *separators = "/=";
    size_t part_len = 0;

    for (size_t i = 0; i < name.len; i++) {
        char c = (char)name.data[i];
        bool plain = ascii_is_alnum(c);

        if (part_len && *separators && c == *separators) {
            separators++;
            part_len = 0;
        } else if (plain || (part_len && (c == '-' || c == '_' || c == '.' || c == ':'))) {
            part_len++;
        } else {
            return false;
        }
    }
    return !*separators && part_len;
}

static bool check_device(const struct device_spec *d, struct buf *why)
{
    if (is_cdi_name(d->host))
        return (!d->target.len && !d->access.len) ||
               fail_with(why, "a CDI device has no path or access: its CDI file sets them");
    if (!is_absolute(d->host) || (d->target.len && !is_mount_point(d->target)))
        return fail_with(why,
                         "the device " BYTES_FMT
                         " needs absolute paths, or a CDI name such as nvidia.com/gpu=0",
                         BYTES_ARG(d->host));
    for (size_t i = 0; i < d->access.len; i++) {
        if (d->access.data[i] != 'r' && d->access.data[i] != 'w' && d->access.data[i] != 'm')
            return fail_with(why, "the access to a device must consist of the letters r, w and m");
    }
    return true;
}

static bool is_host_name(struct bytes name)
{
    return !name.len || (name.len <= 64 && volume_name_is_valid(name)); /* the kernel's limit */
}

bool container_rules_check(const struct service_spec *spec, struct buf *why)
{
    const struct container_spec *c = &spec->container;
    struct bytes sha256 = bytes_str("sha256:");
    bool ok = check_capabilities(c->cap_add, c->cap_add_n, why) &&
              check_capabilities(c->cap_drop, c->cap_drop_n, why);

    if (ok && !c->image.len && !wire_is_zero(&container_spec_struct, c))
        return fail_with(why, "it has container settings or mounts, but no image");
    if (ok && bytes_starts(c->image, bytes_str(IMAGE_REFERENCE_LOGIN)))
        return fail_with(why, "the name of an image cannot begin with " IMAGE_REFERENCE_LOGIN);
    if (ok && c->digest.len &&
        (!bytes_starts(c->digest, sha256) ||
         !blob_digest_is_valid(bytes_of(c->digest.data + sha256.len, c->digest.len - sha256.len))))
        return fail_with(why, "a digest must be sha256: and 64 hexadecimal digits");
    if (ok && c->before_stop_workdir.len && c->before_stop_workdir.data[0] != '/')
        return fail_with(why, "the working directory of a hook must be an absolute path");
    if (ok && (!is_host_name(c->hostname) || !is_host_name(c->domainname)))
        return fail_with(why,
                         "a host name or domain name has at most 64 letters, digits, _, . and -");
    for (uint32_t i = 0; ok && i < c->ulimits_n; i++)
        ok = check_ulimit(&c->ulimits[i], why);
    for (uint32_t i = 0; ok && i < c->sysctls_n; i++)
        ok = check_sysctl(spec, c->sysctls[i].key, why);
    for (uint32_t i = 0; ok && i < c->devices_n; i++)
        ok = check_device(&c->devices[i], why);
    for (uint32_t i = 0; ok && i < c->mounts_n; i++) {
        ok = container_rules_check_mount(&c->mounts[i], why);
        if (!ok)
            buf_printf(why, " (at " BYTES_FMT ")", BYTES_ARG(c->mounts[i].target));
    }
    return ok;
}

/* Whether `path` is the directory `at` or lies below it. */
static bool contains_path(struct bytes at, struct bytes path)
{
    while (at.len && at.data[at.len - 1] == '/')
        at.len--;
    return bytes_starts(path, at) && (path.len == at.len || path.data[at.len] == '/');
}

bool container_rules_is_mounted(const struct container_spec *container, struct bytes path)
{
    bool found = false;

    for (uint32_t k = 0; k < container->volumes_n; k++)
        found = found || contains_path(container->volumes[k].target, path);
    for (uint32_t k = 0; k < container->mounts_n; k++)
        found = found || contains_path(container->mounts[k].target, path);
    return found;
}

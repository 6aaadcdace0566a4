#include "workload/runner/cdi.h"

#include "workload/runner/child.h"
#include "workload/runner/fetch.h"
#include "workload/runner/tool.h"

#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

/* The static functions that return a string return an error message, or NULL. */

static const char *query_cdi_edits(char **argv, struct cdi_edits *ret, struct arena *mem)
{
    struct wire_error err;
    struct stat st;
    int fd = memfd_create("cdi", MFD_CLOEXEC);
    if (fd < 0)
        return "cannot read the CDI files: no more file descriptors";
    int status = tool_run_and_wait(argv, (int[]){fd, fd}, 2);
    size_t size = fstat(fd, &st) == 0 ? (size_t)st.st_size : 0;
    char *output = arena_alloc(mem, size + 1);
    bool complete = size > 0 && pread(fd, output, size, 0) == (ssize_t)size;
    close(fd);
    output[size] = '\0';
    if (complete && status != 0)
        return output;
    return complete && cdi_edits_decode(ret, bytes_of(output, size), mem, &err) == 0
               ? NULL
               : "cannot read the CDI files: kith-image has failed";
}

/* As in other runtimes, a node without an owner belongs to the container's user. */
static const char *resolve_node(const struct cdi_node *node, const struct container_user *user,
                                struct container_device *ret, struct arena *mem)
{
    const char *path = arena_str(mem, node->host_path.len > 0 ? node->host_path : node->path);
    bool block = bytes_equal_str(node->type, "b");
    bool complete = node->type.len > 0 && node->major != 0;
    struct stat st;
    bool present = stat(path, &st) == 0 && (S_ISCHR(st.st_mode) || S_ISBLK(st.st_mode));
    if (bytes_equal_str(node->type, "p"))
        return arena_printf(mem, "the CDI device node %s is a FIFO, which is not supported", path);
    if (!complete && (!present || (node->type.len > 0 && block != S_ISBLK(st.st_mode))))
        return arena_printf(mem, "this host has no device %s, which a CDI file names", path);
    *ret = (struct container_device){.at = arena_str(mem, node->path),
                                     .access = node->permissions.len == 0 ? "rwm"
                                               : bytes_equal_str(node->permissions, "none")
                                                   ? ""
                                                   : arena_str(mem, node->permissions),
                                     .block = complete ? block : S_ISBLK(st.st_mode),
                                     .major = node->major != 0 ? node->major : major(st.st_rdev),
                                     .minor = node->major != 0 ? node->minor : minor(st.st_rdev),
                                     .mode = (node->mode >= 0 ? (mode_t)node->mode
                                              : present       ? st.st_mode
                                                              : 0666) &
                                             0777,
                                     .uid = node->uid >= 0 ? (uid_t)node->uid : user->uid,
                                     .gid = node->gid >= 0 ? (gid_t)node->gid : user->gid};
    return NULL;
}

static const char *add_nodes(struct container_plan *plan, const struct container_user *user,
                             struct arena *mem)
{
    const struct cdi_edits *edits = &plan->cdi;
    struct container_device *all =
        arena_array(mem, plan->devices_n + edits->nodes_n + 1, sizeof *all);
    for (uint32_t i = 0; i < plan->devices_n; i++)
        all[i] = plan->devices[i];
    plan->devices = all;
    for (uint32_t i = 0; i < edits->nodes_n; i++) {
        uint32_t at = 0;
        while (at < plan->devices_n && !bytes_equal_str(edits->nodes[i].path, all[at].at))
            at++;
        const char *error = resolve_node(&edits->nodes[i], user, &all[at], mem);
        if (error != NULL)
            return error;
        plan->devices_n += at == plan->devices_n;
    }
    return NULL;
}

static const char *resolve_mount(const struct cdi_mount *mount, struct container_mount *ret,
                                 struct arena *mem)
{
    bool bind = bytes_equal_str(mount->type, "bind");
    *ret = (struct container_mount){mount->container_path, arena_str(mem, mount->type),
                                    arena_str(mem, mount->host_path), ""};
    for (uint32_t i = 0; i < mount->options_n; i++) {
        struct bytes option = mount->options[i];
        bind = bind || bytes_equal_str(option, "bind") || bytes_equal_str(option, "rbind");
        ret->options =
            arena_printf(mem, "%s%s" BYTES_FMT, ret->options, i > 0 ? "," : "", BYTES_ARG(option));
    }
    if (bind && access(ret->source, F_OK) != 0)
        return arena_printf(mem, "this host has no %s, which a CDI file names", ret->source);
    return NULL;
}

static bool is_at_or_below(struct bytes path, struct bytes directory)
{
    return bytes_starts(path, directory) &&
           (path.len == directory.len || path.data[directory.len] == '/');
}

/* Inserts each mount before the first mount that is nested in it. */
static const char *add_mounts(struct container_plan *plan, struct arena *mem)
{
    const struct cdi_edits *edits = &plan->cdi;
    struct container_mount *all =
        arena_array(mem, plan->mounts_n + edits->mounts_n + 1, sizeof *all);
    for (uint32_t i = 0; i < plan->mounts_n; i++)
        all[i] = plan->mounts[i];
    plan->mounts = all;
    for (uint32_t i = 0; i < edits->mounts_n; i++) {
        struct bytes path = edits->mounts[i].container_path;
        uint32_t at = 0;
        while (at < plan->mounts_n && !is_at_or_below(all[at].at, path))
            at++;
        if (at == plan->mounts_n || !bytes_equal(all[at].at, path))
            memmove(all + at + 1, all + at, (plan->mounts_n++ - at) * sizeof *all);
        const char *error = resolve_mount(&edits->mounts[i], &all[at], mem);
        if (error != NULL)
            return error;
    }
    return NULL;
}

static const char *add_groups(const struct cdi_edits *edits, struct container_user *user)
{
    for (uint32_t i = 0; i < edits->groups_n; i++) {
        unsigned at = 0;
        while (at < user->groups_n && user->groups[at] != edits->groups[i])
            at++;
        if (at == CONTAINER_GROUPS_MAX)
            return "with those of its CDI devices, the container has too many groups";
        user->groups[at] = edits->groups[i];
        user->groups_n += at == user->groups_n;
    }
    return NULL;
}

int cdi_apply(const struct container_spec *spec, struct container_plan *plan,
              struct container_user *user, struct arena *mem, char *why, size_t why_size)
{
    char *argv[CONTAINER_SPEC_DEVICES_MAX_ITEMS + 3] = {NULL, "cdi"};
    size_t n = 2;
    for (uint32_t i = 0; i < spec->devices_n; i++)
        if (!bytes_starts(spec->devices[i].host, bytes_str("/")))
            argv[n++] = arena_str(mem, spec->devices[i].host);
    if (n == 2)
        return 0;
    argv[0] = fetch_sibling_path(mem, "kith-image");
    const char *error = query_cdi_edits(argv, &plan->cdi, mem);
    if (error == NULL)
        error = add_nodes(plan, user, mem);
    if (error == NULL)
        error = add_mounts(plan, mem);
    if (error == NULL)
        error = add_groups(&plan->cdi, user);
    if (error != NULL)
        snprintf(why, why_size, "%s", error);
    return error != NULL ? CHILD_HOST_ERROR : 0;
}

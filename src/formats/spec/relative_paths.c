#include "formats/spec/relative_paths.h"

#include "formats/spec/keys/function_keys.h"

#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

static bool is_relative(struct bytes program)
{
    return (program.len > 2 && memcmp(program.data, "./", 2) == 0) ||
           (program.len > 3 && memcmp(program.data, "../", 3) == 0);
}

/* Returns the absolute directory of the file, or NULL if realpath() fails. Paths then stay unchanged. */
static const char *absolute_dir(const char *path, struct arena *mem)
{
    char real[PATH_MAX];
    char *copy = arena_str(mem, bytes_str(strcmp(path, "-") == 0 ? "./-" : path));

    if (!realpath(dirname(copy), real))
        return NULL;
    return arena_str(mem, bytes_str(real));
}

/* If the program argv[at] is relative, replaces *argv by a copy with the absolute path. */
static void resolve_program(const struct bytes **argv, uint32_t n, uint32_t at, const char *dir,
                            struct arena *mem)
{
    if (n <= at || !is_relative((*argv)[at]))
        return;
    struct bytes program = (*argv)[at];

    if (memcmp(program.data, "./", 2) == 0)
        program = bytes_of(program.data + 2, program.len - 2);
    struct bytes *copy = arena_array(mem, n, sizeof(*copy));

    memcpy(copy, *argv, n * sizeof(*copy));
    copy[at] = bytes_str(arena_printf(mem, "%s/" BYTES_FMT, dir, BYTES_ARG(program)));
    *argv = copy;
}

static void resolve_mounts(struct container_spec *container, const char *dir, struct arena *mem)
{
    struct mount_spec *mounts = arena_array(mem, container->mounts_n, sizeof(*mounts));

    for (uint32_t i = 0; i < container->mounts_n; i++) {
        mounts[i] = container->mounts[i];
        struct bytes *path =
            mounts[i].kind == MOUNT_KIND_CONTENT ? &mounts[i].content : &mounts[i].seed;

        if (bytes_starts(*path, bytes_str(".")))
            *path = bytes_str(arena_printf(mem, "%s/" BYTES_FMT, dir, BYTES_ARG(*path)));
    }
    container->mounts = mounts;
}

void relative_paths_resolve(struct service_file *file, const char *path, struct arena *mem)
{
    const char *dir = absolute_dir(path, mem);
    struct service_spec *specs = arena_array(mem, file->count + 1, sizeof(*specs));

    if (!dir)
        return;
    memcpy(specs, file->specs, file->count * sizeof(*specs));
    for (uint32_t i = 0; i < file->count; i++) {
        struct service_spec *s = &specs[i];

        if (s->container.mounts_n)
            resolve_mounts(&s->container, dir, mem);
        if (s->container.image.len > 0)
            continue; /* a container's programs are in its image */
        resolve_program(&s->argv, s->argv_n, functions_program_index(s), dir, mem);
        resolve_program(&s->check.argv, s->check.argv_n, 0, dir, mem);
        resolve_program(&s->before_start.argv, s->before_start.argv_n, 0, dir, mem);
        resolve_program(&s->before_stop.argv, s->before_stop.argv_n, 0, dir, mem);
        if (s->backup) {
            struct backup_spec *backup = arena_alloc(mem, sizeof(*backup));

            *backup = *s->backup;
            resolve_program(&backup->pre_hook.argv, backup->pre_hook.argv_n, 0, dir, mem);
            s->backup = backup;
        }
    }
    file->specs = specs;
}

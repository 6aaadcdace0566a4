#include "client/deploy/selftest_image.h"

#include "lib/os/file.h"
#include "lib/os/spawn.h"
#include "workload/image/image_description.h"

#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LAYER_MAX_BYTES (64u << 20)

/* The program is next to this one in a build directory, and otherwise in libexec. */
static const char *find_program_directory(struct arena *mem)
{
    char *self = realpath("/proc/self/exe", arena_alloc(mem, PATH_MAX));
    const char *own = self ? dirname(self) : "/usr/bin";

    return access(arena_printf(mem, "%s/" SELFTEST_PROGRAM, own), F_OK) == 0
               ? own
               : arena_printf(mem, "%s/../libexec/kith", own);
}

static bool write_part(struct image_work *w, const char *directory, const char *name,
                       struct bytes content)
{
    int error = file_make_directory(directory, 0700);

    if (!error)
        error = file_write(arena_printf(&w->mem, "%s/%s", directory, name), content, 0600);
    return !error ||
           image_work_fail(w, "cannot write in %s: %s; set TMPDIR", directory, strerror(-error));
}

static bool write_image(struct image_work *w, const char *directory, struct bytes layer,
                        struct bytes architecture)
{
    const char *config =
        arena_printf(&w->mem,
                     "{\"os\": \"linux\", \"architecture\": \"" BYTES_FMT "\", "
                     "\"config\": {\"Cmd\": [\"/" SELFTEST_PROGRAM
                     "\", \"serve\"], \"StopSignal\": \"SIGKILL\"}, "
                     "\"rootfs\": {\"type\": \"layers\", \"diff_ids\": [\"sha256:%s\"]}}",
                     BYTES_ARG(architecture), image_description_hash(layer, &w->mem));

    return write_part(w, directory, "layer.tar", layer) &&
           write_part(w, directory, "config.json", bytes_str(config)) &&
           write_part(w, directory, "manifest.json",
                      bytes_str("[{\"Config\": \"config.json\", \"Layers\": [\"layer.tar\"]}]"));
}

const char *selftest_image_write(struct image_work *w, struct bytes architecture)
{
    const char *directory = image_work_new_path(w), *source = find_program_directory(&w->mem);
    const char *const argv[] = {"tar",        "-chf-", "--mtime=@0", "--owner=0",      "--group=0",
                                "--mode=755", "-C",    source,       SELFTEST_PROGRAM, NULL};
    struct spawn_plan tar = {.argv = argv, .fds = {SPAWN_NULL, SPAWN_PIPE}, .fds_n = 2};
    struct buf layer = {0};
    bool ok =
        spawn_capture(&layer, &tar, LAYER_MAX_BYTES, /* timeout_us= */ 0).status == 0
            ? directory && write_image(w, directory, buf_bytes(&layer), architecture)
            : image_work_fail(
                  w, "cannot pack %s/" SELFTEST_PROGRAM ": install the package kith again", source);

    buf_deinit(&layer);
    return ok ? directory : NULL;
}

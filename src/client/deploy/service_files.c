#include "client/deploy/service_files.h"

#include "formats/spec/encoding.h"
#include "formats/spec/relative_paths.h"
#include "formats/spec/spec_load.h"
#include "formats/view/diagnostics.h"
#include "lib/base/mem.h"
#include "lib/os/file.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define FILE_MAX_BYTES (8u << 20)
#define ZONES          "/usr/share/zoneinfo"

struct files {
    const char **paths; /* in mem */
    uint32_t count;
    struct arena *mem;
};

/* ---- collecting paths ---- */

static void add_path(struct files *f, const char *path)
{
    const char **paths = arena_array(f->mem, f->count + 1, sizeof(*paths));

    if (f->count)
        memcpy(paths, f->paths, f->count * sizeof(*paths));
    paths[f->count++] = path;
    f->paths = paths;
}

static int is_service_file(const struct dirent *entry)
{
    const char *end = strrchr(entry->d_name, '.');

    return end && end != entry->d_name && entry->d_name[0] != '.' &&
           (strcmp(end, ".yaml") == 0 || strcmp(end, ".yml") == 0);
}

static int add_directory(struct files *f, const char *path)
{
    struct dirent **entries;
    int n = scandir(path, &entries, is_service_file, alphasort);

    if (n < 0)
        return kith_failed("cannot read the directory %s", path);
    for (int i = 0; i < n; i++) {
        add_path(f, arena_printf(f->mem, "%s/%s", path, entries[i]->d_name));
        free(entries[i]);
    }
    free(entries);
    return n ? KITH_DONE : kith_failed("the directory %s has no *.yaml or *.yml file", path);
}

/* ---- reading one file ---- */

static int read_text(struct buf *ret, const char *path)
{
    int r = file_read(ret, strcmp(path, "-") == 0 ? "/dev/stdin" : path, FILE_MAX_BYTES);

    if (r == FILE_ABSENT)
        return kith_failed("there is no file %s", path);
    if (r == FILE_TOO_LONG)
        return kith_failed("%s is larger than 8 MiB: split it", path);
    encoding_to_utf8(ret);
    return r ? kith_failed("cannot read %s: %s", path, strerror(-r)) : KITH_DONE;
}

int service_files_read_one(struct service_file *ret, const char *path, struct arena *mem,
                           const char *consequence)
{
    struct buf text = {0}, report = {0};
    struct spec_errors errors;
    int status = read_text(&text, path);

    if (status == KITH_DONE) {
        struct bytes kept = arena_bytes(mem, buf_bytes(&text));

        spec_errors_init(&errors, path, kept, mem);
        int r = service_file_read(ret, kept, mem, &errors);

        if (r > 0) {
            spec_errors_print(&errors, &report);
            kith_print_file_errors(&report);
            status = kith_failed("%s has errors%s", path, consequence);
        } else if (r < 0) {
            status = kith_failed("cannot read %s", path);
        } else {
            relative_paths_resolve(ret, path, mem);
        }
    }
    buf_deinit(&text);
    buf_deinit(&report);
    return status;
}

/* ---- merging files ---- */

/* Returns the index of the first file that defines the service, or `n`. */
static uint32_t find_defining_file(const struct service_file *all, uint32_t n, struct bytes name)
{
    for (uint32_t i = 0; i < n; i++) {
        for (uint32_t j = 0; j < all[i].count; j++) {
            if (bytes_equal(all[i].specs[j].name, name))
                return i;
        }
    }
    return n;
}

static int merge_files(const struct files *f, const struct service_file *all,
                       struct service_file *ret, const char *consequence)
{
    uint32_t total = 0;

    for (uint32_t i = 0; i < f->count; i++)
        total += all[i].count;
    if (total > SERVICE_FILE_MAX_SERVICES)
        return kith_failed("more than %d services%s", SERVICE_FILE_MAX_SERVICES, consequence);
    struct service_spec *specs = arena_array(f->mem, total, sizeof(*specs));
    struct explicit_keys *keys = arena_array(f->mem, total, sizeof(*keys));

    *ret = (struct service_file){.specs = specs, .explicit_keys = keys};
    for (uint32_t i = 0; i < f->count; i++) {
        for (uint32_t j = 0; j < all[i].count; j++) {
            uint32_t other = find_defining_file(all, i, all[i].specs[j].name);

            if (other < i)
                return kith_failed(BYTES_FMT " is in %s and in %s: remove one%s",
                                   BYTES_ARG(all[i].specs[j].name), f->paths[other], f->paths[i],
                                   consequence);
            keys[ret->count] = all[i].explicit_keys[j];
            specs[ret->count++] = all[i].specs[j];
        }
    }
    return KITH_DONE;
}

/* Only warns, since the hosts may know other time zones than this machine. */
static void warn_of_unknown_zones(const struct service_file *file, struct arena *mem)
{
    for (uint32_t i = 0; i < file->count && access(ZONES, F_OK) == 0; i++) {
        struct bytes zone = file->specs[i].job.zone;

        if (zone.len && access(arena_printf(mem, ZONES "/" BYTES_FMT, BYTES_ARG(zone)), F_OK) != 0)
            kith_progress(BYTES_FMT ": this machine does not know the time zone " BYTES_FMT
                                    ", and the job never runs if no host knows it; use a name such "
                                    "as Europe/Berlin",
                          BYTES_ARG(file->specs[i].name), BYTES_ARG(zone));
    }
}

int service_files_read(struct service_file *ret, const char *const *paths, size_t paths_n,
                       struct arena *mem, const char *consequence)
{
    struct files f = {.mem = mem};
    int status = KITH_DONE;

    for (size_t i = 0; i < paths_n && status == KITH_DONE; i++) {
        const char *path = paths[i];
        struct stat st;

        if (strcmp(path, "-") != 0 && stat(path, &st) == 0 && S_ISDIR(st.st_mode))
            status = add_directory(&f, path);
        else
            add_path(&f, path);
    }
    struct service_file *all = arena_array(mem, f.count, sizeof(*all));

    for (uint32_t i = 0; i < f.count && status == KITH_DONE; i++)
        status = service_files_read_one(&all[i], f.paths[i], mem, consequence);
    if (status == KITH_DONE)
        status = merge_files(&f, all, ret, consequence);
    if (status == KITH_DONE)
        warn_of_unknown_zones(ret, mem);
    return status;
}

/* ---- other files ---- */

int files_read_other(const char *path, spec_reader *reader, void *ret, struct arena *mem,
                     const char *consequence)
{
    struct buf text = {0}, report = {0};
    struct spec_errors errors;
    int r = spec_load(path, &text, mem, &errors);

    if (r == 0) {
        spec_errors_init(&errors, path, arena_bytes(mem, buf_bytes(&text)), mem);
        r = reader(ret, errors.text, mem, &errors);
    }
    if (r)
        spec_errors_print(&errors, &report);
    kith_print_file_errors(&report);
    buf_deinit(&text);
    buf_deinit(&report);
    return r ? kith_failed("%s has errors: %s", path, consequence) : KITH_DONE;
}

#include "workload/image/image_cdi.h"

#include "formats/spec/cdi_file.h"
#include "formats/spec/yaml.h"
#include "lib/os/file.h"

#include <glob.h>
#include <stdio.h>
#include <string.h>

static const char *const directories[] = {"/etc/cdi", "/var/run/cdi"};

struct source {
    struct source *next;
    const char *path;
    size_t priority;
    struct cdi_file file;
    bool used; /* its common edits have been added */
};

struct registry {
    struct source *sources; /* highest priority first */
    const char *invalid;    /* error of the last invalid file, or NULL */
    struct arena mem;
};

static void load_file(struct registry *r, const char *path, size_t priority)
{
    struct source *s = arena_alloc(&r->mem, sizeof *s);
    struct spec_errors errors;
    struct buf text = {0};
    int rc = file_read(&text, path, YAML_MAX_BYTES);
    *s = (struct source){.next = r->sources, .path = path, .priority = priority};
    spec_errors_init(&errors, path, arena_bytes(&r->mem, buf_bytes(&text)), &r->mem);
    if (rc != 0) {
        r->invalid = arena_printf(&r->mem, "%s: %s", path,
                                  rc == FILE_TOO_LONG ? "it is larger than 1 MiB"
                                  : rc < 0            ? strerror(-rc)
                                                      : "it is a broken link");
    } else if (cdi_file_read(&s->file, errors.text, &r->mem, &errors) != 0) {
        r->invalid = arena_printf(&r->mem, "%s:%u: %s", path, errors.list[0].at.line,
                                  errors.list[0].message);
    } else {
        r->sources = s;
    }
    buf_deinit(&text);
}

static void load_registry(struct registry *r)
{
    for (size_t d = 0; d < sizeof directories / sizeof *directories; d++) {
        glob_t found = {0};
        glob(arena_printf(&r->mem, "%s/*.{json,yaml}", directories[d]), GLOB_BRACE, NULL, &found);
        for (size_t i = 0; i < found.gl_pathc; i++)
            load_file(r, arena_str(&r->mem, bytes_str(found.gl_pathv[i])), d);
        globfree(&found);
    }
}

static struct source *find_source(struct source *from, const char *name)
{
    while (from != NULL && cdi_file_find(&from->file, bytes_str(name)) == NULL)
        from = from->next;
    return from;
}

/* Returns an error message, or NULL. */
static const char *add_device(struct registry *r, const char *name, struct cdi_edits *all)
{
    struct source *s = find_source(r->sources, name);
    if (s == NULL && r->invalid != NULL)
        return arena_printf(&r->mem, "this host has no CDI device %s; a CDI file is invalid: %s",
                            name, r->invalid);
    if (s == NULL)
        return arena_printf(&r->mem,
                            "this host has no CDI device %s: no file in %s or %s defines it", name,
                            directories[0], directories[1]);
    const struct source *duplicate = find_source(s->next, name);
    if (duplicate != NULL && duplicate->priority == s->priority)
        return arena_printf(&r->mem, "both %s and %s define the CDI device %s: remove one",
                            duplicate->path, s->path, name);
    const struct cdi_device *device = cdi_file_find(&s->file, bytes_str(name));
    struct bytes unsupported =
        device->unsupported.len > 0 ? device->unsupported : s->file.common.unsupported;
    if (unsupported.len > 0)
        return arena_printf(
            &r->mem, "the CDI device %s of %s needs " BYTES_FMT ", which Kith does not support",
            name, s->path, BYTES_ARG(unsupported));
    if (!s->used)
        cdi_edits_append(all, &s->file.common.edits, &r->mem);
    s->used = true;
    cdi_edits_append(all, &device->edits, &r->mem);
    return NULL;
}

int image_cdi_print(char *const *names, unsigned count)
{
    struct registry r = {0};
    struct cdi_edits all = {0};
    struct wire_error err;
    struct buf out = {0};
    const char *error = NULL;
    load_registry(&r);
    for (unsigned i = 0; error == NULL && i < count; i++)
        error = add_device(&r, names[i], &all);
    if (error == NULL && wire_check(&cdi_edits_struct, &all, &err) != 0)
        error = arena_printf(&r.mem, "its CDI devices need too many %s", err.field);
    if (error != NULL)
        buf_str(&out, error);
    else
        cdi_edits_encode(&out, &all);
    int rc =
        fwrite(out.data, 1, out.len, stdout) != out.len || fflush(stdout) != 0 || error != NULL;
    buf_deinit(&out);
    arena_deinit(&r.mem);
    return rc;
}

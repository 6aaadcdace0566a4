/* `kith import compose`: a Compose file as a service file. */
#include "cmd/kith/kith.h"
#include "os/file.h"
#include "spec/compose_text.h"
#include "spec/encoding.h"
#include "spec/service_file.h"
#include "spec/service_write.h"

#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define FILE_MAX_BYTES (1u << 20)
#define VARIABLES_MAX  256u

/* What the file refers to: this process's environment, and what stands in .env beside it. */
struct beside {
    char folder[PATH_MAX];
    struct pair variables[VARIABLES_MAX];
    uint32_t variables_n;
    struct arena *mem;
};

static const char *find_variable(void *arg, const char *name)
{
    const struct beside *b = arg;
    const char *own = getenv(name);

    for (uint32_t i = 0; i < b->variables_n && !own; i++) {
        if (bytes_equal_str(b->variables[i].key, name))
            own = arena_str(b->mem, b->variables[i].value);
    }
    return own;
}

static bool read_text(struct buf *ret, const char *path)
{
    bool read = file_read(ret, path, FILE_MAX_BYTES) == 0;

    encoding_make_plain(ret);
    return read;
}

static bool read_beside(void *arg, const char *path, struct buf *ret)
{
    (void)arg;
    return read_text(ret, path);
}

static bool find_folder(struct beside *b, const char *path)
{
    char copy[PATH_MAX];

    if (strcmp(path, "-") == 0)
        return getcwd(b->folder, sizeof(b->folder)) != NULL;
    return snprintf(copy, sizeof(copy), "%s", path) < (int)sizeof(copy) &&
           realpath(dirname(copy), b->folder) != NULL;
}

static void read_variables(struct beside *b, const struct compose_world *world)
{
    struct compose_text t = {.world = world, .mem = b->mem};
    struct buf text = {0};

    if (read_text(&text, arena_printf(b->mem, "%s/.env", b->folder))) {
        struct bytes rest = arena_bytes(b->mem, buf_bytes(&text));

        while (b->variables_n < VARIABLES_MAX &&
               compose_env_line(&t, &rest, &b->variables[b->variables_n]))
            b->variables_n++;
    }
    buf_deinit(&text);
    buf_deinit(&t.unset);
}

/* In the file as comments, and for who types it on stderr. */
static void write_notes(struct buf *out, struct bytes notes)
{
    while (notes.len) {
        const uint8_t *end = memchr(notes.data, '\n', notes.len);
        size_t len = end ? (size_t)(end - notes.data) : notes.len;

        buf_printf(out, "# %.*s\n", (int)len, (const char *)notes.data);
        kith_tell("%.*s", (int)len, (const char *)notes.data);
        notes = len + 1 < notes.len ? bytes_of(notes.data + len + 1, notes.len - len - 1)
                                    : (struct bytes){0};
    }
}

/* What came of it is to be a service file: its errors would be those of `kith apply`. */
static int check_result(const struct kith *k, struct arena *mem)
{
    struct spec_errors errors;
    struct service_file file;
    struct buf report = {0};

    spec_errors_init(&errors, "the service file that would come of it", buf_bytes(&k->out), mem);
    int rc = service_file_read(&file, buf_bytes(&k->out), mem, &errors);

    if (rc) {
        spec_errors_print(&errors, &report);
        kith_failed("this cannot be imported as it is\n%s", buf_cstr(&report));
    }
    buf_deinit(&report);
    return rc ? KITH_FAILED : KITH_DONE;
}

int kith_import_compose(struct kith *k)
{
    const char *path = kith_word(k, 0);
    struct beside b = {.mem = &k->mem};
    struct compose_world world = {
        .folder = b.folder, .variable = find_variable, .read = read_beside, .arg = &b};
    struct spec_errors errors;
    struct buf text = {0}, report = {0};
    struct compose compose;

    if (!find_folder(&b, path) || !read_text(&text, strcmp(path, "-") == 0 ? "/dev/stdin" : path)) {
        buf_deinit(&text);
        return kith_failed("cannot read %s", path);
    }
    read_variables(&b, &world);
    struct bytes content = arena_bytes(&k->mem, buf_bytes(&text));

    buf_deinit(&text);
    spec_errors_init(&errors, path, content, &k->mem);
    if (compose_read(&compose, content, &world, &k->mem, &errors)) {
        spec_errors_print(&errors, &report);
        kith_failed("%s cannot be imported\n%s", path, buf_cstr(&report));
        buf_deinit(&report);
        return KITH_FAILED;
    }
    write_notes(&k->out, compose.notes);
    for (uint32_t i = 0; i < compose.count; i++) {
        buf_str(&k->out, i ? "---\n" : "");
        service_write(&k->out, &compose.specs[i]);
    }
    if (check_result(k, &k->mem) != KITH_DONE)
        return KITH_FAILED;
    return kith_print(k);
}

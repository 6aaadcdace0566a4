#include "workload/image/image_context.h"

#include "formats/compose/dockerfile.h"
#include "formats/compose/scalars.h"
#include "lib/os/file.h"

#include <errno.h>
#include <fts.h>
#include <glob.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

bool image_context_read_rules(struct image_context *c, struct image_work *w)
{
    struct buf text = {0};
    int r = c->ignore_file ? file_read(&text, c->ignore_file, DOCKERFILE_MAX_BYTES) : 0;

    c->rules = dockerignore_parse(buf_bytes(&text), &w->mem);
    buf_deinit(&text);
    return r == 0 || image_work_fail(w, "cannot read %s: %s", c->ignore_file,
                                     strerror(r < 0                ? -r
                                              : r == FILE_TOO_LONG ? EFBIG
                                                                   : ENOENT));
}

/* ---- wildcards ---- */

static const char *escape_wildcards(const char *path, struct arena *mem)
{
    char *ret = arena_alloc(mem, 2 * strlen(path) + 1), *out = ret;

    for (; *path; *out++ = *path++) {
        if (strchr("*?[\\", *path))
            *out++ = '\\';
    }
    return ret;
}

bool image_context_may_match(const struct image_context *c, const char *source, struct arena *mem)
{
    const char *pattern = scalars_join_path(mem, "/", source + strspn(source, "/"));
    glob_t found = {0};

    /* glob() does not read these as the builders do. */
    if (strpbrk(source, "$\\") || strstr(source, "**") || strstr(source, "[!"))
        return true;
    int r = glob(arena_printf(mem, "%s%s", escape_wildcards(c->directory, mem), pattern),
                 GLOB_PERIOD | GLOB_NOSORT, NULL, &found);
    bool may_match = r != 0 && r != GLOB_NOMATCH;

    for (size_t i = 0; !may_match && i < found.gl_pathc; i++) {
        const char *path = found.gl_pathv[i] + strlen(c->directory) + 1;

        may_match = !dockerignore_excludes(c->rules, path) ||
                    dockerignore_may_include_below(c->rules, path);
    }
    globfree(&found);
    return may_match;
}

/* ---- the copy ---- */

/* Appends the entry's name, after those of its excluded directories. */
static void list_entry(struct buf *names, FTSENT *e, const char *path, size_t root_len)
{
    if (e->fts_level == FTS_ROOTLEVEL || e->fts_number)
        return;
    list_entry(names, e->fts_parent, path, root_len);
    e->fts_number = 1;
    buf_printf(names, "./%.*s", (int)(e->fts_pathlen - root_len), path);
    buf_byte(names, '\0');
}

static bool list_files(struct buf *names, const struct image_context *c, struct image_work *w)
{
    char *const roots[] = {arena_printf(&w->mem, "%s/.", c->directory), NULL};
    size_t root_len = strlen(*roots) + 1;
    FTS *walk = fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    bool ok = walk || image_work_fail(w, "cannot read %s: %s", c->directory, strerror(errno));

    for (FTSENT *e; ok && (e = fts_read(walk)) != NULL;) {
        const char *path = e->fts_level == FTS_ROOTLEVEL ? "" : e->fts_path + root_len;

        if (e->fts_info == FTS_DP)
            continue;
        if (*path && dockerignore_excludes(c->rules, path)) {
            if (e->fts_info == FTS_D && !dockerignore_may_include_below(c->rules, path))
                fts_set(walk, e, FTS_SKIP);
        } else if (e->fts_info == FTS_DNR || e->fts_info == FTS_NS || e->fts_info == FTS_ERR) {
            ok = image_work_fail(w, "cannot read %s/%s: %s", c->directory, path,
                                 strerror(e->fts_errno));
        } else {
            list_entry(names, e, path, root_len);
        }
    }
    if (walk)
        fts_close(walk);
    return ok;
}

static bool copy_files(const char *from, const char *to, const char *list, struct image_work *w)
{
    const char *archive = image_work_new_path(w);
    const char *const pack[] = {"tar",
                                "--force-local",
                                "-cf",
                                archive,
                                "--no-recursion",
                                "-C",
                                from,
                                "--no-unquote",
                                "--null",
                                "-T",
                                list,
                                NULL};
    const char *const unpack[] = {"tar", "--force-local",   "-xpf", archive, "-C",
                                  to,    "--no-same-owner", NULL};
    bool ok = image_work_run(w, &(struct image_command){.argv = pack}) &&
              image_work_run(w, &(struct image_command){.argv = unpack});

    unlink(archive);
    return ok;
}

const char *image_context_copy(const struct image_context *c, struct image_work *w)
{
    struct buf names = {0};

    buf_append(&names, ".", sizeof("."));
    const char *list =
        list_files(&names, c, w) ? image_work_write_file(w, buf_bytes(&names)) : NULL;
    const char *copy = list ? image_work_make_directory(w) : NULL;

    buf_deinit(&names);
    if (copy && copy_files(c->directory, copy, list, w))
        return copy;
    image_work_fail(w, "cannot copy the build context: %s", buf_cstr(&w->why));
    return NULL;
}

void image_context_remove_copy(const char *copy, struct image_work *w)
{
    const char *why = arena_str(&w->mem, buf_bytes(&w->why));
    const char *const unprotect[] = {"chmod", "-R", "u+rwx", "--", copy, NULL};
    const char *const delete[] = {"rm", "-rf", "--", copy, NULL};

    /* Only root can empty a read-only directory. */
    (void)image_work_run(w, &(struct image_command){.argv = unprotect});
    (void)image_work_run(w, &(struct image_command){.argv = delete});
    image_work_fail(w, "%s", why);
}

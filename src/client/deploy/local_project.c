#include "client/deploy/local_project.h"

#include "formats/compose/deployment.h"
#include "formats/view/diagnostics.h"
#include "lib/os/file.h"
#include "workload/image/image_inspect.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static int list_directory(const char *path, struct buf *ret)
{
    struct dirent **entries;
    int count = scandir(path, &entries, /* filter= */ NULL, alphasort);

    if (count < 0)
        return -errno;
    for (int i = 0; i < count; i++) {
        if (strcmp(entries[i]->d_name, ".") != 0 && strcmp(entries[i]->d_name, "..") != 0)
            buf_printf(ret, "%s\n", entries[i]->d_name);
        free(entries[i]);
    }
    free(entries);
    return ret->len > COMPOSE_FILE_MAX_BYTES ? -EFBIG : 0;
}

static int read_local(void *arg, const char *path, struct buf *ret)
{
    if (*path && path[strlen(path) - 1] == '/')
        return list_directory(path, ret);
    int result =
        file_read(ret, strcmp(path, "-") == 0 ? "/dev/stdin" : path, COMPOSE_FILE_MAX_BYTES);

    (void)arg;
    return result == FILE_ABSENT ? -ENOENT : result == FILE_TOO_LONG ? -EFBIG : result;
}

static enum compose_file_type get_file_type(void *arg, const char *path)
{
    struct stat st;

    (void)arg;
    if (stat(path, &st) != 0) /* an inaccessible path must not count as absent */
        return errno == ENOENT || errno == ENOTDIR ? COMPOSE_ABSENT : COMPOSE_SPECIAL;
    return S_ISREG(st.st_mode)   ? COMPOSE_REGULAR
           : S_ISDIR(st.st_mode) ? COMPOSE_DIRECTORY
                                 : COMPOSE_SPECIAL;
}

static bool describe_file(void *arg, const char *path, struct compose_file_info *ret)
{
    static const char sqlite_magic[] = "SQLite format 3";
    char head[sizeof(sqlite_magic)];
    struct stat st;
    int fd = stat(path, &st) == 0 && S_ISREG(st.st_mode) ? open(path, O_RDONLY | O_CLOEXEC) : -1;

    (void)arg;
    if (fd < 0)
        return false;
    ssize_t len = read(fd, head, sizeof(head));

    close(fd);
    *ret = (struct compose_file_info){
        .uid = st.st_uid,
        .gid = st.st_gid,
        .mode = st.st_mode & 0777,
        .is_database = len == 0 || (len == (ssize_t)sizeof(head) &&
                                    memcmp(head, sqlite_magic, sizeof(head)) == 0)};
    return true;
}

const struct compose_files local_project_files = {
    .read = read_local, .type = get_file_type, .describe = describe_file};

struct compose_options local_project_options(struct arena *mem)
{
    char here[PATH_MAX];

    return (struct compose_options){
        .files = local_project_files,
        .working_directory = arena_printf(mem, "%s", getcwd(here, sizeof(here)) ? here : "/"),
        .environment = (const char *const *)environ,
    };
}

bool local_project_inspect(void *arg, struct image_metadata *images, uint32_t count,
                           struct arena *mem, struct buf *why)
{
    (void)arg;
    return image_inspect(images, count, COMPOSE_INSPECT_TIMEOUT_S, mem, why);
}

int local_project_report(struct compose_context *c, const char *consequence)
{
    char *rest = arena_str(c->mem, buf_bytes(&c->warnings));

    for (const char *line; (line = strsep(&rest, "\n")) != NULL && *line;)
        kith_progress("warning: %s", line);
    kith_print_file_errors(&c->errors);
    compose_context_deinit(c);
    return c->errors_n ? kith_failed("%s", consequence) : KITH_DONE;
}

#include "client/docker/data_copy.h"

#include "formats/view/diagnostics.h"
#include "workload/storage/local_copy.h"
#include "workload/storage/subprocess.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

struct pass {
    struct backup_job job;
    const char *directory; /* of the copy */
};

static bool check_space(void *arg, uint64_t bytes)
{
    struct pass *p = arg;

    return backup_job_check_space(&p->job, p->directory, bytes, "the copy");
}

static bool patch_file(const char *from, const char *to)
{
    int fd = open(from, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    bool ok = fd >= 0 && local_copy_patch(fd, AT_FDCWD, to);

    if (fd >= 0)
        close(fd);
    return ok;
}

/* After a patch, rsync sets only the other attributes. */
static bool copy_file(struct pass *p, const char *from, const char *to, bool live)
{
    const char *contents = !live && patch_file(from, to) ? "--size-only" : "--ignore-times";
    struct subprocess rsync = {
        .argv = (const char *[]){"rsync", "-aAXS", "--numeric-ids", contents, from, to, NULL}};

    return subprocess_run(&rsync, &p->job.mem) == 0 ||
           backup_job_fail(&p->job, "%s", subprocess_reason(&rsync, &p->job.mem));
}

static bool copy_directory(struct pass *p, struct data_copy *copy, bool live, struct arena *mem)
{
    int64_t began_s = local_copy_stamp();
    struct buf directories = {0};
    struct local_copy_pass pass = {.job = &p->job,
                                   .live = live,
                                   .strict = !live,
                                   .reflinks = !copy->lacks_reflinks,
                                   .patches = !live && copy->lacks_reflinks,
                                   .since_s = copy->since_s,
                                   .directories = &directories,
                                   .known = copy->directories,
                                   .reserve = check_space,
                                   .arg = p};
    bool ok = local_copy_directory(&pass, copy->from, copy->to);

    copy->lacks_reflinks = !pass.reflinks;
    if (ok && live && !pass.partial)
        copy->since_s = began_s;
    copy->directories = ok ? arena_bytes(mem, buf_bytes(&directories)) : (struct bytes){0};
    buf_deinit(&directories);
    return ok;
}

int data_copy_run(struct data_copy *copy, const char *from, const char *to, bool live,
                  struct arena *mem)
{
    char real[PATH_MAX];
    struct stat st;

    if (!realpath(from, real) || stat(real, &st) != 0)
        return kith_failed("cannot read %s: %s", from, strerror(errno));
    if (!copy->from || strcmp(copy->from, real) != 0 || strcmp(copy->to, to) != 0)
        *copy = (struct data_copy){.from = arena_str(mem, bytes_str(real)), .to = to};
    struct pass p = {
        .directory =
            S_ISDIR(st.st_mode) ? to : arena_printf(mem, "%.*s", (int)(strrchr(to, '/') - to), to)};
    bool ok = (S_ISDIR(st.st_mode) ? copy_directory(&p, copy, live, mem)
                                   : copy_file(&p, real, to, live)) &&
              backup_job_sync(&p.job, p.directory);
    int status = ok ? KITH_DONE : kith_failed("%s: %s", from, buf_cstr(&p.job.why));

    buf_deinit(&p.job.why);
    arena_deinit(&p.job.mem);
    return status;
}

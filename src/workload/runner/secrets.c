#include "workload/runner/secrets.h"

#include "lib/base/name_syntax.h"
#include "workload/runner/child.h"
#include "workload/runner/isolation.h"
#include "workload/runner/tool.h"
#include "workload/runtime/init_call.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#define NAME_TRIES 100

int secrets_load(struct run_secrets *ret, struct run_intent *intent, struct arena *mem, char *why,
                 size_t why_size)
{
    struct child_user who;
    if (!intent->secrets)
        return 0;
    if (!runsecrets_get(ret, /* runner= */ 0, &intent->instance, mem)) {
        snprintf(why, why_size, "kith-run was not given its secrets");
        return CHILD_HOST_ERROR;
    }
    fcntl(RUNSECRETS_FD, F_SETFD, FD_CLOEXEC);
    if (intent->container.image.len > 0)
        return 0;
    runsecrets_add_to_env(intent, ret, mem);
    if (child_find_intent_user(intent, &who, why, why_size) != 0)
        return CHILD_INVALID;
    return secrets_put_files(ret, who.uid, who.gid, why, why_size);
}

/* ---- files ---- */

/* Mounts a private tmpfs. An unprivileged daemon cannot, and then uses the plain directory in /dev/shm. */
static void make_private(const char *dir)
{
    if (isolation_unshare())
        (void)mount("kith", dir, "tmpfs", MS_NOSUID | MS_NODEV | MS_NOEXEC, "mode=0711,size=4m");
}

/* Any user could create this name in /dev/shm first. If it exists, atomically exchange it for a new directory.
 * Returns false with errno. */
static bool create_exclusive_dir(const char *dir)
{
    char temp[] = "/dev/shm/kith-XXXXXX";
    bool created = false;
    if (mkdir(dir, 0700) == 0)
        return true;
    if (errno != EEXIST || mkdtemp(temp) == NULL)
        return false;
    for (int tries = 0; !created && tries < NAME_TRIES; tries++)
        created =
            renameat2(AT_FDCWD, temp, AT_FDCWD, dir, RENAME_EXCHANGE) == 0 || mkdir(dir, 0700) == 0;
    tool_remove_tree(temp);
    errno = EEXIST;
    return created;
}

/* Returns -1 with errno. */
static int open_secrets_dir(const struct ulid *instance, const char *dir)
{
    struct statfs fs;
    runsecrets_remove(instance); /* left by a killed run */
    if (!create_exclusive_dir(dir) || chmod(dir, 0711) != 0)
        return -1;
    make_private(dir);
    if (statfs(dir, &fs) != 0 || (fs.f_type != TMPFS_MAGIC && fs.f_type != RAMFS_MAGIC)) {
        errno = EMEDIUMTYPE;
        return -1;
    }
    return open(dir, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

/* Returns false with errno. Two variables may refer to the same file. */
static bool put_file(int dir, const struct run_secret *s, uid_t uid, gid_t gid)
{
    char name[SECRET_USE_NAME_MAX + 1];
    if (!label_is_valid(s->use.name)) {
        errno = EINVAL;
        return false;
    }
    snprintf(name, sizeof name, BYTES_FMT, BYTES_ARG(s->use.name));
    int fd = openat(dir, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0400);
    if (fd < 0)
        return errno == EEXIST;
    errno = ENOSPC; /* for a short write */
    bool done = write(fd, s->value.data, s->value.len) == (ssize_t)s->value.len &&
                fchown(fd, uid, gid) == 0;
    int error = errno;
    close(fd);
    errno = error;
    return done;
}

int secrets_put_files(const struct run_secrets *all, uid_t uid, gid_t gid, char *why,
                      size_t why_size)
{
    struct arena mem = {0};
    if (!runsecrets_have_files(all))
        return 0;
    const char *path = runsecrets_directory(&all->instance, &mem);
    int dir = open_secrets_dir(&all->instance, path);
    bool done = dir >= 0;
    for (uint32_t i = 0; done && i < all->secrets_n; i++)
        done = !all->secrets[i].use.file || put_file(dir, &all->secrets[i], uid, gid);
    if (!done)
        snprintf(why, why_size, "cannot put its secrets into %s: %s", path,
                 errno == EMEDIUMTYPE ? "it is on a disk, not in memory" : strerror(errno));
    if (dir >= 0)
        close(dir);
    arena_deinit(&mem);
    return done ? 0 : CHILD_HOST_ERROR;
}

void secrets_remove_files(const struct run_secrets *all)
{
    struct arena mem = {0};
    if (!runsecrets_have_files(all))
        return;
    umount2(runsecrets_directory(&all->instance, &mem), MNT_DETACH | UMOUNT_NOFOLLOW);
    runsecrets_remove(&all->instance);
    arena_deinit(&mem);
}

/* ---- containers ---- */

int secrets_send_to_container(const struct run_secrets *all, int control, char *why,
                              size_t why_size)
{
    struct arena mem = {0};
    bool sent = true;
    for (uint32_t i = 0; sent && i < all->secrets_n; i++) {
        const struct run_secret *s = &all->secrets[i];
        bool is_arg = bytes_starts(s->use.name, bytes_str("<"));
        struct pair v = is_arg ? (struct pair){s->use.name, s->value}
                               : runsecrets_variable(all, i, /* in_container= */ true, &mem);
        if (v.key.len == 0) /* only provided as a mount */
            continue;
        const char *packet = arena_printf(&mem, "%c" BYTES_FMT "=" BYTES_FMT,
                                          is_arg ? INIT_CALL_WORD : INIT_CALL_SET, BYTES_ARG(v.key),
                                          BYTES_ARG(v.value));
        sent = send(control, packet, strlen(packet), MSG_NOSIGNAL) > 0;
    }
    if (!sent)
        snprintf(why, why_size, "cannot give the container its secrets: %s", strerror(errno));
    arena_deinit(&mem);
    return sent ? 0 : CHILD_HOST_ERROR;
}

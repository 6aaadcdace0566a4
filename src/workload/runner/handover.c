#include "workload/runner/handover.h"

#include "lib/base/arena.h"
#include "lib/base/own_user.h"
#include "lib/base/tree.h"
#include "workload/runner/child.h"
#include "workload/runtime/beneath.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define DEPTH_MAX 512

struct linked_file { /* a file with several hard links */
    TREE_ENTRY(linked_file) place;
    ino_t inode;
    nlink_t links, seen;
    const char *name;
};

static int compare_inodes(const struct linked_file *a, const struct linked_file *b)
{
    return (a->inode > b->inode) - (a->inode < b->inode);
}

TREE_DEFINE(linked_tree, linked_file, place, compare_inodes)

struct handover {
    struct stat top;
    uid_t uid;
    gid_t gid;
    struct linked_tree linked;
    struct arena mem;
};

/* Returns 0, or 1 with errno. */
typedef int visitor(struct handover *h, int fd, const struct stat *st, const char *name);

static bool should_skip(const struct handover *h, const struct stat *st)
{
    return S_ISCHR(st->st_mode) || S_ISBLK(st->st_mode) ||
           (st->st_uid == 0 && h->top.st_uid != 0) ||
           (st->st_uid == h->uid && st->st_gid == h->gid);
}

static bool has_hard_links(const struct stat *st)
{
    return !S_ISDIR(st->st_mode) && st->st_nlink > 1;
}

static int count_link(struct handover *h, int fd, const struct stat *st, const char *name)
{
    struct linked_file key = {.inode = st->st_ino, .links = st->st_nlink};

    (void)fd;
    if (!has_hard_links(st))
        return 0;
    struct linked_file *file = TREE_FIND(linked_tree, &h->linked, &key);

    if (!file) {
        file = arena_alloc(&h->mem, sizeof(*file));
        *file = key;
        file->name = arena_printf(&h->mem, "%s", name);
        TREE_INSERT(linked_tree, &h->linked, file);
    }
    file->seen++;
    return 0;
}

static int change_owner(struct handover *h, int fd, const struct stat *st, const char *name)
{
    struct linked_file key = {.inode = st->st_ino};

    (void)name;
    errno = EAGAIN; /* a hard link was added after the count */
    if (has_hard_links(st) && !TREE_FIND(linked_tree, &h->linked, &key))
        return 1;
    return fchownat(fd, "", h->uid, h->gid, AT_EMPTY_PATH) != 0;
}

static int walk_tree(struct handover *h, int dir, visitor *visit, unsigned depth);

static int walk_entry(struct handover *h, int dir, const char *name, visitor *visit, unsigned depth)
{
    struct stat st;
    int fd = beneath_open(dir, name, O_PATH | O_NOFOLLOW, BENEATH_NO_LINKS);

    if (fd < 0)
        return errno != ENOENT;
    int rc = fstat(fd, &st) != 0;

    if (rc == 0 && st.st_dev == h->top.st_dev) {
        if (S_ISDIR(st.st_mode))
            rc = walk_tree(h, fd, visit, depth + 1);
        if (rc == 0 && !should_skip(h, &st))
            rc = visit(h, fd, &st, name);
    }
    int error = errno;

    close(fd);
    errno = error;
    return rc;
}

static int walk_tree(struct handover *h, int dir, visitor *visit, unsigned depth)
{
    errno = ENAMETOOLONG;
    int fd =
        depth < DEPTH_MAX ? beneath_open(dir, ".", O_RDONLY | O_DIRECTORY, BENEATH_NO_LINKS) : -1;
    DIR *entries = fd >= 0 ? fdopendir(fd) : NULL;
    int rc = entries == NULL;

    while (rc == 0) {
        errno = 0;
        const struct dirent *e = readdir(entries);

        if (!e) {
            rc = errno != 0;
            break;
        }
        if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0)
            rc = walk_entry(h, fd, e->d_name, visit, depth);
    }
    int error = errno;

    if (entries)
        closedir(entries);
    else if (fd >= 0)
        close(fd);
    errno = error;
    return rc;
}

static const char *find_outside_link(struct handover *h)
{
    struct linked_file *file;

    TREE_FOREACH (file, linked_tree, &h->linked) {
        if (file->seen != file->links)
            return file->name;
    }
    return NULL;
}

/* Each step is on disk before the next, so that a power loss leaves a handover that is noticed. */
static int change_owners(struct handover *h, int dir)
{
    return fchown(dir, (uid_t)-1, h->gid) != 0 || fsync(dir) != 0 ||
           walk_tree(h, dir, change_owner, 0) != 0 || syncfs(dir) != 0 ||
           fchown(dir, h->uid, h->gid) != 0;
}

static bool needs_handover(const struct handover *h)
{
    return geteuid() == 0 && (h->top.st_uid != h->uid || h->top.st_gid != h->gid) &&
           (own_user_is_dedicated(h->uid) || own_user_is_dedicated(h->top.st_uid) ||
            own_user_is_dedicated(h->top.st_gid));
}

int handover_run(int dir, const char *name, uid_t uid, gid_t gid, char *why, size_t why_size)
{
    struct handover h = {.uid = uid, .gid = gid};
    int rc = fstat(dir, &h.top) != 0;

    if (rc == 0 && !needs_handover(&h))
        return 0;
    rc = rc || walk_tree(&h, dir, count_link, 0);
    const char *shared = rc == 0 ? find_outside_link(&h) : NULL;

    if (shared) {
        snprintf(why, why_size,
                 "cannot change the owner of %s: its file %s has a hard link elsewhere. Replace "
                 "the file by a copy",
                 name, shared);
        rc = CHILD_INVALID;
    } else if (rc != 0 || change_owners(&h, dir) != 0) {
        snprintf(why, why_size, "cannot give %s to user %u: %s", name, (unsigned)uid,
                 errno == EINVAL ? "the user namespace of this host does not map that id"
                                 : strerror(errno));
        rc = CHILD_HOST_ERROR;
    }
    arena_deinit(&h.mem);
    return rc;
}

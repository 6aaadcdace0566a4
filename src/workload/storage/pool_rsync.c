#include "workload/storage/pool_rsync.h"

#include "workload/storage/pool_plain.h"
#include "workload/storage/subprocess.h"
#include "workload/storage/tree_scan.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* A page that gets dirty while btrfs takes a snapshot can be missing from it, although the file has its new times. */
#define SETTLE_S 60
#define ARGS_MAX 24

enum method { METHOD_SAME = '=', METHOD_TIMES = 't', METHOD_CHECKSUMS = 'c' };

enum owners {
    OWNERS_ANY,     /* the sender is root */
    OWNERS_SENDER,  /* the sender is unprivileged, and owns all files */
    OWNERS_FOREIGN, /* the sender is unprivileged, and some files have other owners */
};

/* "METHOD PARENT BYTES OWNERS" */
struct header {
    enum method method;
    struct ulid parent;
    uint64_t bytes; /* of the files that differ from the parent's */
    enum owners owners;
};

/* ---- the sender ---- */

static struct header build_header(struct pool_set *s, const char *snapshot,
                                  const struct ulid *parent)
{
    const char *old = ulid_is_zero(parent) ? NULL : pool_set_snapshot_path(s, parent);
    struct btrfs_ioctl_get_subvol_info_args info;
    int64_t settled_s =
        old && pool_subvolume_info(old, &info) ? (int64_t)info.otime.sec - SETTLE_S : 0;
    struct tree_difference found = tree_scan_compare(s->job, snapshot, old, settled_s);

    if (s->order->saved) { /* the comparison assumes that the parent is the older one */
        found.same = false;
        found.needs_checksums = true;
    }
    return (struct header){.method = found.same                      ? METHOD_SAME
                                     : found.needs_checksums || !old ? METHOD_CHECKSUMS
                                                                     : METHOD_TIMES,
                           .parent = *parent,
                           .bytes = found.bytes,
                           .owners = geteuid() == 0      ? OWNERS_ANY
                                     : found.other_owner ? OWNERS_FOREIGN
                                                         : OWNERS_SENDER};
}

bool pool_rsync_send(struct pool_set *s, const struct ulid *parent)
{
    struct arena *mem = &s->job->mem;
    const char *snapshot = pool_set_transferred_path(s);
    struct header h = build_header(s, snapshot, parent);
    /* The server command that run_client()'s rsync would start through a remote shell. The letters after the dot are
     * features of rsync 3.2. */
    struct subprocess rsync = {
        .argv = (const char *[]){"rsync", "--server", "--sender",
                                 h.method == METHOD_CHECKSUMS ? "-lHogDtpAXrcSze.LsfxCIv"
                                                              : "-lHogDtpAXrSze.LsfxCIv",
                                 "--compress-choice=lz4", "--numeric-ids", ".",
                                 arena_printf(mem, "%s/", snapshot), NULL},
        .passes_output = true};

    printf("%c %s %" PRIu64 " %d\n", (char)h.method, ulid_text(&h.parent).s, h.bytes,
           (int)h.owners);
    fflush(stdout);
    return h.method == METHOD_SAME || subprocess_run(&rsync, mem) == 0 ||
           backup_job_fail(s->job, "%s", subprocess_reason(&rsync, mem));
}

/* ---- the receiver ---- */

static bool parse_header(struct header *ret, const char *line)
{
    char *rest = NULL;

    if (strlen(line) < 2 + ULID_TEXT_LEN ||
        (*line != METHOD_SAME && *line != METHOD_TIMES && *line != METHOD_CHECKSUMS) ||
        ulid_parse(&ret->parent, bytes_of(line + 2, ULID_TEXT_LEN)) != 0)
        return false;
    ret->method = (enum method)line[0];
    ret->bytes = strtoull(line + 2 + ULID_TEXT_LEN, &rest, 10);
    ret->owners = (enum owners)strtoul(rest, &rest, 10);
    return *rest == '\0' && ret->bytes <= INT64_MAX;
}

/* The parent, or else the newest snapshot, which may still have much in common with the new one. NULL: none. */
static const char *choose_basis(struct pool_set *s, const struct header *h)
{
    if (!ulid_is_zero(&h->parent))
        return pool_set_snapshot_path(s, &h->parent);
    if (!ulid_is_zero(&s->order->repair))
        return NULL;
    return pool_set_find_newest_snapshot(s);
}

/* The --rsh command connects rsync to the stream, and exits when that closes. */
static void make_arguments(const char *argv[ARGS_MAX], struct pool_set *s, const struct header *h,
                           const char *basis)
{
    static const char *const fixed[] = {"rsync",
                                        "-aHAXSz",
                                        "--compress-choice=lz4",
                                        "--numeric-ids",
                                        "--delete",
                                        "--modify-window=-1",
                                        "--no-inc-recursive",
                                        "--blocking-io",
                                        "--rsh=sh -c 'exec 5<&0; cat <&5 >&4 & exec cat <&3'"};
    struct arena *mem = &s->job->mem;
    size_t n = sizeof(fixed) / sizeof(*fixed);

    memcpy(argv, fixed, sizeof(fixed));
    if (h->method == METHOD_CHECKSUMS)
        argv[n++] = "--checksum";
    if (basis && s->pool.no_btrfs_reason)
        argv[n++] = arena_printf(mem, "--link-dest=%s", basis);
    if (geteuid() != 0) {
        argv[n++] = arena_printf(mem, "--usermap=*:%u", geteuid());
        argv[n++] = arena_printf(mem, "--groupmap=*:%u", getegid());
    }
    argv[n++] = "home:";
    argv[n++] = pool_set_path(s, "%s/d/", pool_set_incoming_name(s));
    assert(n < ARGS_MAX);
    argv[n] = NULL;
}

static bool run_client(struct pool_set *s, const struct header *h, const char *basis)
{
    const char *argv[ARGS_MAX];
    struct subprocess rsync = {.argv = argv, .writable = s->directory, .keeps_streams = true};

    make_arguments(argv, s, h, basis);
    if (subprocess_run(&rsync, &s->job->mem) == 0)
        return true;
    /* Use rsync's first line, because the last is only a summary. */
    const char *why = *rsync.errors ? rsync.errors : subprocess_reason(&rsync, &s->job->mem);

    return backup_job_fail(s->job, "%.*s", (int)strcspn(why, "\n"), why);
}

/* On btrfs rsync changes a snapshot of the basis. In a plain pool it links to the basis's files itself. */
static bool prepare_target(struct pool_set *s, const struct header *h, const char *basis,
                           const char *path)
{
    if (basis && !s->pool.no_btrfs_reason)
        return pool_subvolume_snapshot(&s->pool, basis, path, /* read_only= */ false);
    if (basis && h->method == METHOD_SAME)
        return pool_plain_link(&s->pool, basis, path);
    return pool_subvolume_create(&s->pool, path);
}

/* Checks that the files can get correct owners here. A root receiver refuses an unprivileged sender: its services
 * run as other users than the sender, whose uid must not own the volumes here. */
static bool check_owners(struct backup_job *job, enum owners owners)
{
    if (geteuid() == 0)
        return owners == OWNERS_ANY ||
               backup_job_fail(job, "kithd runs as root here but not on the volume's host, so the "
                                    "volume's files would have the wrong owner");
    return owners == OWNERS_SENDER ||
           backup_job_fail(job, "kithd does not run as root here, so it cannot keep the owners of "
                                "the volume's files");
}

bool pool_rsync_receive(struct pool_set *s, const char *header)
{
    const char *path = pool_set_path(s, "%s/d", pool_set_incoming_name(s));
    struct header h;

    if (!parse_header(&h, header) || (h.method != METHOD_CHECKSUMS && ulid_is_zero(&h.parent)))
        return backup_job_fail(s->job, "the volume's host has sent no snapshot");
    if (!check_owners(s->job, h.owners))
        return false;
    const char *basis = choose_basis(s, &h);

    if (!pool_set_reserve(s, h.bytes))
        return false;
    if (pool_measure_margin(&s->pool, &s->order->set, h.bytes) == POOL_MARGIN_CRITICAL)
        return pool_set_refuse_copy(s);
    return prepare_target(s, &h, basis, path) &&
           (h.method == METHOD_SAME || run_client(s, &h, basis)) &&
           pool_subvolume_seal(&s->pool, path);
}

/* `kith cp`: copies files into and out of a running instance, with the instance's own sh and tar. */
#include "client/connection/exec_session.h"
#include "client/deploy/local_program.h"
#include "cmd/kith/short_names.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/*
 * A file that has content is overwritten only after the whole upload has arrived. The size is checked, because the
 * input also ends when the daemon exits. The file is not renamed over, because it may be a link or a mount. The
 * temporary file is unlinked first, so a killed copy leaves nothing behind. The format takes the size and the mode.
 */
#define RECEIVE_FILE                                                                                    \
    "f=$1; [ -d \"$f\" ] && f=$f/$2; t=$f.kith-cp-$$; "                                                 \
    "whole() { [ \"$(wc -c)\" -ge %lld ] || { echo 'kith: the upload is incomplete' >&2; false; }; }; " \
    "if [ -s \"$f\" ] && (umask 077; set -C; true >\"$t\") 2>/dev/null; "                               \
    "then { rm -f -- \"$t\"; cat >&3 && whole <&4 && cat <&5 >\"$f\"; } 3>\"$t\" 4<\"$t\" 5<\"$t\"; "   \
    "else cat >\"$f\"; fi && chmod %o -- \"$f\""

struct copy {
    struct kith *k;
    const char *instance, *remote, *local;
    struct arena mem;
};

static char *directory_of(struct copy *c, const char *path)
{
    return dirname(arena_str(&c->mem, bytes_str(path)));
}

/* Prefixes ./ so that the name cannot be read as an option. */
static char *safe_basename(struct copy *c, const char *path)
{
    return arena_printf(&c->mem, "./%s", basename(arena_str(&c->mem, bytes_str(path))));
}

/* The paths are arguments, and never part of the script. */
static int run_remote(struct copy *c, const char *script, const char *first, const char *second,
                      int in_fd, int out_fd)
{
    return exec_piped(&c->k->conn, c->instance,
                      (const char *[]){"sh", "-c", script, "sh", first, second, NULL}, in_fd,
                      out_fd);
}

/* The cause has been printed. A shell exits with 127 for a program that it does not find. */
static int report_copy_failure(const struct copy *c, int status)
{
    return status == 127 ? kith_failed("the copy has failed: %s needs sh and tar", c->instance)
                         : kith_failed("the copy has failed");
}

static int send_archive(struct copy *c, const char *directory, const char *name)
{
    struct local_program tar;

    if (local_program_start(
            &tar, (const char *[]){"tar", "--create", "--file=-", "--no-unquote",
                                   arena_printf(&c->mem, "--directory=%s", directory), name, NULL}))
        return KITH_FAILED;
    int status = run_remote(c, "mkdir -p -- \"$1\" && exec tar -x -o -f - -C \"$1\"", c->remote,
                            NULL, tar.fd, STDOUT_FILENO);
    int tar_status = local_program_wait(&tar, /* abandon= */ status != 0);

    return status ? report_copy_failure(c, status) : tar_status;
}

static int copy_in(struct copy *c)
{
    int fd = open(c->local, O_RDONLY | O_CLOEXEC);
    struct stat st;
    int status;

    if (fd < 0 || fstat(fd, &st) != 0) {
        status = kith_failed("cannot read %s: %s", c->local, strerror(errno));
    } else if (!S_ISDIR(st.st_mode)) {
        const char *script =
            arena_printf(&c->mem, RECEIVE_FILE, (long long)st.st_size, st.st_mode & 0777);

        status = run_remote(c, script, c->remote, safe_basename(c, c->local), fd, STDOUT_FILENO);
        status = status ? report_copy_failure(c, status) : KITH_DONE;
    } else if (run_remote(c, "[ -d \"$1\" ]", c->remote, NULL, -1, STDOUT_FILENO) == 0) {
        status = send_archive(c, directory_of(c, c->local), safe_basename(c, c->local));
    } else {
        status = send_archive(c, c->local, ".");
    }
    if (fd >= 0)
        close(fd);
    return status;
}

static int unpack_into(struct copy *c, const char *staging)
{
    const char *archive = arena_printf(&c->mem, "%s/archive", staging),
               *files = arena_printf(&c->mem, "%s/files", staging);
    int fd = open(archive, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    struct buf output = {0};
    int status = fd < 0 || mkdir(files, 0755) != 0
                     ? kith_failed("cannot write in %s: %s", staging, strerror(errno))
                     : KITH_DONE;

    if (status == KITH_DONE) {
        status = run_remote(c, "exec tar -c -f - -C \"$1\" \"$2\"", directory_of(c, c->remote),
                            safe_basename(c, c->remote), -1, fd);
        status = status ? report_copy_failure(c, status) : KITH_DONE;
    }
    if (fd >= 0)
        close(fd);
    if (status == KITH_DONE)
        status = local_program_capture(
            &output, (const char *[]){"tar", "--extract", "--force-local", "--no-same-owner",
                                      "--no-same-permissions", "--file", archive, "--directory",
                                      files, NULL});
    buf_deinit(&output);
    return status;
}

/* The archive comes from the container and is untrusted, so it is unpacked in a staging directory, and only the
 * requested name is moved out. */
static int copy_out(struct copy *c)
{
    const char *name = safe_basename(c, c->remote);
    bool contents_only = strcmp(name, "./.") == 0 || strcmp(name, ".//") == 0;
    struct stat st;
    const char *target = !contents_only && stat(c->local, &st) == 0 && S_ISDIR(st.st_mode)
                             ? arena_printf(&c->mem, "%s/%s", c->local, name + 2)
                             : c->local;
    char *staging = arena_printf(&c->mem, "%s/.kith-cp-XXXXXX", directory_of(c, target));
    struct buf output = {0};

    if (strcmp(name, "./..") == 0)
        return kith_usage(c->k, "name the directory itself, not %s", c->remote);
    if (!mkdtemp(staging))
        return kith_failed("cannot write next to %s: %s", target, strerror(errno));
    int status = unpack_into(c, staging);

    if (status == KITH_DONE &&
        rename(arena_printf(&c->mem, "%s/files/%s", staging, contents_only ? "" : name), target) !=
            0)
        status = kith_failed("cannot create %s: %s", target, strerror(errno));
    (void)local_program_capture(&output, (const char *[]){"rm", "-rf", "--", staging, NULL});
    buf_deinit(&output);
    return status;
}

/* As with docker cp, a local path with a colon starts with / or a dot. */
static const char *find_remote_colon(const char *word)
{
    return word[0] == '/' || word[0] == '.' || word[0] == ':' ? NULL : strchr(word, ':');
}

int kith_cp(struct kith *k)
{
    const char *from = kith_word(k, 0), *to = kith_word(k, 1);
    const char *remote = find_remote_colon(from) ? from : to, *colon = find_remote_colon(remote);
    struct copy c = {.k = k, .local = remote == from ? to : from};

    if (!colon || !colon[1] || find_remote_colon(c.local))
        return kith_usage(k, "one argument must be SERVICE:PATH, and the other a local path");
    c.remote = colon + 1;
    k->args.words_n = 1;
    k->args.words[0] = arena_str(&c.mem, bytes_of(remote, (size_t)(colon - remote)));
    int status = short_names_resolve(k, &c.mem);

    c.instance = kith_word(k, 0);
    if (status == KITH_DONE)
        status = remote == from ? copy_out(&c) : copy_in(&c);
    arena_deinit(&c.mem);
    return status;
}

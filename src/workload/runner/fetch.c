#include "workload/runner/fetch.h"

#include "lib/os/spawn.h"
#include "workload/runner/child.h"
#include "workload/runtime/rundir.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define STATUS_LINE_MAX 400 /* below RUNDIR_REPORT_MAX */

static char self[PATH_MAX];

void fetch_locate_self(void)
{
    ssize_t len = readlink("/proc/self/exe", self, sizeof self - 1);
    self[len > 0 ? len : 0] = '\0';
}

char *fetch_sibling_path(struct arena *mem, const char *program)
{
    char *slash = strrchr(self, '/');
    return arena_printf(mem, "%.*s/%s", slash != NULL ? (int)(slash - self) : 0, self, program);
}

struct fetching {
    int output_fd, signals;
    char line[STATUS_LINE_MAX]; /* the latest line */
    size_t len;
    bool line_complete, cancelled;
    fetch_progress_fn *on_progress;
};

/* A line is reported as progress only when the next begins, because the last line is the error message. */
static void split_lines(struct fetching *f, const char *text, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        if (f->line_complete) {
            f->on_progress(f->line);
            f->len = 0;
            f->line_complete = false;
        }
        if (text[i] == '\n')
            f->line_complete = true;
        else if (f->len + 1 < sizeof f->line)
            f->line[f->len++] = text[i];
        f->line[f->len] = '\0';
    }
}

/* Reads kith-image's output until EOF or a signal, which at this stage can only mean stop. */
static void follow_output(struct fetching *f, pid_t pid)
{
    for (;;) {
        char text[512];
        struct signalfd_siginfo s;
        struct pollfd fds[] = {{.fd = f->output_fd, .events = POLLIN},
                               {.fd = f->signals, .events = POLLIN}};
        /* No further output, so the line was progress. */
        if (poll(fds, 2, f->line_complete ? 200 : -1) == 0) {
            f->on_progress(f->line);
            f->len = 0;
            f->line_complete = false;
        }
        while (fds[1].revents != 0 && read(f->signals, &s, sizeof s) == (ssize_t)sizeof s)
            f->cancelled = f->cancelled || s.ssi_signo != SIGCHLD;
        if (f->cancelled) {
            kill(pid, SIGKILL);
            return;
        }
        ssize_t got = fds[0].revents != 0 ? read(f->output_fd, text, sizeof text) : 1;
        if (got == 0 || (got < 0 && errno != EINTR))
            return;
        if (fds[0].revents != 0 && got > 0)
            split_lines(f, text, (size_t)got);
    }
}

static int run_kith_image(char *const argv[], int signals, fetch_progress_fn *on_progress,
                          char *why, size_t why_size)
{
    struct fetching f = {.signals = signals, .on_progress = on_progress};
    struct spawn_plan plan = {.argv = SPAWN_ARGV(argv),
                              .no_search = true,
                              .fds = {SPAWN_INHERIT, SPAWN_PIPE},
                              .fds_n = 2,
                              .sets_mask = true,
                              .death_signal = SIGKILL};
    int status = -1;
    pid_t pid;
    if (spawn_piped(&pid, &f.output_fd, &plan) == 0) {
        follow_output(&f, pid);
        close(f.output_fd);
        status = spawn_wait(pid);
    }
    if (status == 0 && !f.cancelled) /* the signal may arrive as kith-image exits */
        return 0;
    snprintf(why, why_size, "%s",
             f.cancelled      ? "cancelled while its image or artifact was being fetched"
             : f.line[0] != 0 ? f.line
                              : "kith-image exited without a message");
    return WIFEXITED(status) && WEXITSTATUS(status) == CHILD_INVALID ? CHILD_INVALID
                                                                     : CHILD_HOST_ERROR;
}

void fetch_confine(const struct run_intent *intent)
{
    char mark[16];
    snprintf(mark, sizeof mark, "%" PRIu32, intent->network.mark);
    if (intent->network.mark != 0)
        setenv(IMAGES_MARK, mark, /* overwrite= */ 1);
}

int fetch_image(struct image *ret, const struct fetch_options *o, struct arena *mem, char *why,
                size_t why_size)
{
    char *const argv[] = {fetch_sibling_path(mem, "kith-image"), arena_printf(mem, "%s", o->store),
                          arena_str(mem, o->reference),
                          arena_printf(mem, "%llu", (unsigned long long)o->max_bytes), NULL};
    /* Retry, because the sweep may remove the image right after the fetch. */
    for (int tries = 0; tries < 3; tries++) {
        if (images_find(ret, o->store, o->reference, mem)) {
            futimens(ret->lock_fd, NULL);
            return 0;
        }
        if (o->login.len > 0)
            setenv(IMAGES_LOGIN, arena_str(mem, o->login), /* overwrite= */ 1);
        int rc = run_kith_image(argv, o->signals, o->on_progress, why, why_size);
        unsetenv(IMAGES_LOGIN);
        if (rc != 0)
            return rc;
    }
    snprintf(why, why_size, BYTES_FMT " was fetched, but is missing", BYTES_ARG(o->reference));
    return CHILD_HOST_ERROR;
}

int fetch_seccomp(struct bytes *ret, const struct fetch_options *o, uint64_t capabilities,
                  bool hardened, struct arena *mem, char *why, size_t why_size)
{
    char name[IMAGES_SECCOMP_NAME_MAX];
    char *const argv[] = {
        fetch_sibling_path(mem, "kith-image"), "seccomp",
        arena_printf(mem, "%s", o->store),     arena_printf(mem, "%" PRIx64, capabilities),
        hardened ? "hardened" : NULL,          NULL};
    images_seccomp_name(name, capabilities, hardened);
    *ret = rundir_read(o->store, name, mem);
    if (ret->len > 0)
        return 0;
    int rc = run_kith_image(argv, o->signals, o->on_progress, why, why_size);
    *ret = rundir_read(o->store, name, mem);
    if (rc == 0 && ret->len == 0)
        snprintf(why, why_size, "cannot read the seccomp filter %s/%s", o->store, name);
    return ret->len > 0 ? 0 : CHILD_HOST_ERROR;
}

#include "workload/image/image_fetch.h"

#include "core/wire/image_reference.h"
#include "lib/os/clock.h"
#include "lib/os/logfmt.h"
#include "workload/image/image_inspect.h"
#include "workload/runtime/images.h"
#include "workload/runtime/rundir.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define BACKOFF_MIN_US  (1 * KITH_SEC) /* doubles after each attempt */
#define BACKOFF_CAP_US  (30 * KITH_SEC)
#define REFUSED_SECONDS 600 /* how long an oversized image is not fetched again */
#define MEBIBYTE        (1u << 20)

static char last_line[2 * TOOL_LINE_MAX];

void fetch_report(const char *format, ...)
{
    va_list args;
    va_start(args, format);
    vsnprintf(last_line, sizeof last_line, format, args);
    va_end(args);
    puts(last_line);
    fflush(stdout);
}

const char *fetch_last_line(void)
{
    return last_line;
}

const char *fetch_peer_error(struct fetch *f)
{
    return f->peer_error != NULL ? arena_printf(&f->mem, " (%s)", f->peer_error) : "";
}

int fetch_fail(const struct fetch *f, const char *verb)
{
    fetch_report("cannot %s %s: %s", verb, f->label, strerror(errno));
    return FETCH_HOST_ERROR;
}

int fetch_sync(const char *dir)
{
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int rc = fd < 0 || syncfs(fd) != 0;
    if (fd >= 0)
        close(fd);
    return rc;
}

/* ---- size limit ---- */

bool fetch_was_refused(struct fetch *f)
{
    char path[PATH_MAX];
    struct stat st;
    if (!images_path(path, f->store, "ref-", f->reference, ".large") || stat(path, &st) != 0 ||
        time(NULL) - st.st_mtime > REFUSED_SECONDS)
        return false;
    struct bytes limit = rundir_read(f->store, strrchr(path, '/') + 1, &f->mem);
    return strtoull(arena_str(&f->mem, limit), NULL, 10) >= f->max_bytes;
}

static void remember_refusal(struct fetch *f)
{
    char path[PATH_MAX];
    const char *limit = arena_printf(&f->mem, "%" PRIu64, f->max_bytes);
    if (images_path(path, f->store, "ref-", f->reference, ".large"))
        rundir_write(f->store, strrchr(path, '/') + 1, bytes_str(limit), /* sync= */ false);
}

int fetch_refuse(const struct fetch *f)
{
    fetch_report("%s is larger than the %" PRIu64 " MiB that images may have (kithd --image-size)",
                 f->label, f->max_bytes / MEBIBYTE);
    return FETCH_INVALID;
}

int fetch_check_size(struct fetch *f, uint64_t bytes)
{
    if (f->max_bytes == 0 || bytes <= f->max_bytes)
        return FETCH_DONE;
    remember_refusal(f);
    return fetch_refuse(f);
}

/* ---- output of tools ---- */

static void report_progress(void *arg, const char *line, uint64_t bytes)
{
    const struct fetch *f = arg;
    if (line == NULL)
        fetch_report("%s %s: %" PRIu64 " MiB so far", f->activity, f->label,
                     (f->used_bytes + bytes) / MEBIBYTE);
    else if (strstr(line, "Too many requests") != NULL)
        /* Skopeo itself waits as long as the registry demands. */
        fetch_report("waiting for %s: the registry reports too many requests", f->label);
}

/* True if a retry or another host may succeed. All other errors are blamed on the image. */
static bool is_transient(const struct tool *t)
{
    static const char *const patterns[] = {"oo many requests",
                                           "toomanyrequests",
                                           "connection refused",
                                           "connection reset",
                                           "no such host",
                                           "i/o timeout",
                                           "Client.Timeout",
                                           "unexpected EOF",
                                           ": EOF",
                                           "HTTP status: 5",
                                           "server misbehaving",
                                           "TLS handshake",
                                           "no route to host",
                                           "unreachable",
                                           "Temporary failure",
                                           "context deadline",
                                           "status code from registry 5"};
    for (size_t i = 0; i < sizeof patterns / sizeof *patterns; i++)
        if (strstr(t->error_line, patterns[i]) != NULL)
            return true;
    return t->status == FETCH_LATER;
}

/* Runs the tool, and also detects a full disk by its error message. The tool may have deleted its partial files, so
 * that the disk no longer looks full. */
static enum tool_outcome run_tool(struct tool *t)
{
    enum tool_outcome outcome = tool_run(t);
    return outcome == TOOL_FAILED && strstr(t->error_line, "no space left") != NULL ? TOOL_DISK_FULL
                                                                                    : outcome;
}

bool fetch_lacks_variant(const struct tool *t)
{
    return strstr(t->error_line, "no image found in") != NULL;
}

/* Reports a failure, and returns the FETCH_* status. */
static int classify_result(struct fetch *f, struct tool *t, enum tool_outcome outcome)
{
    switch (outcome) {
    case TOOL_DONE:
        return FETCH_DONE;
    case TOOL_MISSING:
        fetch_report("this host cannot %s: it has no %s", f->purpose, t->argv[0]);
        return FETCH_HOST_ERROR;
    case TOOL_TOO_LARGE:
        remember_refusal(f);
        return fetch_refuse(f);
    case TOOL_DISK_FULL:
        fetch_report("this host has no disk space for %s", f->label);
        return FETCH_HOST_ERROR;
    case TOOL_STALLED:
        fetch_report("fetching %s made no progress for %d s", f->label,
                     (int)(FETCH_TIMEOUT_US / KITH_SEC));
        return FETCH_HOST_ERROR;
    case TOOL_FAILED:
        break;
    }
    if (fetch_lacks_variant(t)) {
        fetch_report("%s has no variant for this host's CPU architecture", f->label);
        return FETCH_HOST_ERROR;
    }
    const char *message = logfmt_message(t->error_line);
    /* The advice comes first, because long messages are truncated in an instance's status. */
    fetch_report("cannot fetch %s%s%s: %s", f->label,
                 image_inspect_advice(message, image_reference_strip_login(f->reference), &f->mem),
                 fetch_peer_error(f), message);
    return is_transient(t) || t->status == FETCH_ELSEWHERE ? FETCH_HOST_ERROR : FETCH_INVALID;
}

/* ---- steps ---- */

int fetch_step(struct fetch *f, const char *activity, struct tool *t)
{
    f->activity = activity;
    t->max_bytes = f->max_bytes - f->used_bytes;
    if (f->max_bytes > 0 && t->max_bytes == 0)
        t->max_bytes = 1; /* 0 would lift the limit */
    t->on_progress = report_progress;
    t->arg = f;
    fetch_report("%s %s", activity, f->label);
    return classify_result(f, t, run_tool(t));
}

int fetch_with_retries(struct fetch *f, struct tool *t)
{
    kith_time wait_us = BACKOFF_MIN_US, until_us = clock_now_us() + FETCH_TIMEOUT_US;
    f->activity = "fetching";
    t->max_bytes = f->max_bytes;
    t->stall_us = FETCH_TIMEOUT_US;
    t->on_progress = report_progress;
    t->arg = f;
    fetch_report("fetching %s", f->label);
    for (;;) {
        uint64_t before = t->bytes;
        enum tool_outcome outcome = run_tool(t);
        if (t->bytes > before)
            until_us = clock_now_us() + FETCH_TIMEOUT_US;
        if (outcome != TOOL_FAILED || !is_transient(t) || clock_now_us() + wait_us > until_us)
            return classify_result(f, t, outcome);
        fetch_report("waiting for %s%s: %s; retrying in %d s", f->label, fetch_peer_error(f),
                     logfmt_message(t->error_line), (int)(wait_us / KITH_SEC));
        usleep((useconds_t)wait_us);
        wait_us = kith_time_min(2 * wait_us, BACKOFF_CAP_US);
        int rc = f->other_source != NULL ? f->other_source(f) : FETCH_LATER;
        if (rc != FETCH_LATER)
            return rc;
    }
}

static void ignore_progress(void *arg, const char *line, uint64_t bytes)
{
    (void)arg;
    (void)line;
    (void)bytes;
}

void fetch_remove_tree(const char *path)
{
    const char *const argv[] = {"rm", "-rf", "--one-file-system", "--", path, NULL};
    tool_run(&(struct tool){.argv = argv, .on_progress = ignore_progress});
}

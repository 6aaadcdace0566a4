#include "client/docker/docker_engine.h"

#include "formats/view/diagnostics.h"
#include "lib/os/spawn.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#define OUTPUT_MAX_BYTES ((size_t)256 << 20)

static size_t count_words(const char *const *words)
{
    size_t n = 0;

    while (words && words[n])
        n++;
    return n;
}

static char *trim_end(struct arena *mem, const struct buf *text)
{
    size_t len = text->len;

    while (len && text->data[len - 1] == '\n')
        len--;
    return arena_str(mem, bytes_of(text->data, len));
}

static const char *explain_failure(struct docker_engine *e, const char *const *argv,
                                   struct spawn_result res, const struct buf *errors)
{
    if (res.error == ETIMEDOUT)
        return arena_printf(e->mem, "`%s %s` has timed out", argv[0], argv[1]);
    if (res.error)
        return arena_printf(e->mem, "cannot run %s: %s", argv[0], strerror(res.error));
    return errors->len ? trim_end(e->mem, errors)
                       : arena_printf(e->mem, "`%s %s` has failed", argv[0], argv[1]);
}

/* Returns the text of a warning, or NULL for another line. Compose also prints its progress on stderr. */
static const char *parse_warning(char *line)
{
    static const char plain[] = "WARNING: ", logged[] = "level=warning msg=";
    char *text = strstr(line, logged), *end;

    if (strncmp(line, plain, strlen(plain)) == 0)
        return line + strlen(plain);
    if (!text)
        return NULL;
    text += strlen(logged);
    if (*text != '"')
        return text;
    end = text;
    for (const char *c = text + 1; *c && *c != '"'; c++) {
        bool is_escaped = *c == '\\' && c[1];

        c += is_escaped;
        *end++ = is_escaped && *c == 'n' ? ' ' : *c;
    }
    *end = 0;
    return text;
}

static void show_warnings(struct docker_engine *e, const struct buf *errors)
{
    char *rest = trim_end(e->mem, errors), *line;

    while ((line = strsep(&rest, "\n")) != NULL) {
        const char *text = parse_warning(line), *warned = e->warned ? e->warned : "\n";

        if (!text || strstr(warned, arena_printf(e->mem, "\n%s\n", text)))
            continue;
        kith_progress("warning: Docker: %s", text);
        e->warned = arena_printf(e->mem, "%s%s\n", warned, text);
    }
}

const char *docker_engine_run(struct docker_engine *e, kith_time timeout_us,
                              const char *const *argv, const char *const *more)
{
    size_t argv_n = count_words(argv), more_n = count_words(more);
    const char **all = arena_array(e->mem, argv_n + more_n + 1, sizeof(*all));
    struct buf output = {0}, errors = {0};

    memcpy(all, argv, argv_n * sizeof(*all));
    if (more)
        memcpy(all + argv_n, more, more_n * sizeof(*all));
    struct spawn_plan plan = {.argv = all,
                              .fds = {SPAWN_NULL, SPAWN_PIPE, SPAWN_ERROR_PIPE},
                              .fds_n = 3,
                              .reset_signals = SPAWN_SIGNAL(SIGPIPE)};
    struct spawn_result res =
        spawn_run_monitored(&plan, &(struct spawn_monitor){.output = &output,
                                                           .errors = &errors,
                                                           .output_max = OUTPUT_MAX_BYTES,
                                                           .timeout_us = timeout_us});
    const char *printed = res.status == 0 ? trim_end(e->mem, &output) : NULL;

    if (!printed)
        e->why = explain_failure(e, all, res, &errors);
    else if (!timeout_us)
        show_warnings(e, &errors);
    buf_deinit(&output);
    buf_deinit(&errors);
    return printed;
}

/* Podman's `docker` has no contexts. */
bool docker_engine_is_local(struct docker_engine *e)
{
    const char *host = getenv("DOCKER_HOST");

    if (!host || !*host)
        host = docker_engine_run(
            e, DOCKER_QUERY_US,
            DOCKER_COMMAND("context", "inspect", "--format={{.Endpoints.docker.Host}}"), NULL);
    return !host || !*host || bytes_starts(bytes_str(host), bytes_str("unix://"));
}

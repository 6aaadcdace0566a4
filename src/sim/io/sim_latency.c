#include "sim/io/sim_latency.h"

#include "lib/base/buf.h"
#include "lib/base/mem.h"
#include "lib/os/spawn.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define FILE_NAME "latency/PlanetLabData_1.gz"
/* Larger values are rejected as implausible. */
#define RTT_MAX_MS 10000.0

/* Appends the output of gzip -dc. Returns false on failure. */
static bool gunzip_file(const char *path, struct buf *ret)
{
    struct spawn_plan plan = {.argv = (const char *const[]){"gzip", "-dc", "--", path, NULL},
                              .fds = {SPAWN_INHERIT, SPAWN_PIPE},
                              .fds_n = 2};
    return spawn_capture(ret, &plan, SIZE_MAX, /* timeout_us= */ 0).status == 0;
}

static uint32_t count_lines(const char *text)
{
    uint32_t n = 0;
    for (; (text = strchr(text, '\n')); text++)
        n++;
    return n;
}

static bool read_table(struct sim_latency *ret, const char *text)
{
    size_t n = count_lines(text), cells = n * n;
    if (n == 0 || n > 10000)
        return false;
    ret->rtt_us = mem_alloc(cells * sizeof(*ret->rtt_us));
    for (size_t i = 0; i < cells; i++) {
        char *end;
        double ms = strtod(text, &end);
        if (end == text || !(ms >= 0 && ms < RTT_MAX_MS))
            return false;
        ret->rtt_us[i] = (uint32_t)(ms * 1000);
        text = end;
    }
    ret->map = (struct net_map){.rtt_us = ret->rtt_us, .locations = (uint32_t)n};
    return true;
}

int sim_latency_load(struct sim_latency *ret, const char *data_directory)
{
    struct buf path = {0}, text = {0};
    *ret = (struct sim_latency){0};
    buf_printf(&path, "%s/" FILE_NAME, data_directory);
    int rc = 1;
    if (access(buf_cstr(&path), R_OK) != 0)
        fprintf(stderr, "kith-sim: skipped: no %s (set KITH_DATA)\n", buf_cstr(&path));
    else if (!gunzip_file(buf_cstr(&path), &text) || !read_table(ret, buf_cstr(&text)))
        fprintf(stderr, "kith-sim: %s is not a table of round trips\n", buf_cstr(&path));
    else
        rc = 0;
    if (rc != 0)
        sim_latency_deinit(ret);
    buf_deinit(&path);
    buf_deinit(&text);
    return rc;
}

void sim_latency_deinit(struct sim_latency *l)
{
    mem_free(l->rtt_us);
    *l = (struct sim_latency){0};
}

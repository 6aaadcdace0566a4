/* `kith debug profile`: profiles running instances, and merges their profiles into one report. */
#include "addons/profiler/profile_page.h"
#include "addons/profiler/profile_sum.h"
#include "addons/profiler/profile_targets.h"
#include "addons/profiler/profile_text.h"
#include "cmd/kith/cli_request.h"
#include "formats/view/view_yaml.h"
#include "lib/base/mem.h"
#include "lib/os/file.h"

#include <signal.h>
#include <string.h>

#define DURATION_DEFAULT_MS 10000
#define DURATION_MIN_MS     100
#define DURATION_MAX_MS     600000
#define POLL_INTERVAL_MS    1000u /* per target */
#define RESPONSE_TIMEOUT_MS 3000

static volatile sig_atomic_t interrupted;

static void on_interrupt(int signo)
{
    interrupted = signo;
}

/* ---- requests ---- */

static int find_targets(struct kith *k, struct profile_targets *targets)
{
    int status;
    const struct instances *all =
        cli_request(k, WIRE_GET_INSTANCES, &(struct get_instances){0}, WIRE_INSTANCES, &status);

    for (int i = 0; all && kith_word(k, i); i++) {
        const char *error = profile_targets_add(targets, kith_word(k, i), all);

        if (error)
            return kith_usage(k, "%s", error);
    }
    return status;
}

/* Polls each unfinished target once. Returns the number of targets that are still running. */
static uint32_t poll_targets(struct kith *k, struct profile_targets *targets, uint32_t wait_ms)
{
    uint32_t running = 0;

    for (struct profile_target *t = targets->items; t < targets->items + targets->count; t++) {
        if (t->done)
            continue;
        t->request.wait_ms = wait_ms;
        t->request.cancel = interrupted != 0;
        arena_reset(&k->mem);
        struct conn_result reply =
            cli_request_once(k, WIRE_EXEC, &t->request, (int)wait_ms + RESPONSE_TIMEOUT_MS);

        profile_target_receive(t, reply.kind, reply.response);
        running += !t->done;
    }
    return running;
}

/* Prints an error for each target that has no profile. */
static json_t *collect_profiles(struct profile_targets *targets)
{
    json_t *profiles = json_array();

    for (struct profile_target *t = targets->items; t < targets->items + targets->count; t++) {
        struct buf why = {0};
        json_t *profile = profile_target_result(t, &why);

        if (profile)
            json_array_append_new(profiles, profile);
        else
            kith_failed("%s: %s", t->name, buf_cstr(&why));
        buf_deinit(&why);
    }
    return profiles;
}

/* ---- output ---- */

static bool ends_with(const char *path, const char *end)
{
    return strlen(path) >= strlen(end) && strcmp(path + strlen(path) - strlen(end), end) == 0;
}

static int write_file(const char *path, const json_t *report)
{
    struct buf text = {0};

    if (ends_with(path, ".folded"))
        profile_text_folded(&text, report);
    else
        profile_page_render(&text, report);
    int r = file_write(path, buf_bytes(&text), 0600);

    buf_deinit(&text);
    if (r)
        return kith_failed("cannot write %s: %s", path, strerror(-r));
    kith_progress("written: %s", path);
    return KITH_DONE;
}

static int show_profiles(struct kith *k, const json_t *profiles)
{
    json_t *report = profile_sum_merge(profiles);
    int status =
        args_has(&k->args, FLAG_OUT) ? write_file(k->args.text[FLAG_OUT], report) : KITH_DONE;

    if (k->args.format == VIEW_JSON) {
        view_json_write(&k->out, report, JSON_INDENT(2));
        buf_byte(&k->out, '\n');
    } else if (k->args.format == VIEW_YAML) {
        view_yaml_write(&k->out, report, /* indent= */ 0);
    } else {
        profile_text_render(&k->out, report, k->args.format == VIEW_WIDE);
    }
    json_decref(report);
    int printed = kith_print(k);

    return status ? status : printed;
}

static int run_profilers(struct kith *k, struct profile_targets *targets)
{
    double seconds = targets->duration_ms / 1e3;

    signal(SIGINT, on_interrupt);
    signal(SIGTERM, on_interrupt);
    uint32_t running = poll_targets(k, targets, /* wait_ms= */ 0);

    if (running && k->args.format != VIEW_JSON)
        kith_progress("profiling %u instance%s for %g s", running, running == 1 ? "" : "s",
                      seconds);
    while (running)
        running = poll_targets(k, targets, POLL_INTERVAL_MS / running);
    if (interrupted)
        return 128 + interrupted;
    json_t *profiles = collect_profiles(targets);
    size_t n = json_array_size(profiles);
    int status = n ? show_profiles(k, profiles) : KITH_FAILED;

    json_decref(profiles);
    return status == KITH_DONE && n < targets->count ? KITH_FAILED : status;
}

int kith_profile(struct kith *k)
{
    const char *out = k->args.text[FLAG_OUT];
    int64_t ms = k->args.number[FLAG_FOR];

    if (args_has(&k->args, FLAG_FOR) && (ms < DURATION_MIN_MS || ms > DURATION_MAX_MS))
        return kith_usage(k, "--for: a profile lasts from 100ms to 10m");
    if (out && !ends_with(out, ".html") && !ends_with(out, ".folded"))
        return kith_usage(k,
                          "--out: name a file that ends in .html, or in .folded for other tools");
    struct profile_targets *targets = mem_alloc(sizeof(*targets));

    targets->duration_ms = args_has(&k->args, FLAG_FOR) ? (uint32_t)ms : DURATION_DEFAULT_MS;
    targets->new_session = connection_new_id;
    int status = find_targets(k, targets);

    if (status == KITH_DONE)
        status = run_profilers(k, targets);
    profile_targets_deinit(targets);
    mem_free(targets);
    return status;
}

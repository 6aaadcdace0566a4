/* Queries and resizes pools, which are the services that run earning nodes. */
#include "addons/earn/daemon/earn_serve.h"

#include "addons/earn/raw_json.h"
#include "formats/spec/service_file.h"
#include "formats/spec/service_write.h"
#include "lib/os/clock.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define CHECK_INTERVAL_US 50000

#define FAIL_WITH(a, ...) (text_sanitize_printf((a)->why, REMARK_SIZE, __VA_ARGS__), false)

/* The optional `ret_problem` receives the reason why the service is not at its count. */
static bool service_get(struct api *a, const char *name, struct pool_service *ret,
                        char *ret_problem)
{
    long status = api_request(a, "GET", (struct bytes){0}, "/api/v1/services/%s", name);
    json_t *s = api_parse_if_ok(a, status);
    const json_t *spec = json_object_get(s, "spec"),
                 *resources = json_object_get(spec, "resources");

    *ret = (struct pool_service){.count = api_json_number(s, "count"),
                                 .running = api_json_number(s, "running"),
                                 .healthy = api_json_number(s, "healthy"),
                                 .limit_millis =
                                     api_json_number(json_object_get(spec, "limits"), "cpu_millis"),
                                 .exists = strcmp(api_json_text(s, "desired"), "running") == 0,
                                 .every_host = json_is_true(json_object_get(s, "every_host")),
                                 .requests_resources = api_json_number(resources, "cpu_millis") ||
                                                       api_json_number(resources, "memory_bytes") ||
                                                       api_json_number(resources, "disk_bytes")};
    if (ret_problem)
        text_sanitize(ret_problem, REMARK_SIZE, bytes_str(api_json_text(s, "problem")));
    json_decref(s);
    return status == 200 || status == 404;
}

static struct earn_pool_status observe_pool(const struct pool_service *s,
                                            const struct pool_terms *settings)
{
    int64_t units = settings->step_millis
                        ? (s->limit_millis + settings->step_millis - 1) / settings->step_millis
                        : s->count;

    if (!s->exists || units > UNITS_MAX || (settings->step_millis ? !units : s->every_host))
        return (struct earn_pool_status){0};
    return (struct earn_pool_status){.exists = true,
                                     .healthy = s->healthy >= s->count,
                                     .units = units,
                                     .limit_millis = s->limit_millis};
}

bool pools_get(struct api *a, const struct terms *settings, struct pool_service ret[PROTOCOLS],
               struct earn_pool_status ret_observed[PROTOCOLS])
{
    for (size_t i = 0; i < PROTOCOLS; i++) {
        ret[i] = (struct pool_service){0};
        if (settings->pools[i].service[0] &&
            !service_get(a, settings->pools[i].service, &ret[i], NULL))
            return false;
        ret_observed[i] = observe_pool(&ret[i], &settings->pools[i]);
    }
    return true;
}

/* ---- commands ---- */

/* Wait until a majority has stored the command, so that it cannot take effect after another host has rolled it back. */
#define ACK "?ack=majority&timeout=2s"

bool pool_scale(struct api *a, const char *service, int64_t count, const char *cause)
{
    json_t *change =
        json_pack("{s:I,s:s+}", "count", (json_int_t)count, "why", "kith-earn: ", cause);
    char *text = json_dumps(change, JSON_COMPACT);
    long status = api_request(a, "POST", bytes_str(text), "/api/v1/services/%s/scale" ACK, service);

    free(text);
    json_decref(change);
    return status == 202;
}

/* No command changes only a limit, so this reapplies the service file with the new CPU limit. */
static bool set_cpu_limit(struct api *a, const char *service, int64_t millis)
{
    struct arena mem = {0};
    struct buf changed = {0};
    struct spec_errors errors;
    struct service_file file;

    if (api_request(a, "GET", (struct bytes){0}, "/api/v1/services/%s/file", service) != 200)
        return false;
    struct bytes text = arena_bytes(&mem, a->fetch.body);

    spec_errors_init(&errors, service, text, &mem);
    bool done = (service_file_read(&file, text, &mem, &errors) == 0 && file.count == 1) ||
                FAIL_WITH(a, "this version of kith-earn cannot read its service file");

    if (done) {
        struct service_spec spec = file.specs[0];

        spec.limits.cpu_millis = (uint64_t)millis;
        service_write(&changed, &spec);
        done = api_request(a, "PUT", buf_bytes(&changed), "/api/v1/services" ACK) == 202;
    }
    buf_deinit(&changed);
    arena_deinit(&mem);
    return done;
}

static bool set_pool_size(struct api *a, const struct pool_step *step, int64_t value,
                          const char *cause)
{
    return step->by_limit ? set_cpu_limit(a, step->service, value)
                          : pool_scale(a, step->service, value, cause);
}

bool pool_roll_back(struct api *a, const struct pool_step *step, const char *cause)
{
    /* After 404 or 409 there is nothing to undo: the step was refused too, or the service has been removed or
     * replaced. After 403, that holds only if it still has its old size. */
    struct pool_service current;

    if (set_pool_size(a, step, step->from, cause) || a->fetch.status == 404 ||
        a->fetch.status == 409)
        return true;
    return a->fetch.status == 403 && service_get(a, step->service, &current, NULL) &&
           (step->by_limit ? current.limit_millis : current.count) == step->from;
}

static bool command_is_done(struct api *a, const char *id)
{
    json_t *c =
        api_parse_if_ok(a, api_request(a, "GET", (struct bytes){0}, "/api/v1/commands/%s", id));
    bool done = strcmp(api_json_text(c, "state"), "done") == 0;

    json_decref(c);
    return done;
}

enum step_state { STEP_UNFINISHED, STEP_APPLIED, STEP_FAILED };

static enum step_state query_step_state(struct api *a, const struct pool_step *step,
                                        const char *command, char *problem)
{
    struct pool_service s;

    if (!service_get(a, step->service, &s, problem))
        return STEP_UNFINISHED;
    if (!s.exists || (step->by_limit ? s.limit_millis : s.count) != step->to) {
        text_sanitize_printf(a->why, REMARK_SIZE, "its settings were changed meanwhile");
        return STEP_FAILED;
    }
    if (!step->by_limit && step->to < step->from)
        return s.running <= step->to ? STEP_APPLIED : STEP_UNFINISHED;
    return s.healthy >= s.count && command_is_done(a, command) ? STEP_APPLIED : STEP_UNFINISHED;
}

bool pool_resize(struct api *a, const struct pool_step *step, const char *cause, int64_t timeout_s,
                 const char *(*abort_reason)(void *arg), void *arg)
{
    kith_time deadline_us = clock_now_us() + timeout_s * KITH_SEC;
    char command[NAME_SIZE], problem[REMARK_SIZE] = "";
    enum step_state state;

    if (!set_pool_size(a, step, step->to, cause))
        return false;
    json_t *accepted = api_parse_response(a);

    text_sanitize(command, sizeof(command), bytes_str(api_json_text(accepted, "command")));
    json_decref(accepted);
    while ((state = query_step_state(a, step, command, problem)) == STEP_UNFINISHED) {
        const char *why = abort_reason(arg);

        if (why)
            return FAIL_WITH(a, "%s", why);
        if (clock_now_us() > deadline_us)
            return FAIL_WITH(a, "it was not healthy within %" PRId64 " s%s%s", timeout_s,
                             *problem ? ": " : "", problem);
        usleep(CHECK_INTERVAL_US);
    }
    return state == STEP_APPLIED;
}

/* API routes that define feature flags, and accept applications' reports about them
 * (docs/guides/deploy/feature-flags.md). */
#include "api/v1/native.h"
#include "api/v1/native_request.h"
#include "core/flags/flag_tally.h"
#include "formats/spec/flag_file.h"

#include <math.h>

#define TOOK_MAX_MS 1e9

void native_put_flags(struct exchange *x)
{
    struct put_flags request = {0};

    if (!native_parse_file(x, flag_file_read, &request, sizeof(request)))
        return;
    /* `anew` restarts rollouts and experiments even if they are unchanged. */
    request.restart = target_flag(&x->target, "anew");
    native_request(x, WIRE_PUT_FLAGS, &request, native_one);
}

/* Returns an error message, or NULL. The report borrows its strings from `item`. */
static const char *read_report(json_t *item, struct flag_report *ret, json_error_t *error)
{
    const char *user, *service = "";
    double took_ms = 0, score = NAN;
    int failed = 0;

    if (json_unpack_ex(item, error, JSON_STRICT, "{s:s, s?s, s?b, s?F, s?F}", "user", &user,
                       "service", &service, "failed", &failed, "took_ms", &took_ms, "score",
                       &score))
        return error->text;
    if (took_ms < 0 || took_ms > TOOK_MAX_MS)
        return "took_ms must be a non-negative number of milliseconds";
    if (fabs(score) * 1000 > (double)FLAG_SCORE_MAX)
        return "a score must be between -1000000 and 1000000";
    *ret = (struct flag_report){.user = bytes_str(user),
                                .service = bytes_str(service),
                                .failed = failed,
                                .duration_us = (uint64_t)ceil(took_ms * 1000),
                                .scored = !isnan(score),
                                .score = isnan(score) ? 0 : llround(score * 1000)};
    return NULL;
}

void native_report_flag(struct exchange *x)
{
    json_t *body = native_parse_body(x);

    if (!body)
        return;
    size_t n = json_is_array(body) ? json_array_size(body) : 1;
    struct flag_report *reports = arena_array(&x->mem, n, sizeof(*reports));
    struct report_flag request = {.name = x->match.args[0], .reports = reports};
    const char *problem = NULL;
    json_error_t error;

    for (size_t i = 0; !problem && i < n; i++)
        problem = read_report(json_is_array(body) ? json_array_get(body, i) : body,
                              &reports[request.reports_n++], &error);
    if (problem)
        response_error(
            x, 400, "bad_request",
            "report %u: %s (a report has user, and may have service, failed, took_ms and score)",
            request.reports_n, problem);
    else
        native_request(x, WIRE_REPORT_FLAG, &request, native_one);
    json_decref(body);
}

/* GET /api/v1/history: docs/guides/operate/monitoring.md. */
#include "api/http/target.h"
#include "api/v1/native.h"
#include "api/v1/native_request.h"
#include "formats/spec/units.h"
#include "formats/view/view_history.h"
#include "lib/os/clock.h"

/* Parses Unix milliseconds or an age; *ret is 0 if the parameter is absent. Returns false after responding with an
 * error. */
static bool read_time(struct exchange *x, const char *name, int64_t *ret)
{
    struct bytes text = target_get(&x->target, name);
    uint64_t number;
    int64_t ago_us;

    *ret = 0;
    if (text.len == 0)
        return true;
    if (read_number(text, &number) == 0 && number > 0 && number <= INT64_MAX)
        *ret = (int64_t)number;
    else if (units_parse_duration_us(text, &ago_us) == 0)
        *ret = (clock_wall_us() - ago_us) / KITH_MS;
    else
        response_error(x, 400, "bad_request",
                       "%s: expected an age such as 90m, 6h or 7d, or Unix milliseconds", name);
    return x->response.status < 400;
}

static bool read_step(struct exchange *x, uint32_t *ret)
{
    struct bytes text = target_get(&x->target, "step");
    int64_t step_us = 0;

    if (text.len && (units_parse_duration_us(text, &step_us) || step_us < KITH_SEC ||
                     step_us > 60 * 24 * KITH_HOUR / 2)) {
        response_error(x, 400, "bad_request",
                       "step: expected a duration such as 10s, 5m or 1h, up to 30d");
        return false;
    }
    *ret = (uint32_t)(step_us / KITH_MS);
    return true;
}

static bool read_series(struct exchange *x, struct get_history *q)
{
    struct bytes *series = arena_array(&x->mem, TARGET_PARAMS_MAX + 1, sizeof(*series));
    unsigned at = 0;

    q->series = series;
    while (target_next_value(&x->target, "series", &at, &series[q->series_n]))
        q->series_n += series[q->series_n].len > 0;
    return true;
}

static void show_history(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct history_values values;
    struct wire_error err;

    (void)kind;
    if (history_values_decode(&values, payload, &x->mem, &err)) {
        response_error(x, 500, "internal", "cannot parse the daemon's response");
    } else if (bytes_equal_str(target_get(&x->target, "format"), "csv")) {
        response_text(x, "text/csv; charset=utf-8", "");
        view_history_write_csv(&x->response.body, &values);
    } else {
        view_history_write_json(response_json(x), &values);
    }
}

void native_history(struct exchange *x)
{
    struct get_history q = {.node = target_get(&x->target, "node"),
                            .forecast = target_flag(&x->target, "forecast"),
                            .recommend = target_flag(&x->target, "needs")};
    struct bytes format = target_get(&x->target, "format");

    if (format.len && !bytes_equal_str(format, "csv") && !bytes_equal_str(format, "json"))
        response_error(x, 400, "bad_request", "format: expected json or csv");
    else if (read_time(x, "from", &q.from_ms) && read_time(x, "to", &q.to_ms) &&
             read_step(x, &q.step_ms) && read_series(x, &q))
        native_request(x, WIRE_GET_HISTORY, &q, show_history);
}

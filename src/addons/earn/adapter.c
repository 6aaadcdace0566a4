#include "addons/earn/adapter.h"

#include "addons/earn/raw_json.h"
#include "lib/calendar/civil.h"

#include <inttypes.h>

#define READING_AMOUNT_MAX (MONEY_MAX / 1000) /* a billion tokens */

const struct adapter *const adapters[PROTOCOLS] = {&adapter_golem, &adapter_grass, &adapter_storj,
                                                   &adapter_streamr};

void poll_begin(struct poll *p, const struct account *a, int64_t now_s)
{
    *p = (struct poll){.account = a, .now_s = now_s};
}

static const struct adapter_step *step_of(const struct poll *p)
{
    return &adapters[p->account->protocol]->steps[p->step];
}

const struct adapter_step *poll_build_request(const struct poll *p, struct buf *path,
                                              struct buf *body)
{
    const struct adapter_step *step = step_of(p);

    buf_str(path, step->path);
    if (step->build)
        step->build(path, body, p);
    return step;
}

static const char *explain_status(long status)
{
    if (status == 401 || status == 403)
        return ": the secret is wrong, missing or has expired";
    if (status == 404)
        return ": this is another kind of node, or its version is too old";
    return status == 429 ? ": too many requests" : "";
}

/* Returns false with the reason in p->error. */
static bool parse_response(struct poll *p, const struct adapter_step *step, long status,
                           struct bytes body)
{
    const char *what = step->to_chain ? "the chain's RPC" : step->path;

    if (status != 200) {
        if (step->optional && status != 401 && status != 403 && status != 429)
            return true;
        text_sanitize_printf(p->error, sizeof(p->error), "%s answered %ld%s", what, status,
                             explain_status(status));
        return false;
    }
    struct bytes json = raw_validate(body, &p->mem);

    if ((json.len && step->parse(p, json)) || step->optional)
        return true;
    if (!p->error[0])
        text_sanitize_printf(p->error, sizeof(p->error), "the answer of %s is %s", what,
                             json.len ? "not in the documented format" : "not JSON");
    return false;
}

enum poll_result poll_on_response(struct poll *p, long status, struct bytes body)
{
    bool parsed = parse_response(p, step_of(p), status, body);

    arena_deinit(&p->mem);
    if (!parsed)
        return POLL_FAILED;
    p->step++;
    return step_of(p)->path ? POLL_CONTINUE : POLL_DONE;
}

/* ---- for the adapters ---- */

struct bytes poll_json_member(struct poll *p, struct bytes object, const char *name)
{
    return raw_member(object, name, &p->mem);
}

bool poll_add_money(money *sum, money m)
{
    *sum += m;
    return *sum <= READING_AMOUNT_MAX && *sum >= -READING_AMOUNT_MAX;
}

bool poll_add_amount(struct poll *p, money *sum, struct bytes object, const char *name,
                     unsigned scale)
{
    money m;

    return raw_read_money(&m, poll_json_member(p, object, name), scale, &p->mem) &&
           poll_add_money(sum, m);
}

int64_t poll_read_count(struct poll *p, struct bytes object, const char *name)
{
    money n = 0;

    return poll_add_amount(p, &n, object, name, 0) && n > 0 && n <= EARN_COUNT_MAX ? (int64_t)n : 0;
}

void poll_set_remark(struct poll *p, enum health_level level, const char *text)
{
    if (p->reading.remark[0] && p->reading.health >= level)
        return;
    p->reading.health = level;
    text_sanitize(p->reading.remark, sizeof(p->reading.remark), bytes_str(text));
}

int64_t month_of(int64_t at_s)
{
    struct civil date = civil_from_days(at_s / DAY_S);

    return (date.year - 1970) * 12 + date.month - 1;
}

int64_t month_begin_s(int64_t month)
{
    return civil_to_days((struct civil){1970 + month / 12, (uint32_t)(month % 12 + 1), 1}) * DAY_S;
}

void month_write(struct buf *out, int64_t month)
{
    buf_printf(out, "%04" PRId64 "-%02" PRId64, 1970 + month / 12, month % 12 + 1);
}

void day_write(struct buf *out, int64_t day)
{
    month_write(out, month_of(day * DAY_S));
    buf_printf(out, "-%02" PRIu32, civil_from_days(day).day);
}

#include "core/control/flags/flag_requests.h"

#include "core/control/catalog/service_status.h"
#include "core/control/common/reply.h"
#include "core/control/flags/flag_rollouts.h"
#include "core/flags/flag_check.h"
#include "core/flags/flag_pack.h"
#include "core/wire/frame.h"
#include "core/wire/text.h"

struct request {
    struct context *c;
    struct turn *t;
    const struct incoming *in;
    struct arena mem;
};

static void reply_success(struct request *r, const char *text, uint64_t wait)
{
    struct buf out = {0};

    done_encode(&out, &(struct done){.text = bytes_str(text)});
    turn_reply(r->t, r->in, WIRE_DONE, buf_bytes(&out), wait);
    buf_deinit(&out);
}

/* Replies with an error and returns false if the flag does not exist. */
static bool find_or_fail(struct request *r, struct bytes name, struct flag_state *ret)
{
    if (flag_rows_get(r->t->state, name, ret, &r->mem))
        return true;
    turn_fail(r->t, r->in, FAIL_CODE_NOT_FOUND,
              "there is no flag " BYTES_FMT ": `kith flag ls` shows all", BYTES_ARG(name));
    return false;
}

static const struct row *next_flag(const struct turn *t, const struct row *row)
{
    struct bytes prefix = bytes_str(FLAG_ROWS_FLAG);

    return row ? state_next(t->state, row, prefix) : state_first(t->state, TABLE_ID_FLAG, prefix);
}

static uint32_t count_flags(const struct turn *t)
{
    uint32_t n = 0;

    for (const struct row *row = next_flag(t, NULL); row; row = next_flag(t, row))
        n++;
    return n;
}

/* ---- changes ---- */

static bool is_same_spec(const struct flag_spec *a, const struct flag_spec *b)
{
    struct buf x = {0}, y = {0};

    flag_spec_encode(&x, a);
    flag_spec_encode(&y, b);
    bool same = bytes_equal(buf_bytes(&x), buf_bytes(&y));

    buf_deinit(&x);
    buf_deinit(&y);
    return same;
}

static bool is_same_canary(const struct flag_spec *a, const struct flag_spec *b)
{
    struct flag_spec x = {
        .name = a->name, .kind = a->kind, .value = a->value, .rollout = a->rollout};
    struct flag_spec y = {
        .name = b->name, .kind = b->kind, .value = b->value, .rollout = b->rollout};

    /* `rollout` holds the canary's settings. The time and the number of reports per step may change during a
     * rollout. */
    x.rollout.min_step_ms = y.rollout.min_step_ms;
    x.rollout.min_reports = y.rollout.min_reports;
    return is_same_spec(&x, &y);
}

static void remove_canaries(struct request *r, struct bytes name)
{
    struct bytes prefix = flag_rows_canary_key(name, /* round= */ NULL, &r->mem);
    struct state *state = r->t->state;

    for (const struct row *row = state_first(state, TABLE_ID_FLAG, prefix); row;
         row = state_next(state, row, prefix))
        (void)state_delete(state, TABLE_ID_FLAG, row->key, FLAG_MAJOR_REMOVED);
}

/* Returns the result of state_put(). Increments *changed if the flag changes. */
static int store_flag(struct request *r, const struct flag_spec *spec, bool restart,
                      uint32_t *changed)
{
    struct flag_row row = {.spec = *spec,
                           .changed_ms = r->t->wall_us / KITH_MS,
                           .by = wire_text_clip(r->in->who.name, FLAG_ROW_BY_MAX)};
    struct flag_state previous;
    struct buf value = {0};
    bool same_rollout = flag_rows_get(r->t->state, spec->name, &previous, &r->mem) && !restart &&
                        is_same_canary(spec, &previous.row.spec);

    if (same_rollout && is_same_spec(spec, &previous.row.spec))
        return 0;
    if (flag_arm_count(spec))
        row.round = same_rollout ? previous.row.round : turn_ulid(r->t);
    flag_row_encode(&value, &row);
    int result = state_put(r->t->state, TABLE_ID_FLAG, flag_rows_key(spec->name, &r->mem),
                           buf_bytes(&value), /* major= */ 0, /* expires_ms= */ 0);

    buf_deinit(&value);
    (*changed)++;
    if (result || same_rollout)
        return result;
    remove_canaries(r, spec->name);
    return flag_arm_count(spec) ? flag_rollouts_set_step(r->t, &row, /* step= */ 0) : 0;
}

/* Returns NULL, or the reason for rejecting the whole request. */
static const char *validate_put(struct request *r, const struct put_flags *request)
{
    uint32_t count = count_flags(r->t);

    if (members_feature_level(r->c->catalog.members) < FEATURE_FLAGS)
        return "some hosts run a version without flags: upgrade them first";
    for (uint32_t i = 0; i < request->flags_n; i++) {
        const struct flag_spec *spec = &request->flags[i];
        const char *error = flag_check(spec);
        struct flag_state previous;

        if (error)
            return arena_printf(&r->mem, BYTES_FMT ": %s", BYTES_ARG(spec->name), error);
        if (!flag_rows_get(r->t->state, spec->name, &previous, &r->mem))
            count++;
        else if (previous.row.spec.kind != spec->kind)
            return arena_printf(
                &r->mem,
                BYTES_FMT
                " is of type %s, which its readers rely on: remove it first to give it type %s",
                BYTES_ARG(spec->name), flag_kind_name(previous.row.spec.kind),
                flag_kind_name(spec->kind));
    }
    return count > FLAG_REQUESTS_FLAGS_MAX ? "a cluster has at most 1024 flags: remove some" : NULL;
}

static void handle_put(struct request *r, const struct put_flags *request)
{
    const char *error = validate_put(r, request);
    uint32_t changed = 0;

    if (error) {
        turn_fail(r->t, r->in, FAIL_CODE_REJECTED, "%s", error);
        return;
    }
    for (uint32_t i = 0; i < request->flags_n; i++) {
        if (store_flag(r, &request->flags[i], request->restart, &changed)) {
            turn_fail(r->t, r->in, FAIL_CODE_NOT_READY, "this host cannot store the change now");
            return;
        }
    }
    reply_success(r,
                  arena_printf(&r->mem, "%u of %u flags changed", (unsigned)changed,
                               (unsigned)request->flags_n),
                  state_unstored_token(r->t->state));
}

static void handle_drop(struct request *r, const struct drop_flag *request)
{
    struct flag_state flag;

    if (!find_or_fail(r, request->name, &flag))
        return;
    if (state_delete(r->t->state, TABLE_ID_FLAG, flag_rows_key(request->name, &r->mem),
                     /* major= */ 0)) {
        turn_fail(r->t, r->in, FAIL_CODE_NOT_READY, "this host cannot store the change now");
        return;
    }
    remove_canaries(r, request->name);
    reply_success(r,
                  arena_printf(&r->mem, BYTES_FMT " is removed: applications use their own default",
                               BYTES_ARG(request->name)),
                  state_unstored_token(r->t->state));
}

/* ---- queries and reports ---- */

static struct flag_info describe_flag(struct request *r, const struct flag_state *flag)
{
    struct flag_info info = {.spec = flag->row.spec,
                             .progress = flag->progress,
                             .changed_ms = flag->row.changed_ms,
                             .by = flag->row.by,
                             .arms_n = flag_arm_count(&flag->row.spec)};

    if (!info.arms_n)
        return info;
    struct flag_tally *totals = arena_array(&r->mem, FLAG_ARMS, sizeof(*totals));
    struct flag_arm *arms = arena_array(&r->mem, info.arms_n, sizeof(*arms));

    flag_reports_sum(r->c, r->t, flag, totals);
    for (uint32_t i = 0; i < info.arms_n; i++)
        arms[i] = flag_tally_to_arm(&totals[i]);
    info.arms = arms;
    return info;
}

static void handle_get(struct request *r, const struct get_flags *request)
{
    struct flag_info *infos = arena_array(&r->mem, count_flags(r->t) + 1, sizeof(*infos));
    struct flag_list list = {.flags = infos, .host = node_name(&r->c->catalog, &r->c->self)};
    struct flag_state flag;
    struct buf out = {0};

    if (request->name.len) {
        if (!find_or_fail(r, request->name, &flag))
            return;
        infos[list.flags_n++] = describe_flag(r, &flag);
    }
    for (const struct row *row = request->name.len ? NULL : next_flag(r->t, NULL);
         row && list.flags_n < FLAG_LIST_FLAGS_MAX_ITEMS; row = next_flag(r->t, row)) {
        if (flag_rows_get(r->t->state, flag_rows_name(row->key), &flag, &r->mem))
            infos[list.flags_n++] = describe_flag(r, &flag);
    }
    flag_list_encode(&out, &list);
    reply_send(r->t, r->in, WIRE_FLAG_LIST, &out);
    buf_deinit(&out);
}

static void handle_report(struct request *r, struct flag_reports *reports,
                          const struct report_flag *request)
{
    struct flag_state flag;

    for (uint32_t i = 0; i < request->reports_n; i++) {
        const struct flag_report *report = &request->reports[i];

        if (!report->user.len || report->score > FLAG_SCORE_MAX ||
            report->score < -FLAG_SCORE_MAX) {
            turn_fail(
                r->t, r->in, FAIL_CODE_BAD_REQUEST,
                "a report must name its user, and a score must be between -1000000 and 1000000");
            return;
        }
    }
    if (!find_or_fail(r, request->name, &flag))
        return;
    uint32_t counted = flag_reports_record(reports, r->c, r->t, &flag, request);

    reply_success(r,
                  arena_printf(&r->mem, "%u of %u reports are about users of a running canary",
                               (unsigned)counted, (unsigned)request->reports_n),
                  /* wait= */ 0);
}

void flag_requests_receive(struct flag_reports *reports, struct context *c, struct turn *t,
                           const struct incoming *in)
{
    uint32_t kind = in->envelope->kind;
    const struct wire_struct *type = frame_kind(kind)->type;
    struct request r = {.c = c, .t = t, .in = in};
    void *message = arena_alloc(&r.mem, type->size);
    struct wire_error err;

    if (wire_decode(message, type, in->payload, &r.mem, &err))
        reply_malformed(t, in, &err);
    else if (kind == WIRE_PUT_FLAGS)
        handle_put(&r, message);
    else if (kind == WIRE_DROP_FLAG)
        handle_drop(&r, message);
    else if (kind == WIRE_GET_FLAGS)
        handle_get(&r, message);
    else
        handle_report(&r, reports, message);
    arena_deinit(&r.mem);
}

#include "core/control/healing/heal_requests.h"

#include "core/control/alerts/alert_rows.h"
#include "core/control/alerts/alert_typos.h"
#include "core/control/alerts/heal_rows.h"
#include "core/control/common/context.h"
#include "core/control/healing/heal_flows.h"
#include "core/wire/gen/client.h"
#include "core/wire/text.h"
#include "lib/base/duration.h"

#include <stdlib.h>

/* ---- history ---- */

static const char *get_action_name(uint32_t action)
{
    return action <= HEAL_ACTION_DRAIN ? heal_action_name((enum heal_action)action) : "something";
}

/* Formats one line per step, such as "after 20s: restart: web/0 restarts on h2". Omits the steps of earlier
 * remediations. Returns the number of lines. */
static uint32_t format_attempts(const struct heal_row *row, struct bytes *ret, struct arena *mem)
{
    uint32_t n = 0;

    for (uint32_t i = 0; i < row->attempts_n; i++) {
        const struct heal_attempt *attempt = &row->attempts[i];
        struct buf after = {0};

        if (attempt->at_ms < row->since_ms)
            continue;
        duration_print(&after, (attempt->at_ms - row->since_ms) / 1000 * KITH_SEC);
        ret[n++] = wire_text_clip(
            bytes_str(arena_printf(
                mem, "after %s: %s%s" BYTES_FMT, buf_cstr(&after), get_action_name(attempt->action),
                attempt->refused ? " could not: " : ": ", BYTES_ARG(attempt->text))),
            HEAL_INFO_ATTEMPTS_MAX);
        buf_deinit(&after);
    }
    return n;
}

static struct heal_info describe_remediation(const struct heal *heal, struct arena *mem)
{
    const struct heal_row *row = &heal->row;
    struct bytes *lines = arena_array(mem, HEAL_INFO_ATTEMPTS_MAX_ITEMS, sizeof(*lines));

    return (struct heal_info){
        .id = bytes_str(arena_printf(mem, "%016llx", (unsigned long long)heal->id)),
        .flow = row->flow,
        .subject = row->subject,
        .state = row->state,
        .since_ms = row->since_ms,
        .resolved_ms = row->resolved_ms,
        .text = row->text,
        .attempts_n = format_attempts(row, lines, mem),
        .attempts = lines,
    };
}

/* Open remediations first, then newest first. */
static int compare_remediations(const void *a, const void *b)
{
    const struct heal_info *x = a, *y = b;

    if (!x->resolved_ms != !y->resolved_ms)
        return x->resolved_ms ? 1 : -1;
    if (x->since_ms != y->since_ms)
        return x->since_ms > y->since_ms ? -1 : 1;
    return bytes_compare(x->id, y->id);
}

void heal_reply_list(struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct get_heals request;
    struct flow_set flows = {0};
    struct heal_list list = {0};
    struct wire_error err;
    struct buf out = {0};
    uint32_t n;

    if (get_heals_decode(&request, in->payload, &mem, &err)) {
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
        arena_deinit(&mem);
        return;
    }
    const struct heal *rows = heal_rows_load(t->state, &mem, &n);
    struct heal_info *infos = arena_array(&mem, n, sizeof(*infos));

    for (uint32_t i = 0; i < n && list.heals_n < HEAL_LIST_HEALS_MAX_ITEMS; i++) {
        if (request.all || !rows[i].row.resolved_ms)
            infos[list.heals_n++] = describe_remediation(&rows[i], &mem);
    }
    if (list.heals_n)
        qsort(infos, list.heals_n, sizeof(*infos), compare_remediations);
    list.heals = infos;
    flow_set_load(&flows, t->state);
    list.enabled = flows.enabled;
    heal_list_encode(&out, &list);
    turn_reply(t, in, WIRE_HEAL_LIST, buf_bytes(&out), /* wait= */ 0);
    buf_deinit(&out);
    flow_set_deinit(&flows);
    arena_deinit(&mem);
}

uint32_t heal_explain(const struct turn *t, const struct ulid *service, struct bytes *lines,
                      uint32_t max, struct arena *mem)
{
    static const char *const state_texts[] = {[HEAL_STATE_IN_PROGRESS] = "is being remediated",
                                              [HEAL_STATE_REMEDIATED] = "was remediated",
                                              [HEAL_STATE_SELF_RESOLVED] = "is healthy again",
                                              [HEAL_STATE_FAILED] = "could not be remediated",
                                              [HEAL_STATE_BLOCKED] = "waits for remediation"};
    struct bytes steps[HEAL_INFO_ATTEMPTS_MAX_ITEMS];
    uint32_t n, count = 0;
    const struct heal *rows = heal_rows_load(t->state, mem, &n);

    for (uint32_t i = 0; i < n && count < max; i++) {
        const struct heal_row *row = &rows[i].row;

        if (!ulid_equal(&row->service, service) || row->state > HEAL_STATE_BLOCKED ||
            (row->resolved_ms && t->wall_us / KITH_MS - row->resolved_ms > HEAL_EXPLAIN_MS))
            continue;
        lines[count++] = bytes_str(arena_printf(mem, BYTES_FMT " %s (" BYTES_FMT "): " BYTES_FMT,
                                                BYTES_ARG(row->subject), state_texts[row->state],
                                                BYTES_ARG(row->flow), BYTES_ARG(row->text)));
        uint32_t tried_n = format_attempts(row, steps, mem);

        for (uint32_t k = 0; k < tried_n && count < max; k++)
            lines[count++] = bytes_str(arena_printf(mem, "  " BYTES_FMT, BYTES_ARG(steps[k])));
    }
    return count;
}

/* ---- flows ---- */

void heal_reply_flows(struct turn *t, const struct incoming *in)
{
    struct flow_set set = {0};
    struct get_heal_flows request;
    struct wire_error err;
    struct buf out = {0};

    if (get_heal_flows_decode(&request, in->payload, /* mem= */ NULL, &err)) {
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
        return;
    }
    flow_set_load(&set, t->state);
    heal_flow_list_encode(&out, &(struct heal_flow_list){
                                    .flows = set.flows,
                                    .flows_n = request.configured_only ? set.custom_n : set.flows_n,
                                    .enabled = set.enabled});
    turn_reply(t, in, WIRE_HEAL_FLOW_LIST, buf_bytes(&out), /* wait= */ 0);
    buf_deinit(&out);
    flow_set_deinit(&set);
}

/* Catches errors that the YAML parser prevents but an API client can make. Returns a message, or NULL. */
static const char *validate_flows(const struct heal_flows *flows)
{
    for (uint32_t i = 0; i < flows->flows_n; i++) {
        const struct heal_flow *f = &flows->flows[i];

        if (!f->disabled && (!f->steps_n || f->trigger > HEAL_TRIGGER_STALE_DATA ||
                             (f->trigger == HEAL_TRIGGER_ALERT && !f->rule.len)))
            return "a flow needs steps, and a condition that triggers them";
        for (uint32_t k = 0; k < i; k++) {
            if (bytes_equal(flows->flows[k].name, f->name))
                return "two flows have the same name";
        }
    }
    return NULL;
}

static struct bytes describe_change(const struct put_heal_flows *request, struct arena *mem)
{
    const struct heal_flows *flows = &request->flows;

    if (!flows->enabled)
        return bytes_str("auto-remediation is off");
    if (request->toggle_only)
        return bytes_str("auto-remediation is on: `kith cluster heal flows` shows the workflows");
    return bytes_str(arena_printf(
        mem,
        "%u workflows from the file, on all hosts; `kith cluster heal flows` shows all workflows",
        flows->flows_n));
}

static void store_flows(struct turn *t, const struct incoming *in,
                        const struct put_heal_flows *request, struct arena *mem)
{
    const struct heal_flows *flows = &request->flows;
    uint32_t builtin_n;
    const struct heal_flow *builtin = flow_set_builtin(&builtin_n);
    struct buf out = {0};

    if (alert_row_put(t, bytes_str(HEAL_KEY_FLOWS), &heal_flows_struct, flows, /* keep_us= */ 0)) {
        turn_fail(t, in, FAIL_CODE_NOT_READY, "this host cannot store the change now");
        return;
    }
    done_encode(&out, &(struct done){.text = describe_change(request, mem),
                                     .warning = request->toggle_only ? (struct bytes){0}
                                                                     : alert_typos_check_flows(
                                                                           t->state, flows, builtin,
                                                                           builtin_n, mem)});
    turn_reply(t, in, WIRE_DONE, buf_bytes(&out), state_unstored_token(t->state));
    buf_deinit(&out);
}

void heal_put_flows(struct context *c, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct put_heal_flows request;
    struct flow_set set = {0};
    struct wire_error err;
    const char *error = NULL;

    flow_set_load(&set, t->state);
    if (put_heal_flows_decode(&request, in->payload, &mem, &err)) {
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
    } else if (members_feature_level(c->catalog.members) < FEATURE_ALERTS) {
        turn_fail(t, in, FAIL_CODE_REJECTED,
                  "some hosts run an earlier version: upgrade them first");
    } else if ((error = validate_flows(&request.flows))) {
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "%s", error);
    } else {
        if (request.toggle_only) {
            request.flows.flows = set.flows;
            request.flows.flows_n = set.custom_n;
        }
        store_flows(t, in, &request, &mem);
    }
    flow_set_deinit(&set);
    arena_deinit(&mem);
}

#include "client/admin/operation_client.h"

#include "client/connection/older_daemon.h"
#include "core/state/hash.h"

#define EXPLAIN_DELAY  (10 * KITH_SEC) /* a longer wait is explained */
#define REBOOT_TIME    (15 * KITH_MIN)
#define RECONNECT_TIME (30 * KITH_SEC)  /* covers a restart of the daemon */
#define VERDICT_TIME   (2 * KITH_SEC)   /* for the cluster to act on the same timeout */
#define CLEAN_UP_MS    30000            /* the limit of a clean-up in this process */
#define SLOW_MS        (11 * 60 * 1000) /* longer than a host waits for a snapshot */
#define CONTINUES      (-1)

uint32_t operation_client_timeout_ms(const struct operation_client *c)
{
    return (uint32_t)connection_timeout_ms(c->conn, /* default_ms= */ 0);
}

bool operation_client_is_supported(const struct operation_client *c)
{
    return !older_daemon_is_at_most_0_4(c->conn, connection_timeout_ms(c->conn, CONN_TIMEOUT_MS));
}

/* ---- output ---- */

static void print_line(struct operation_client *c, const struct operation_line *line)
{
    if (line->level == OPERATION_LEVEL_ERROR)
        (void)kith_failed(BYTES_FMT, BYTES_ARG(line->text));
    else if (line->level != OPERATION_LEVEL_RESULT || !c->print)
        kith_progress(BYTES_FMT, BYTES_ARG(line->text));
    else if (c->print(c->user, line->text) != KITH_DONE)
        c->print_status = KITH_FAILED;
}

static void print_progress(struct operation_client *c, const struct operation_info *info)
{
    struct bytes reason = info->problem.len ? info->problem : info->waiting_for;

    if (c->lines_seen < info->log_dropped) {
        kith_progress("(%u earlier lines are no longer stored)", info->log_dropped - c->lines_seen);
        c->lines_seen = info->log_dropped;
    }
    for (; c->lines_seen - info->log_dropped < info->log_n; c->lines_seen++) {
        print_line(c, &info->log[c->lines_seen - info->log_dropped]);
        c->last_line_us = clock_now_us();
    }
    if (operation_is_open(info->state) && reason.len && hash64(reason) != c->wait_hash &&
        clock_now_us() - c->last_line_us >= EXPLAIN_DELAY) {
        if (info->problem.len && info->remedy.len)
            kith_progress(BYTES_FMT ". " BYTES_FMT, BYTES_ARG(reason), BYTES_ARG(info->remedy));
        else
            kith_progress(BYTES_FMT, BYTES_ARG(reason));
        c->wait_hash = hash64(reason);
    }
}

static int report_outcome(const struct operation_client *c, const struct operation_info *info)
{
    const char *code = fail_code_name(info->error_code);

    if (!info->error.len)
        return c->print_status;
    return kith_failed_with(code ? code : "failed", BYTES_FMT, BYTES_ARG(info->error));
}

/* ---- in the cluster ---- */

static int stop_waiting(const char *code, const char *why, const struct ulid *id)
{
    return kith_failed_with(
        code, "%s. The cluster continues: `kith cluster operations %s` shows the result", why,
        ulid_text(id).s);
}

static bool is_interrupted(const struct operation_client *c)
{
    return c->interrupted && *c->interrupted;
}

/* Returns an exit status, or CONTINUES. */
static int report_state(struct operation_client *c, const struct operation_info *info)
{
    kith_time timeout_us = operation_client_timeout_ms(c) * KITH_MS;
    bool is_stuck = operation_is_open(info->state) && info->problem.len;

    print_progress(c, info);
    if (!operation_is_open(info->state) || (is_stuck && info->state == OPERATION_STATE_CLEANING)) {
        if (info->problem.len && info->state != OPERATION_STATE_SUCCEEDED)
            kith_progress("warning: " BYTES_FMT ". " BYTES_FMT, BYTES_ARG(info->problem),
                          BYTES_ARG(info->remedy));
        return report_outcome(c, info);
    }
    bool is_late = timeout_us && clock_now_us() - c->last_line_us > timeout_us + VERDICT_TIME &&
                   (is_stuck || !c->outlasts_hosts);

    if (is_stuck && (is_late || is_interrupted(c)))
        return stop_waiting("wait_timeout", arena_str(c->conn->mem, info->problem), &info->id);
    if (is_late && !c->interrupted)
        return stop_waiting("wait_timeout", "it has not finished in time", &info->id);
    return CONTINUES;
}

static int poll_until_end(struct operation_client *c, struct ulid id)
{
    kith_time seen_us = clock_now_us();
    bool is_cancelled = false;

    for (c->last_line_us = seen_us;; connection_pause()) {
        arena_reset(c->conn->mem);
        if (is_interrupted(c) && !is_cancelled)
            is_cancelled =
                connection_query(c->conn, WIRE_CANCEL_OPERATION, &(struct cancel_operation){id},
                                 WIRE_DONE, CONN_TIMEOUT_MS) != NULL;
        struct conn_result res = connection_try(
            c->conn, WIRE_GET_OPERATIONS, &(struct get_operations){.id = id}, CONN_TIMEOUT_MS);
        const struct operation_list *found =
            res.result == KITH_CLIENT_OK && res.kind == WIRE_OPERATION_LIST ? res.response : NULL;
        int status = CONTINUES;

        if (res.result == KITH_CLIENT_TIMEOUT)
            connection_switch_host(c->conn);
        if (found && found->operations_n) {
            seen_us = clock_now_us();
            status = report_state(c, found->operations);
        } else if (clock_now_us() - seen_us > (c->outlasts_hosts ? REBOOT_TIME : RECONNECT_TIME)) {
            status = stop_waiting("unreachable", "the host no longer reports the progress", &id);
        }
        if (status != CONTINUES)
            return status;
    }
}

int operation_client_follow(struct operation_client *c, const struct ulid *id)
{
    struct arena mem = {0}, *outer = c->conn->mem;

    c->conn->mem = &mem;
    c->conn->change_accepted = true;
    int status = poll_until_end(c, *id);

    c->conn->mem = outer;
    arena_deinit(&mem);
    return status;
}

int operation_client_start(struct operation_client *c, enum wire_kind kind, const void *request,
                           const struct ulid *id)
{
    int status;
    const struct operation_list *started =
        connection_request(c->conn, kind, request, WIRE_OPERATION_LIST, &status);

    if (!started)
        return status;
    if (!started->operations_n)
        return kith_failed("it has started, but you lack the permission to follow it");
    const struct operation_info *info = started->operations;

    if (!operation_is_open(info->state))
        kith_progress("note: this continues the operation %s, which ran earlier",
                      ulid_text(&info->id).s);
    else if (!ulid_equal(&info->id, id))
        kith_progress("note: the operation %s was already doing this, and is followed instead",
                      ulid_text(&info->id).s);
    if (!c->detach)
        return operation_client_follow(c, &info->id);
    print_line(c, &(struct operation_line){.level = OPERATION_LEVEL_RESULT,
                                           .text = bytes_str(ulid_text(&info->id).s)});
    return c->print_status;
}

/* ---- in this process ---- */

static struct operation_reply send_through_connection(struct operation *op, enum wire_kind kind,
                                                      const void *request)
{
    struct operation_client *c = op->user;
    struct arena *outer = c->conn->mem;
    bool is_slow = kind == WIRE_GET_SNAPSHOTS || kind == WIRE_CHANGE_VOLUME ||
                   kind == WIRE_CHANGE_VOLUME_SNAPSHOT;
    int timeout_ms = connection_timeout_ms(c->conn, is_slow ? SLOW_MS : CONN_TIMEOUT_MS);
    kith_time until_us = clock_now_us() + connection_timeout_ms(c->conn, CONN_TIMEOUT_MS) * KITH_MS;
    struct conn_result res;

    c->conn->mem = op->mem;
    while (res = connection_try(c->conn, kind, request, timeout_ms),
           conn_result_is_busy(&res) && clock_now_us() < until_us)
        connection_pause();
    c->conn->mem = outer;
    if (res.result == KITH_CLIENT_OK && res.kind != WIRE_FAILED)
        return (struct operation_reply){.response = res.response};
    if (res.result == KITH_CLIENT_OK && !conn_result_is_busy(&res))
        return (struct operation_reply){.refusal = res.response};
    /* A plan cannot wait, so this is final. */
    operation_fail(op, BYTES_FMT,
                   BYTES_ARG(res.result == KITH_CLIENT_OK
                                 ? ((const struct failed *)res.response)->text
                                 : bytes_str(kith_client_why(c->conn->client))));
    return (struct operation_reply){0};
}

struct operation operation_client_draft(struct operation_client *c, struct arena *mem)
{
    int64_t now_ms = clock_now_us() / KITH_MS;

    c->last_line_us = clock_now_us();
    return (struct operation){.row = {.id = connection_new_id(), .step_ms = now_ms},
                              .now_ms = now_ms,
                              .mem = mem,
                              .send = send_through_connection,
                              .user = c};
}

int operation_client_report_plan(struct operation_client *c, const struct operation *op)
{
    struct operation_info info = operation_summarize(&op->row);

    if (info.error_code == FAIL_CODE_NOT_FOUND && c->conn->report_not_found)
        return c->conn->report_not_found(
            c->conn->user, &(struct failed){.code = info.error_code, .text = info.error});
    if (!info.error.len)
        print_progress(c, &info);
    return report_outcome(c, &info);
}

/* Keeps only the row in op->mem. */
static void run_step(struct operation_client *c, struct operation *op,
                     const struct operation_procedure *procedure)
{
    struct operation_row before;
    struct arena mem = {0};

    op->row.updated_ms = op->now_ms = clock_now_us() / KITH_MS;
    wire_copy(&mem, &operation_row_struct, &before, &op->row);
    arena_deinit(op->mem);
    *op->mem = mem;
    op->row = before;
    if (is_interrupted(c))
        operation_fail(op, "the %s was interrupted", operation_kind_name(op->row.kind));
    operation_advance(op, procedure);
    if (wire_equal(&operation_row_struct, &before, &op->row))
        connection_pause();
}

int operation_client_run(struct operation_client *c, struct operation *op,
                         const struct operation_procedure *procedure)
{
    if (c->detach)
        operation_fail(op, "this host runs a version that cannot continue without this command: "
                           "omit --detach, or upgrade it");
    int status = operation_client_report_plan(c, op);
    struct operation_info info;

    if (status != KITH_DONE)
        return status;
    c->conn->change_accepted = true;
    do {
        run_step(c, op, procedure);
        info = operation_summarize(&op->row);
        print_progress(c, &info);
    } while (info.state == OPERATION_STATE_RUNNING || (info.state == OPERATION_STATE_CLEANING &&
                                                       op->now_ms - op->row.step_ms < CLEAN_UP_MS));
    status = report_outcome(c, &info);
    if (info.state == OPERATION_STATE_CLEANING)
        return kith_failed("its temporary services, volumes or snapshots are left%s" BYTES_FMT,
                           info.waiting_for.len ? ": " : "", BYTES_ARG(info.waiting_for));
    return status;
}

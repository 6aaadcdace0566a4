#include "client/connection/wait.h"

#include <string.h>

#define POLL_TIMEOUT_MS 2000

/* An earlier release ignores get_rollout, so fall back to the counts of get_services. */
static bool poll_service_legacy(struct connection *conn, const struct wait *w, struct bytes name,
                                struct buf *line)
{
    struct conn_result res = connection_try(
        conn, WIRE_GET_SERVICES, &(struct get_services){.service = name}, POLL_TIMEOUT_MS);

    if (res.result != KITH_CLIENT_OK || (res.kind != WIRE_SERVICES && res.kind != WIRE_FAILED))
        return false;
    const struct services *all = res.kind == WIRE_SERVICES ? res.response : NULL;
    const struct service_info *s = all && all->services_n ? &all->services[0] : NULL;
    uint32_t wanted = s && s->desired == DESIRED_RUNNING ? s->count : 0;

    if (s ? w->until_removed || s->healthy != wanted || s->running != wanted : !w->until_removed)
        buf_printf(line, "%s" BYTES_FMT " %u of %u", line->len ? ", " : "", BYTES_ARG(name),
                   s ? s->healthy : 0, wanted);
    return true;
}

static bool is_serving_old_version(const struct rollout *r)
{
    return r->desired && r->healthy >= r->desired && !r->updated;
}

/* A timeout means an earlier release only if it repeats after the daemon has answered something else. Otherwise the
 * daemon has stalled, and the counts alone would report an unfinished rollout as complete. */
static struct conn_result request_rollout(struct connection *conn, struct bytes name,
                                          bool *ret_unsupported)
{
    struct get_rollout request = {name};
    struct conn_result res = connection_try(conn, WIRE_GET_ROLLOUT, &request, POLL_TIMEOUT_MS);

    *ret_unsupported = false;
    if (res.result != KITH_CLIENT_TIMEOUT)
        return res;
    res = connection_try(conn, WIRE_GET_SERVICES, &(struct get_services){.service = name},
                         POLL_TIMEOUT_MS);
    if (res.result != KITH_CLIENT_OK)
        return res;
    res = connection_try(conn, WIRE_GET_ROLLOUT, &request, POLL_TIMEOUT_MS);
    *ret_unsupported = res.result == KITH_CLIENT_TIMEOUT;
    return res;
}

/* Appends the service's progress to `line`, unless it has settled. Returns KITH_FAILED after reporting a permanent
 * failure. */
static int poll_service(struct connection *conn, const struct wait *w, struct bytes name,
                        struct buf *line)
{
    bool unsupported;
    struct conn_result res = request_rollout(conn, name, &unsupported);
    const char *comma = line->len ? ", " : "";

    if (res.result == KITH_CLIENT_OK && res.kind == WIRE_ROLLOUT) {
        const struct rollout *r = res.response;

        if (w->fail_on_rollback && r->rollback_reason.len)
            return kith_failed_with("rolled_back",
                                    BYTES_FMT
                                    " was rolled back, because the new version failed: " BYTES_FMT,
                                    BYTES_ARG(name), BYTES_ARG(r->rollback_reason));
        if (w->fail_early && r->phase == PROGRESS_PHASE_FAILED)
            return kith_failed(BYTES_FMT " does not start: " BYTES_FMT "; `kith logs " BYTES_FMT
                                         "` shows the cause",
                               BYTES_ARG(name), BYTES_ARG(r->waiting_for), BYTES_ARG(name));
        if (w->until_removed)
            buf_printf(line, "%s" BYTES_FMT " is being removed", comma, BYTES_ARG(name));
        else if (!r->settled && !(w->any_version && is_serving_old_version(r)))
            buf_printf(line, "%s" BYTES_FMT " %u of %u%s" BYTES_FMT "%s", comma, BYTES_ARG(name),
                       r->updated, r->desired, r->waiting_for.len ? " (" : "",
                       BYTES_ARG(r->waiting_for), r->waiting_for.len ? ")" : "");
    } else if (res.result == KITH_CLIENT_OK && res.kind == WIRE_FAILED) {
        const struct failed *f = res.response;

        /* A permission on a stack covers a service only while it exists. */
        if ((f->code == FAIL_CODE_NOT_FOUND || f->code == FAIL_CODE_NOT_ALLOWED) &&
            w->until_removed)
            return KITH_DONE;
        if (f->code != FAIL_CODE_NOT_READY && f->code != FAIL_CODE_BUSY)
            return kith_failed(BYTES_FMT, BYTES_ARG(f->text));
        buf_printf(line, "%s" BYTES_FMT, comma, BYTES_ARG(f->text));
    } else if (!unsupported || !poll_service_legacy(conn, w, name, line)) {
        buf_printf(line, "%sthe host does not respond", comma);
    }
    if (res.result == KITH_CLIENT_UNREACHABLE)
        connection_close(conn);
    return KITH_DONE;
}

static int poll_services(struct connection *conn, const struct wait *w, struct buf *line)
{
    int status = KITH_DONE;

    for (uint32_t i = 0; i < w->names_n && status == KITH_DONE; i++) {
        status = poll_service(conn, w, w->names[i], line);
        arena_reset(conn->mem);
    }
    return status;
}

static size_t skip_digits(const struct buf *b, size_t at)
{
    while (at < b->len && b->data[at] >= '0' && b->data[at] <= '9')
        at++;
    return at;
}

/* Ignores countdowns, as in "starts again in 3 s". */
static bool is_same_progress(const struct buf *a, const struct buf *b)
{
    size_t i = 0, j = 0;

    while (i < a->len && j < b->len && a->data[i] == b->data[j]) {
        bool countdown = i >= 3 && memcmp(a->data + i - 3, " in ", 4) == 0;

        i = countdown ? skip_digits(a, i + 1) : i + 1;
        j = countdown ? skip_digits(b, j + 1) : j + 1;
    }
    return i == a->len && j == b->len;
}

int wait_for_services(struct connection *conn, const struct wait *w, kith_time deadline_us)
{
    struct buf line = {0}, last = {0};
    int status = poll_services(conn, w, &line);

    while (status == KITH_DONE && line.len) {
        if (!is_same_progress(&line, &last))
            kith_progress("waiting: %s", buf_cstr(&line));
        if (clock_now_us() >= deadline_us) {
            status = kith_failed_with(
                "wait_timeout",
                "timed out waiting for %s; see `kith service rollout` and `kith why`",
                buf_cstr(&line));
            break;
        }
        buf_reset(&last);
        buf_append(&last, line.data, line.len);
        buf_reset(&line);
        connection_pause();
        status = poll_services(conn, w, &line);
    }
    buf_deinit(&line);
    buf_deinit(&last);
    return status;
}

/* Returns the command's state, or PROPOSED if it is unavailable. *why gets the text of the newest history entry. */
static enum command_state poll_command(struct connection *conn, const struct ulid *id,
                                       struct buf *why)
{
    struct conn_result res = connection_try(
        conn, WIRE_GET_COMMANDS, &(struct get_commands){.id = *id, .limit = 1}, POLL_TIMEOUT_MS);
    const struct commands *all = res.response;

    buf_reset(why);
    if (res.result == KITH_CLIENT_UNREACHABLE)
        connection_close(conn);
    if (res.result == KITH_CLIENT_OK && res.kind == WIRE_FAILED &&
        ((const struct failed *)res.response)->code == FAIL_CODE_NOT_ALLOWED) {
        buf_printf(why, "the command %s was accepted, but --wait cannot follow it: " BYTES_FMT,
                   ulid_text(id).s, BYTES_ARG(((const struct failed *)res.response)->text));
        return COMMAND_STATE_FAILED;
    }
    if (res.result != KITH_CLIENT_OK || res.kind != WIRE_COMMANDS || !all->commands_n)
        return COMMAND_STATE_PROPOSED;
    const struct command_info *c = &all->commands[0];

    if (c->history_n)
        buf_append(why, c->history[c->history_n - 1].why.data,
                   c->history[c->history_n - 1].why.len);
    return c->state;
}

int wait_for_command(struct connection *conn, const struct ulid *id, kith_time deadline_us)
{
    struct buf why = {0};
    enum command_state state = poll_command(conn, id, &why);

    if (state < COMMAND_STATE_DONE)
        kith_progress("waiting for the command to complete");
    while (state < COMMAND_STATE_DONE && clock_now_us() < deadline_us) {
        arena_reset(conn->mem);
        connection_pause();
        state = poll_command(conn, id, &why);
    }
    int status = KITH_DONE;

    if (state < COMMAND_STATE_DONE)
        status = kith_failed_with(
            "wait_timeout",
            "timed out, but the command continues: `kith change show %s` shows its state, "
            "and `kith instance data SERVICE` the progress of its data",
            ulid_text(id).s);
    else if (state > COMMAND_STATE_DONE)
        status = kith_failed("%s", buf_cstr(&why));
    buf_deinit(&why);
    return status;
}

void wait_print_instances(struct connection *conn, struct bytes host)
{
    struct conn_result res =
        connection_try(conn, WIRE_GET_INSTANCES, &(struct get_instances){0}, POLL_TIMEOUT_MS);
    const struct instances *all = res.response;

    if (res.result != KITH_CLIENT_OK || res.kind != WIRE_INSTANCES)
        return;
    for (uint32_t n = 0; n < all->instances_n; n++) {
        const struct instance_info *i = &all->instances[n];

        /* With `count: every`, the slot is the host's id. */
        if (i->pid && !bytes_equal_str(i->slot, ulid_text(&i->node).s) &&
            (bytes_equal(i->node_name, host) || bytes_equal_str(host, ulid_text(&i->node).s)))
            kith_progress(BYTES_FMT " still runs on " BYTES_FMT ", as %s: see `kith why " BYTES_FMT
                                    "`",
                          BYTES_ARG(i->service), BYTES_ARG(i->node_name), ulid_text(&i->id).s,
                          BYTES_ARG(i->service));
    }
}

/* Returns the batch's state, in conn->mem. On NULL, the caller retries unless *ret_status was set. */
static const struct command_info *poll_batch(struct connection *conn, const struct ulid *id,
                                             int *ret_status)
{
    struct conn_result res =
        connection_try(conn, WIRE_GET_COMMANDS, &(struct get_commands){.id = *id}, POLL_TIMEOUT_MS);
    const struct commands *all = res.response;
    const struct failed *failed =
        res.result == KITH_CLIENT_OK && res.kind == WIRE_FAILED ? res.response : NULL;

    if (failed && failed->code == FAIL_CODE_NOT_ALLOWED)
        *ret_status =
            kith_failed("the command was accepted as %s, but cannot be followed: " BYTES_FMT,
                        ulid_text(id).s, BYTES_ARG(failed->text));
    if (res.result == KITH_CLIENT_UNREACHABLE)
        connection_close(conn);
    return res.result == KITH_CLIENT_OK && res.kind == WIRE_COMMANDS && all->commands_n
               ? all->commands
               : NULL;
}

static int report_timeout(const struct ulid *id)
{
    return kith_failed_with(
        "wait_timeout",
        "timed out, but the command continues: `kith change show %s` shows its state",
        ulid_text(id).s);
}

/* Prints each step whose state has changed since the last poll. */
static void print_step_changes(const struct command_info *batch, uint8_t *printed)
{
    for (uint32_t i = 0; i < batch->steps_n; i++) {
        const struct command_part *step = &batch->steps[i];

        if (step->state != printed[i])
            kith_progress("%s: " BYTES_FMT "%s" BYTES_FMT, command_state_name(step->state),
                          BYTES_ARG(step->name), step->name.len ? ": " : "", BYTES_ARG(step->why));
        printed[i] = (uint8_t)step->state;
    }
}

int wait_for_batch(struct connection *conn, const struct ulid *id, kith_time deadline_us)
{
    uint8_t printed[COMMAND_INFO_STEPS_MAX_ITEMS] = {0};
    int status = KITH_DONE;

    for (; !status && clock_now_us() < deadline_us; connection_pause()) {
        arena_reset(conn->mem);
        const struct command_info *batch = poll_batch(conn, id, &status);

        if (batch)
            print_step_changes(batch, printed);
        if (!batch || batch->state < COMMAND_STATE_DONE)
            continue;
        for (uint32_t i = 0; batch->state > COMMAND_STATE_DONE && i < batch->history_n; i++) {
            if (batch->history[i].state == batch->state)
                return kith_failed(BYTES_FMT, BYTES_ARG(batch->history[i].why));
        }
        kith_progress("all changes are in effect");
        return KITH_DONE;
    }
    return status ? status : report_timeout(id);
}

int wait_for_first_step(struct connection *conn, const struct ulid *id, kith_time deadline_us,
                        struct changed *ret)
{
    int status = KITH_DONE;

    for (; !status && clock_now_us() < deadline_us; connection_pause()) {
        const struct command_info *batch = poll_batch(conn, id, &status);
        const struct command_part *step = batch && batch->steps_n ? batch->steps : NULL;

        if (!step || step->state == COMMAND_STATE_PROPOSED)
            continue;
        if (step->state > COMMAND_STATE_DONE)
            return kith_failed(BYTES_FMT, BYTES_ARG(step->why));
        *ret = (struct changed){.command = step->id, .text = step->why};
        return KITH_DONE;
    }
    return status ? status : report_timeout(id);
}

/* The requests of `kith redeploy` and `kith release auto-update`. */
#include "core/control/commands/release_drift.h"
#include "core/control/common/reply.h"
#include "core/control/control_internal.h"
#include "core/control/stacks/bundles.h"
#include "core/wire/gen/request_handlers.h"
#include "core/wire/gen/source.h"

#define NO_MAJORITY "this host reaches no majority, and the others may have made a later release"

/* The later of two concurrent releases wins, so one from an outdated source would undo the other side's. */
static const char *describe_minority(const struct catalog *c)
{
    struct quorum voters = quorum_of(c);

    return voters.bootstrapping || quorum_has_majority(voters) ? NULL : NO_MAJORITY;
}

static void send_source(struct context *c, struct turn *t, const struct incoming *in,
                        const struct get_source *request, struct arena *mem)
{
    struct bytes stack = request->stack;
    const struct release_row *r = release_read_target(t->state, stack, mem);
    struct stack_row row;
    struct buf out = {0};

    if (!r || !sources_get(&row, t->state, stack, &r->id, mem) || !row.source.value.len) {
        turn_fail(t, in, FAIL_CODE_NOT_FOUND,
                  "the stack " BYTES_FMT " has no stored source: run `kith deploy` in its project",
                  BYTES_ARG(stack));
        return;
    }
    if (r->stage == RELEASE_STAGE_FAILING) {
        turn_fail(t, in, FAIL_CODE_NOT_READY,
                  "release %u has failed, and is being taken back: try again", r->number);
        return;
    }
    const char *drift = describe_minority(&c->catalog);

    if (!drift)
        drift = release_drift_describe(&c->catalog, t->state, r, &row, mem);
    if (!drift)
        drift = release_drift_describe_variables(t->state, &row, mem);
    struct release_source response = {.revision = sources_revision(t->state, stack, mem),
                                      .release = r->number,
                                      .commit = r->commit,
                                      .images = row.images,
                                      .images_n = row.images_n,
                                      .drift = bytes_str(drift ? drift : "")};
    const char *why = bundles_open_bytes(&response.source, c, t->state, stack, &row.source, mem);

    if (why) {
        turn_fail(t, in, FAIL_CODE_NOT_READY, "cannot decrypt the source: %s", why);
        return;
    }
    release_source_encode(&out, &response);
    if (request->needs_majority && !drift && !quorum_of(&c->catalog).bootstrapping)
        confirm_respond_if_majority(c, t, in, WIRE_RELEASE_SOURCE, buf_bytes(&out),
                                    NO_MAJORITY ": use another host, or --force");
    else
        reply_send(t, in, WIRE_RELEASE_SOURCE, &out);
    buf_deinit(&out);
}

void source_requests_get(struct control *c, struct turn *t, const struct incoming *in)
{
    struct get_source request;
    struct arena mem = {0};
    struct wire_error err;

    if (get_source_decode(&request, in->payload, &mem, &err))
        reply_malformed(t, in, &err);
    else
        send_source(&c->context, t, in, &request, &mem);
    arena_deinit(&mem);
}

void source_requests_schedule(struct control *c, struct turn *t, const struct incoming *in)
{
    struct waiter client = waiter_of(in);
    struct put_update_schedule request;
    struct arena mem = {0};
    struct wire_error err;
    const char *why;

    if (put_update_schedule_decode(&request, in->payload, &mem, &err))
        reply_malformed(t, in, &err);
    else if ((why = auto_update_configure(&c->context, t, request.stack, &request.schedule,
                                          &mem)) != NULL)
        turn_fail(t, in, FAIL_CODE_REJECTED, "%s", why);
    else
        waiter_respond_done(
            &client, t,
            bytes_str(arena_printf(
                &mem, "scheduled updates of " BYTES_FMT " are %s", BYTES_ARG(request.stack),
                request.schedule.cron.len || request.schedule.every_ms ? "on" : "off")));
    arena_deinit(&mem);
}

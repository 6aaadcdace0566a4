#include "addons/bus/jobs/daemon/result_route.h"

#include "addons/bus/jobs/daemon/gateway_jobs.h"
#include "addons/bus/jobs/daemon/result_store.h"
#include "addons/bus/jobs/job_label.h"
#include "addons/bus/jobs/job_search.h"
#include "formats/spec/units.h"
#include "lib/base/mem.h"

#define WAIT_MAX    KITH_MIN
#define FIRST_PAUSE (5 * KITH_MS) /* It doubles. */
#define PAUSE_MAX   (250 * KITH_MS)

struct fetch {
    struct http_exchange *exchange;
    struct arena mem;
    struct ulid id;
    struct bytes owner;
    struct result_slot slot;
    kith_time until_us, pause_us, read_us;
    struct gateway_timer timer;
};

static struct job_searches searches;

static void read_result(struct gateway *g, void *user);

/* Call after a read that has found no record, or an unfinished one. */
static bool is_job_gone(const struct gateway *g, const struct fetch *f)
{
    struct missing_result m = {.id = f->id,
                               .origin = result_id_origin(&f->id, f->owner),
                               .record_seq = f->slot.seq,
                               .is_reopened = f->slot.seq && !f->slot.record.job_seq,
                               .read_us = f->read_us};

    return job_search_is_gone(&searches, &m, gateway_jobs_report(g));
}

static void respond_without_result(struct gateway *g, struct fetch *f, enum result_absence absence)
{
    if (absence == RESULT_UNKNOWN)
        gateway_http_fail(g, f->exchange, GATEWAY_NOT_FOUND,
                          "the caller's stack has no job or call with this id");
    else if (absence == RESULT_EXPIRED)
        gateway_http_fail(g, f->exchange, GATEWAY_EXPIRED, "the result has expired");
    else
        gateway_http_respond(
            g, f->exchange,
            &(struct http_reply){
                .status = RESULT_UNFINISHED,
                .body = bytes_str(arena_printf(&f->mem, "{\"id\": \"%s\"}\n", ulid_text(&f->id).s)),
                .headers = {{"Retry-After", "1"}}});
}

static void on_result_read(struct gateway *g, void *user, enum result_outcome outcome)
{
    struct fetch *f = user;
    const struct result_record *r = &f->slot.record;
    enum result_absence absence = RESULT_PENDING;

    if (outcome == RESULT_ABSENT)
        absence = result_id_explain_absence(
            &f->id, f->owner,
            queue_report_horizon(gateway_jobs_report(g), f->owner, clock_wall_us() / KITH_MS));
    if (outcome == RESULT_UNAVAILABLE) {
        gateway_http_fail(g, f->exchange, GATEWAY_NO_BUS, f->slot.why);
    } else if (outcome == RESULT_DAMAGED) {
        gateway_http_fail(g, f->exchange, GATEWAY_DAMAGED,
                          "the stored result does not match its digest");
    } else if (outcome == RESULT_OK && r->status != RESULT_UNFINISHED) {
        gateway_http_respond(
            g, f->exchange,
            &(struct http_reply){.status = r->status, .type = r->content_type, .body = r->body});
    } else if (absence == RESULT_PENDING && is_job_gone(g, f)) {
        gateway_http_fail(
            g, f->exchange, GATEWAY_EXPIRED,
            "the job or its result was deleted, as by `kith bus queue rm` or `kith down --volumes`");
    } else if (absence != RESULT_PENDING || g->stopping || clock_now_us() >= f->until_us) {
        respond_without_result(g, f, absence);
    } else {
        gateway_timer_set(g, &f->timer, kith_time_min(clock_now_us() + f->pause_us, f->until_us),
                          read_result, f);
        f->pause_us = kith_time_min(2 * f->pause_us, PAUSE_MAX);
        return;
    }
    result_slot_deinit(&f->slot);
    arena_deinit(&f->mem);
    mem_free(f);
}

static void read_result(struct gateway *g, void *user)
{
    struct fetch *f = user;

    f->read_us = clock_now_us();
    result_store_read(g, &f->slot, on_result_read);
}

enum gateway_error result_route_get(struct gateway *g, struct http_exchange *x, struct bytes id,
                                    struct buf *why)
{
    struct bytes wait = gateway_http_query(x, "wait");
    int64_t wait_us = 0;
    struct ulid parsed;

    if (ulid_parse(&parsed, id))
        return gateway_fail(why, GATEWAY_BAD_REQUEST,
                            "the id of a result is a ULID of 26 characters");
    if (wait.len && (units_parse_duration_us(wait, &wait_us) || wait_us < 0 || wait_us > WAIT_MAX))
        return gateway_fail(why, GATEWAY_BAD_REQUEST,
                            "wait must be a duration such as 10s, of at most 1m");
    struct fetch *f = mem_alloc(sizeof(*f));

    *f = (struct fetch){
        .exchange = x, .id = parsed, .until_us = clock_now_us() + wait_us, .pause_us = FIRST_PAUSE};
    f->owner = job_label_owner(x->caller, &f->mem);
    result_slot_init(&f->slot, f->owner, ulid_text(&parsed).s, &f->mem, f);
    read_result(g, f);
    return GATEWAY_OK;
}

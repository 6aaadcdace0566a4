/* Dead letters: their streams and helper service, and requeueing or discarding by users. bus_move.c moves them. */
#include "addons/bus/jobs/daemon/result_reopen.h"
#include "addons/bus/queues/bus_streams.h"
#include "addons/bus/queues/bus_sweep.h"
#include "addons/bus/rules/daemon/bus_rule.h"
#include "core/control/services/bus.h"

#include <stdio.h>
#include <string.h>

#define ACK_WAIT_NS INT64_C(30000000000) /* Unacknowledged messages are redelivered after this. */
/* Deduplication window. A move that a full disk interrupts may be repeated after more than the default of two
 * minutes. */
#define DEAD_DEDUP_WINDOW_NS INT64_C(600000000000)
#define QUICK_FAILURE_US     (30 * KITH_SEC) /* A failure within this time counts as a failed start. */
#define QUICK_FAILURES_MAX   10

/* ---- streams and services ---- */

static int ensure_stream(struct bus_link *b, const char *name, const char *subject,
                         const char *retention)
{
    char what[160];
    struct bus_refusal refusal;

    snprintf(what, sizeof(what), "STREAM.INFO.%s", name);
    json_t *info = bus_api_try(b, what, NULL, &refusal);

    json_decref(info);
    if (info)
        return KITH_DONE;
    json_t *config =
        json_pack("{s:s, s:[s], s:s, s:s, s:i}", "name", name, "subjects", subject, "retention",
                  retention, "storage", "file", "num_replicas", bus_replicas(b));

    if (strcmp(name, BUS_DEAD) == 0)
        json_object_set_new(config, "duplicate_window", json_integer(DEAD_DEDUP_WINDOW_NS));
    return bus_api_do(b, "STREAM.CREATE", name, config);
}

/* No limit on unacknowledged messages, because delayed messages wait in that state. */
static int add_workers(struct bus_link *b, const char *stream)
{
    char what[160];

    snprintf(what, sizeof(what), "%s." BUS_WORKERS, stream);
    return bus_api_do(b, "CONSUMER.DURABLE.CREATE", what,
                      json_pack("{s:s, s:{s:s, s:s, s:I, s:i}}", "stream_name", stream, "config",
                                "durable_name", BUS_WORKERS, "ack_policy", "explicit", "ack_wait",
                                (json_int_t)ACK_WAIT_NS, "max_ack_pending", -1));
}

int bus_dead_create_stream(struct bus_link *b)
{
    return ensure_stream(b, BUS_DEAD, "dead.>", "limits");
}

static int create_helper_streams(struct bus_link *b)
{
    int status = bus_dead_create_stream(b);

    if (status == KITH_DONE)
        status = ensure_stream(b, BUS_ADVISORIES, BUS_DEAD_ADVISORY ">", "workqueue");
    if (status == KITH_DONE)
        status = ensure_stream(b, BUS_LATER, "later.>", "workqueue");
    if (status == KITH_DONE)
        status = add_workers(b, BUS_ADVISORIES);
    return status ? status : add_workers(b, BUS_LATER);
}

#define TEXT(s)                                                                                    \
    {                                                                                              \
        (const uint8_t *)(s), sizeof(s) - 1                                                        \
    }

int bus_run_with_failover(struct connection *conn,
                          int (*work)(struct connection *conn, unsigned attempt))
{
    for (unsigned attempt = 0, quick_failures = 0;; attempt++) {
        kith_time began_us = clock_now_us();
        int status = work(conn, attempt);

        quick_failures = clock_now_us() - began_us < QUICK_FAILURE_US ? quick_failures + 1 : 0;
        if (status == KITH_DONE || quick_failures == QUICK_FAILURES_MAX)
            return status;
        connection_pause();
    }
}

int bus_apply_own_service(struct connection *conn, struct service_spec *spec, struct bytes *argv,
                          uint32_t argv_n)
{
    static const struct bytes wants[] = {TEXT("kith-nats")};
    static const struct pair require[] = {{.key = TEXT("messages"), .value = TEXT("on")}};
    static const struct file_spec files[] = {
        {.path = TEXT("messages.nk"), .text = TEXT("${messages.key}"), .mode = 0600},
        {.path = TEXT("messages-ca.pem"), .text = TEXT("${messages.authority}")},
        {.path = TEXT("messages-servers"), .text = TEXT("${endpoint.kith-nats}")},
        {.path = TEXT(BUS_RULE_CALLABLE), .text = TEXT("${messages.callable}")}};
    static const uint32_t backoff_ms[] = {1000, 2000, 5000};
    int status;

    argv[0] = bytes_str("kith-bus"); /* Each host finds the program next to its kith-run. */
    spec->count = 1;
    spec->argv = argv;
    spec->argv_n = argv_n;
    spec->wants = wants;
    spec->wants_n = 1;
    spec->require = require;
    spec->require_n = bus_needs_tag(conn);
    spec->files = files;
    spec->files_n = bytes_equal_str(spec->name, BUS_RULE_HELPER) ? 4 : 3;
    spec->bus.enabled = true;
    spec->restart =
        (struct restart_policy){.backoff_ms = backoff_ms, .backoff_ms_n = 3, .window_ms = 600000};
    if (!spec->stop.grace_ms)
        spec->stop.grace_ms = 10000;
    struct apply request = {.id = connection_new_id(), .specs = spec, .specs_n = 1};

    return connection_request(conn, WIRE_APPLY, &request, WIRE_CHANGED, &status) ? KITH_DONE
                                                                                 : status;
}

static int apply_service(struct connection *conn, const char *name, const char *group)
{
    static const struct pair env[] = {{.key = TEXT("KITH_MESSAGES"), .value = TEXT(".")}};
    struct bytes argv[] = {{0}, bytes_str(group), TEXT("serve")};

    struct service_spec spec = {.name = bytes_str(name), .env = env, .env_n = 1};

    spec.stop.grace_ms = BUS_DEFAULT_TIMEOUT_MS + 10000; /* Rules wait for their calls in flight. */
    return bus_apply_own_service(conn, &spec, argv, 3);
}

bool bus_needs_tag(struct connection *conn)
{
    const struct services *found = connection_query(
        conn, WIRE_GET_SERVICES, &(struct get_services){.service = bytes_str(BUS_SERVICE)},
        WIRE_SERVICES, CONN_TIMEOUT_MS);

    return bus_service_needs_tag(found && found->services_n ? found->services[0].spec : NULL);
}

bool bus_has_service(struct connection *conn, const char *name)
{
    struct conn_result res =
        connection_try(conn, WIRE_GET_SERVICES, &(struct get_services){.service = bytes_str(name)},
                       CONN_TIMEOUT_MS);

    return res.result == KITH_CLIENT_OK && res.kind == WIRE_SERVICES;
}

int bus_helper_apply(struct connection *conn, const char *name, const char *group)
{
    return bus_has_service(conn, name) ? KITH_DONE : apply_service(conn, name, group);
}

int bus_dead_prepare(struct bus_link *b)
{
    int status = create_helper_streams(b);

    return status ? status : bus_helper_apply(b->conn, BUS_HELPER, "queue");
}

/* Runs until a connection is lost. */
static int move_and_sweep(struct bus_link *links, unsigned attempt)
{
    struct nats *all[BUS_LINKS];
    struct sweep sweep = {0};

    for (size_t i = 0; i < BUS_LINKS; i++)
        all[i] = links[i].nats;
    while (bus_move_messages(all, clock_now_us() + SWEEP_INTERVAL)) {
        if (sweep.link.nats || bus_open_roaming(&sweep.link, links[0].conn, attempt) == KITH_DONE)
            sweep_queues(&sweep);
    }
    sweep_deinit(&sweep);
    return kith_failed(
        "a server of the message bus is down or does not respond: trying the next one");
}

static int run_mover(struct connection *conn, unsigned attempt)
{
    struct bus_link links[BUS_LINKS] = {0};
    int status = bus_open_roaming(&links[0], conn, attempt);

    if (status == KITH_DONE)
        status = create_helper_streams(&links[0]);
    for (size_t i = 1; status == KITH_DONE && i < BUS_LINKS; i++)
        status = bus_open_roaming(&links[i], conn, links[0].attempt);
    if (status == KITH_DONE)
        status = move_and_sweep(links, links[0].attempt);
    for (size_t i = 0; i < BUS_LINKS; i++)
        bus_close(&links[i]);
    return status;
}

int bus_serve(struct connection *conn)
{
    return bus_run_with_failover(conn, run_mover);
}

/* ---- counting, requeueing and discarding ---- */

uint64_t bus_dead_count_of(struct bus_link *b, const char *filter)
{
    uint64_t ret = 0;

    (void)bus_stream_add_count(b, BUS_DEAD, filter, &ret);
    return ret;
}

uint64_t bus_dead_count(struct bus_link *b, const char *queue)
{
    char filter[320];

    snprintf(filter, sizeof(filter), "dead.%s.>", queue);
    return bus_dead_count_of(b, filter);
}

/* Deleting a message that is already gone is refused, which is harmless. */
static void ignore_reply(void *batch, size_t i, const struct nats_frame *f)
{
    (void)batch;
    (void)i;
    (void)f;
}

struct retry {
    struct arena mem;
    struct bus_outgoing letters[BUS_BATCH_MAX];
    struct nats_message removals[BUS_BATCH_MAX];
    struct reopened_results results;
    uint64_t seq; /* The next sequence number to read. */
};

/* Reads up to `max` dead letters and restores their original subjects. *ret is their number. */
static int read_dead_letters(struct bus_link *b, struct retry *retry, const char *queue, size_t max,
                             size_t *ret)
{
    char subject[160];
    struct bus_stored m;
    int r = 0;

    snprintf(subject, sizeof(subject), "dead.%s.>", queue);
    for (*ret = 0; *ret < max; ++*ret) {
        struct buf headers = {0};

        r = bus_stored_next(b, &m, BUS_DEAD, retry->seq, subject, &retry->mem);
        if (r)
            break;
        struct bytes original = nats_frame_header(m.headers, "Dead-Subject");

        if (!original.len)
            return kith_failed("dead letter %llu has no original subject: it is kept",
                               (unsigned long long)m.seq);
        if (strcmp(queue, BUS_RULES) == 0 &&
            bus_is_unroutable(b, (struct nats_message){.subject = original}))
            return kith_failed("dead letter %llu is for " BYTES_FMT
                               ", which no stream accepts: it is kept. A rule's call cannot be "
                               "retried from here, because nothing would receive its response",
                               (unsigned long long)m.seq, BYTES_ARG(original));
        bus_headers_copy(&headers, m.headers);
        retry->letters[*ret] = (struct bus_outgoing){
            .subject = original,
            .headers = arena_bytes(&retry->mem, buf_bytes(&headers)),
            .payload = m.payload,
            .id = arena_printf(&retry->mem, "retry/%llu", (unsigned long long)m.seq)};
        retry->removals[*ret] = (struct nats_message){
            .subject = bytes_str("$JS.API.STREAM.MSG.DELETE." BUS_DEAD),
            .payload = bytes_str(arena_printf(&retry->mem, "{\"seq\":%llu,\"no_erase\":true}",
                                              (unsigned long long)m.seq))};
        retry->seq = m.seq + 1;
        buf_deinit(&headers);
    }
    return r == BUS_READ_ERROR ? KITH_FAILED : KITH_DONE;
}

/* Republishes the messages first, and then deletes the dead letters that were stored, even if others failed. */
static int requeue_batch(struct bus_link *b, struct retry *retry, size_t n, uint64_t *done)
{
    int status = result_reopen_all(&retry->results, b, retry->letters, n, &retry->mem);
    uint64_t stored_mask = 0;
    size_t kept = 0;

    if (status == KITH_DONE) {
        bus_reset_deadline(b);
        status = bus_store(b, retry->letters, n);
        stored_mask = b->stored_mask;
    }
    if (status)
        result_reopen_undo(&retry->results, b, stored_mask, &retry->mem);
    for (size_t i = 0; i < n; i++) {
        if (stored_mask >> i & 1)
            retry->removals[kept++] = retry->removals[i];
    }
    *done += kept;
    bus_reset_deadline(b);
    int r = kept && b->nats ? nats_request_all(b->nats, retry->removals, kept, ignore_reply, NULL,
                                               b->deadline_us)
                            : 0;

    return r ? bus_report_error(b, r) : status;
}

static int retry_all(struct bus_link *b, struct retry *retry, const char *queue, uint64_t *done)
{
    /* A fixed count, so that messages that fail again are not retried in a loop. */
    uint64_t left = bus_dead_count(b, queue);
    size_t n = 1;
    int status = KITH_DONE;

    while (status == KITH_DONE && left && n) {
        bus_reset_deadline(b);
        status =
            read_dead_letters(b, retry, queue, left < BUS_BATCH_MAX ? left : BUS_BATCH_MAX, &n);
        if (status == KITH_DONE && n)
            status = requeue_batch(b, retry, n, done);
        left -= n;
        arena_reset(&retry->mem);
    }
    return status;
}

/* A name without dead letters may be mistyped. The dead letters of rules use a name that is not a stream. */
static int check_queue_exists(struct bus_link *b, const char *name)
{
    char what[160];
    struct bus_refusal refusal;

    if (strcmp(name, BUS_RULES) == 0)
        return KITH_DONE;
    snprintf(what, sizeof(what), "STREAM.INFO.%s", name);
    json_t *info = bus_api_try(b, what, NULL, &refusal);

    json_decref(info);
    if (info || !refusal.code)
        return info ? KITH_DONE : KITH_FAILED;
    if (refusal.code != 404)
        return kith_failed("%s: %s", name, refusal.text);
    return bus_report_if_growing(b, bytes_str(name))
               ? KITH_FAILED
               : kith_failed("there is no queue %s: `kith bus queue` lists them", name);
}

int bus_queue_retry(struct bus_link *b, const char *name, uint64_t *ret_count)
{
    static struct retry retry; /* too large for the stack */
    int status = bus_audit_change(b, BUS_CHANGE_KIND_QUEUE_RETRY, name);

    *ret_count = 0;
    if (status == KITH_DONE)
        status = retry_all(b, &retry, name, ret_count);
    if (status && *ret_count)
        kith_progress("%llu were requeued; the others are still dead letters",
                      (unsigned long long)*ret_count);
    if (status == KITH_DONE && !*ret_count)
        status = check_queue_exists(b, name);
    arena_deinit(&retry.mem);
    return status;
}

int bus_queue_discard(struct bus_link *b, const char *name, uint64_t *ret_count)
{
    int status = bus_audit_change(b, BUS_CHANGE_KIND_QUEUE_DISCARD, name);

    *ret_count = 0;
    /* A fixed count keeps the dead letters that arrive meanwhile, which nobody has seen. */
    if (status == KITH_DONE)
        status = bus_stored_erase(b, BUS_DEAD, arena_printf(b->conn->mem, "dead.%s.>", name),
                                  bus_dead_count(b, name), ret_count);
    if (status && *ret_count)
        kith_progress("%llu were deleted; the others are still dead letters",
                      (unsigned long long)*ret_count);
    return status || *ret_count ? status : check_queue_exists(b, name);
}

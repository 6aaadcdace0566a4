/*
 * `kith bus join`: connects topics of `kith topic publish` with the message bus subjects of the same names. The service
 * BUS_TOPICS forwards messages with one process for each direction, so that neither blocks the other.
 *
 * There are no loops. Messages from the bus are marked in Kith, and not delivered to the forwarder. Messages from Kith
 * get the header FROM_KITH, and are not forwarded back. Forwarders from the bus share a queue group, so one gets each
 * message. Only one forwarder to the bus runs at a time (partition: quorum).
 *
 * Both processes open the daemon's socket as root, and then drop privileges. A process that loses a connection exits,
 * and the service is restarted.
 */
#include "addons/bus/nats/bus_link.h"
#include "lib/base/own_user.h"
#include "lib/base/subject.h"
#include "lib/os/spawn.h"

#include <grp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#define FROM_KITH       "Kith-Topic"
#define PATTERNS        (BUS_SPEC_SUBSCRIBE_MAX_ITEMS / 2) /* Each pattern may need two subjects. */
#define LEASE_MS        10000
#define RENEW_US        (3 * KITH_SEC)
#define FLUSH_US        (10 * KITH_SEC)
#define BATCH_MAX       PUBLISH_PAYLOADS_MAX_ITEMS
#define BYTES_MAX       (1u << 20) /* Payload bytes per request to the daemon. */
#define LOG_INTERVAL_US (60 * KITH_SEC)

#define TEXT(s)                                                                                    \
    {                                                                                              \
        (const uint8_t *)(s), sizeof(s) - 1                                                        \
    }

/* ---- joining ---- */

/* Converts the patterns to subjects: `deploy.#` becomes `deploy.>` and `deploy`. */
static int read_patterns(struct connection *conn, struct bus_topics topics,
                         struct bytes ret[BUS_SPEC_SUBSCRIBE_MAX_ITEMS], uint32_t *ret_n)
{
    struct buf subject = {0};
    int status = KITH_DONE;

    *ret_n = 0;
    for (uint32_t i = 0; status == KITH_DONE && i < topics.count; i++) {
        const char *word = topics.patterns[i];

        if (!subject_from_pattern(&subject, bytes_str(word))) {
            status =
                kith_usage_error("%s does not map to subjects of the message bus; start with a "
                                 "word, and use # only at the end: deploy.#",
                                 word);
            break;
        }
        struct bytes all = arena_bytes(conn->mem, buf_bytes(&subject));

        ret[(*ret_n)++] = all;
        if (all.data[all.len - 1] == '>')
            ret[(*ret_n)++] = bytes_of(all.data, all.len - 2);
    }
    buf_deinit(&subject);
    return status;
}

int bus_topics_join(struct connection *conn, struct bus_topics topics)
{
    static const struct pair env[] = {{TEXT("KITH_MESSAGES"), TEXT(".")},
                                      {TEXT("KITH_MESSAGES_NAME"), TEXT(BUS_TOPICS)}};
    struct bytes subjects[BUS_SPEC_SUBSCRIBE_MAX_ITEMS], argv[3 + PATTERNS];
    uint32_t n, argv_n = 1; /* argv[0] is filled in later. */
    int status = read_patterns(conn, topics, subjects, &n);

    if (status)
        return status;
    argv[argv_n++] = bytes_str("messages");
    argv[argv_n++] = bytes_str("pass");
    for (uint32_t i = 0; i < topics.count; i++)
        argv[argv_n++] = bytes_str(topics.patterns[i]);
    return bus_apply_own_service(
        conn,
        &(struct service_spec){
            .name = bytes_str(BUS_TOPICS),
            .user = bytes_str("root"), /* Dropped right after the start. */
            .partition = PARTITION_QUORUM,
            .stop = {.grace_ms = 2000}, /* Short, because a failover waits for it. */
            .env = env,
            .env_n = 2,
            .bus = {.enabled = true,
                    .publish = subjects,
                    .publish_n = n,
                    .subscribe = subjects,
                    .subscribe_n = n}},
        argv, argv_n);
}

/* ---- forwarding ---- */

int bus_connect_local_daemon(struct connection *conn)
{
    struct conn_result res = connection_try(conn, WIRE_PING, &(struct ping){0}, CONN_TIMEOUT_MS);

    return res.result == KITH_CLIENT_OK ? KITH_DONE
                                        : kith_failed("%s", kith_client_why(conn->client));
}

int bus_drop_root(const char *service)
{
    uint32_t id = own_user_builtin_id(bytes_str(service));
    int death_signal =
        0; /* A change of user clears it, and the service would outlive its kith-run. */

    (void)prctl(PR_GET_PDEATHSIG, &death_signal);
    if (geteuid() == 0 &&
        (setgroups(0, NULL) || setgid(id) || setuid(id) || prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) ||
         prctl(PR_SET_PDEATHSIG, death_signal)))
        return kith_failed("cannot change to the user id of %s", service);
    return KITH_DONE;
}

/* Logs a dropped message, at most once a minute. */
static void log_dropped(const struct bytes *name, const char *why)
{
    static kith_time next_us;

    if (clock_now_us() < next_us)
        return;
    next_us = clock_now_us() + LOG_INTERVAL_US;
    kith_progress(BYTES_FMT " is not forwarded: %s", BYTES_ARG(*name), why);
}

/* ---- to the bus ---- */

static void forward_message(struct bus_link *b, const struct topic_delivery *d)
{
    struct buf subject = {0}, headers = {0};

    for (size_t i = 0; i < d->topic.len; i++)
        buf_byte(&subject, d->topic.data[i] == '/' ? '.' : d->topic.data[i]);
    buf_printf(&headers, FROM_KITH ": " BYTES_FMT "\r\n", BYTES_ARG(d->origin_name));
    bus_trace_write(&headers, traceparent_of(&d->trace));
    if (subject_is_valid(buf_bytes(&subject)))
        nats_post(b->nats,
                  (struct nats_message){.subject = buf_bytes(&subject),
                                        .headers = buf_bytes(&headers),
                                        .payload = d->payload},
                  /* token= */ 0);
    else
        log_dropped(&d->topic, "a subject cannot contain spaces or quotes");
    buf_deinit(&subject);
    buf_deinit(&headers);
}

/* Forwards the daemon's messages, and acknowledges their running total with `delivery_ack`. Returns false if a
 * connection is lost. */
static bool on_daemon_frame(struct connection *conn, struct bus_link *b,
                            const struct conn_result *res, uint64_t *taken)
{
    struct nats_frame f;

    if (res->result != KITH_CLIENT_OK && res->result != KITH_CLIENT_TIMEOUT)
        return false;
    if (res->result == KITH_CLIENT_OK && res->kind == WIRE_DELIVERY) {
        const struct delivery *d = res->response;

        for (uint32_t i = 0; i < d->messages_n; i++)
            forward_message(b, &d->messages[i]);
        *taken += d->messages_n;
        if (nats_flush(b->nats, clock_now_us() + FLUSH_US))
            return false;
        connection_send(conn, WIRE_DELIVERY_ACK,
                        &(struct delivery_ack){.subscription = 1, .count = *taken});
    }
    /* This responds to the server's PINGs. */
    return nats_next(b->nats, &f, /* until_us= */ 0) != NATS_LOST;
}

static int forward_to_bus(struct connection *conn, struct bus_topics topics, struct bus_link *b)
{
    struct bytes patterns[SUBSCRIBE_PATTERNS_MAX_ITEMS];
    struct subscribe request = {.subscription = 1,
                                .patterns = patterns,
                                .patterns_n = topics.count,
                                .lease_ms = LEASE_MS,
                                .for_bus = true};
    kith_time renew_us = clock_now_us() + RENEW_US;
    uint64_t taken = 0;
    int status;

    for (uint32_t i = 0; i < topics.count; i++)
        patterns[i] = bytes_str(topics.patterns[i]);
    const struct subscribed *response =
        connection_request(conn, WIRE_SUBSCRIBE, &request, WIRE_SUBSCRIBED, &status);

    if (!response)
        return status;
    if (!response->for_bus)
        return kith_failed("the daemon of this host is too old: messages would loop");
    for (;;) {
        struct conn_result res = connection_receive(conn, renew_us);

        if (!on_daemon_frame(conn, b, &res, &taken))
            return kith_failed("a connection was lost");
        arena_reset(conn->mem);
        if (clock_now_us() < renew_us)
            continue;
        connection_send(conn, WIRE_SUBSCRIBE, &request);
        renew_us = clock_now_us() + RENEW_US;
        if (waitpid(-1, NULL, WNOHANG) > 0)
            return kith_failed("the reverse forwarder has exited");
    }
}

/* ---- from the bus ---- */

struct inbound_batch { /* Messages of one topic and trace, for one request to the daemon. */
    struct connection *conn;
    struct arena mem;
    struct bytes topic, payloads[BATCH_MAX];
    struct ulid trace;
    uint32_t n;
    size_t bytes;
};

static int flush_inbound(struct inbound_batch *batch)
{
    struct publish request = {.topic = batch->topic,
                              .payloads = batch->payloads,
                              .payloads_n = batch->n,
                              .bus = true,
                              .trace = batch->trace};
    int status = KITH_DONE;
    const struct published *response =
        batch->n ? connection_request(batch->conn, WIRE_PUBLISH, &request, WIRE_PUBLISHED, &status)
                 : NULL;

    if (response && response->dropped)
        log_dropped(&batch->topic, "this host exceeded its publish rate limit");
    batch->n = 0;
    batch->bytes = 0;
    arena_reset(&batch->mem);
    arena_reset(batch->conn->mem);
    return status;
}

static int on_bus_message(struct inbound_batch *batch, const struct nats_frame *f)
{
    struct ulid trace = traceparent_id(bytes_str(bus_trace_read(f).s));
    int status = KITH_DONE;

    if (nats_frame_header(nats_frame_lines(f->headers), FROM_KITH).len)
        return status;
    if (f->payload.len > PUBLISH_PAYLOADS_MAX || f->subject.len > PUBLISH_TOPIC_MAX) {
        log_dropped(&f->subject, "a topic's messages are limited to 64 KiB");
        return status;
    }
    /* The bus's permissions treated / as an ordinary character. */
    if (memchr(f->subject.data, '/', f->subject.len)) {
        log_dropped(&f->subject, "a / would separate words in a topic");
        return status;
    }
    if (batch->n == BATCH_MAX || batch->bytes + f->payload.len > BYTES_MAX ||
        (batch->n && !(bytes_equal(batch->topic, f->subject) && ulid_equal(&batch->trace, &trace))))
        status = flush_inbound(batch);
    batch->trace = trace;
    if (!batch->n)
        batch->topic = arena_bytes(&batch->mem, f->subject);
    batch->payloads[batch->n++] = arena_bytes(&batch->mem, f->payload);
    batch->bytes += f->payload.len;
    return status;
}

static int forward_from_bus(struct connection *conn, struct bus_topics topics, struct bus_link *b)
{
    static struct inbound_batch batch; /* too large for the stack */
    struct bytes subjects[BUS_SPEC_SUBSCRIBE_MAX_ITEMS];
    uint32_t n;
    int status = read_patterns(conn, topics, subjects, &n);

    batch.conn = conn;
    for (uint32_t i = 0; status == KITH_DONE && i < n; i++)
        nats_subscribe(b->nats, arena_str(conn->mem, subjects[i]), BUS_TOPICS);
    while (status == KITH_DONE) {
        struct nats_frame f;
        int r = nats_next(b->nats, &f, batch.n ? 0 : clock_now_us() + KITH_MIN);

        if (r == 0)
            status = on_bus_message(&batch, &f);
        else if (r == NATS_TIMEOUT)
            status = flush_inbound(&batch);
        else
            status = bus_report_error(b, r);
    }
    return status;
}

int bus_topics_serve(struct connection *conn, struct bus_topics topics)
{
    pid_t parent = getpid(), child = spawn_fork(/* death_signal= */ 0);
    struct bus_link b = {0};
    int status = child < 0 ? kith_failed("cannot start the reverse forwarder")
                           : bus_connect_local_daemon(conn);

    if (status == KITH_DONE)
        status = bus_open(&b, conn);
    if (status == KITH_DONE)
        status = bus_drop_root(BUS_TOPICS);
    /* Only now: changing the user id clears the parent-death signal. */
    if (status == KITH_DONE && !child) {
        status = spawn_set_death_signal(parent, SIGKILL) ? forward_from_bus(conn, topics, &b)
                                                         : KITH_FAILED;
    } else if (status == KITH_DONE) {
        status = forward_to_bus(conn, topics, &b);
    }
    bus_close(&b);
    return status;
}

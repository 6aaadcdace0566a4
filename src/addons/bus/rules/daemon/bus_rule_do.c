/*
 * Executes the commands of rules: messages such as ["scale", "shop", "3"], in a queue that only operators and the
 * service BUS_RULE_HELPER can publish to, because its subject begins with $. The service BUS_RULE_DO_HELPER sends them
 * to its host's daemon. It opens the daemon's socket as root, and then drops privileges.
 *
 * The id of a change derives from its message, so a redelivery has no effect. `alert` increments the metric
 * instance/RULE/rule/requests, which alert rules can evaluate.
 */
#include "addons/bus/rules/daemon/bus_rule.h"
#include "core/wire/gen/client.h"
#include "core/wire/gen/history.h"
#include "core/wire/gen/topic.h"

#include <stdio.h>
#include <string.h>

#define STREAM           BUS_RULE_DO_QUEUE
#define MAX_DELIVER      5
#define PULL_WAIT_S      5 /* Short enough for metrics to be reported in time. */
#define ALERT_RULES_MAX  32
#define REPORT_US        (10 * KITH_SEC)
#define IDLE_REPORTS_MAX 30 /* Reports without a new alert, after which a metric is dropped. */

#define TEXT(s)                                                                                    \
    {                                                                                              \
        (const uint8_t *)(s), sizeof(s) - 1                                                        \
    }

/* ---- the queue ---- */

static int create_queue(struct bus_link *b)
{
    int status = bus_api_do(b, "STREAM.CREATE", STREAM,
                            json_pack("{s:s, s:[s], s:s, s:s, s:i}", "name", STREAM, "subjects",
                                      BUS_RULE_DO ".>", "retention", "workqueue", "storage", "file",
                                      "num_replicas", bus_replicas(b)));

    return status ? status
                  : bus_api_do(b, "CONSUMER.DURABLE.CREATE", STREAM "." BUS_WORKERS,
                               json_pack("{s:s, s:{s:s, s:s, s:I, s:i}}", "stream_name", STREAM,
                                         "config", "durable_name", BUS_WORKERS, "ack_policy",
                                         "explicit", "ack_wait", (json_int_t)30000000000,
                                         "max_deliver", MAX_DELIVER));
}

int bus_rule_do_prepare(struct bus_link *b)
{
    static const struct pair env[] = {{TEXT("KITH_MESSAGES"), TEXT(".")},
                                      {TEXT("KITH_MESSAGES_NAME"), TEXT(BUS_RULE_DO_HELPER)}};
    static const struct bytes streams[] = {TEXT(STREAM)};
    struct bytes argv[] = {{0}, TEXT("rule"), TEXT("do")};
    struct bus_refusal refusal;
    json_t *info = bus_api_try(b, "STREAM.INFO." STREAM, NULL, &refusal);
    int status = info ? KITH_DONE : create_queue(b);

    json_decref(info);
    if (status == KITH_DONE)
        status = bus_dead_prepare(b); /* A command that keeps failing becomes a dead letter. */
    if (status || bus_has_service(b->conn, BUS_RULE_DO_HELPER))
        return status;
    return bus_apply_own_service(
        b->conn,
        &(struct service_spec){.name = bytes_str(BUS_RULE_DO_HELPER),
                               .user = bytes_str("root"),
                               .env = env,
                               .env_n = 2,
                               .bus = {.enabled = true, .streams = streams, .streams_n = 1}},
        argv, 3);
}

/* ---- alerts ---- */

struct alert_counters {
    struct {
        char rule[64];
        uint64_t n; /* Alerts since the last report. */
        unsigned idle_reports;
    } rules[ALERT_RULES_MAX];
    kith_time reported_us;
};

static int count_alert(struct alert_counters *alerts, struct bytes rule)
{
    size_t unused = ALERT_RULES_MAX;

    for (size_t i = 0; i < ALERT_RULES_MAX; i++) {
        if (bytes_equal_str(rule, alerts->rules[i].rule)) {
            alerts->rules[i].n++;
            return KITH_DONE;
        }
        unused = alerts->rules[i].rule[0] ? unused : i;
    }
    if (unused == ALERT_RULES_MAX)
        return kith_failed("more than %d rules raise alerts: " BYTES_FMT " is skipped",
                           ALERT_RULES_MAX, BYTES_ARG(rule));
    snprintf(alerts->rules[unused].rule, sizeof(alerts->rules[unused].rule), BYTES_FMT,
             BYTES_ARG(rule));
    alerts->rules[unused].n = 1;
    alerts->reported_us = 0; /* Report immediately. */
    return KITH_DONE;
}

/* Sends each rule's number of alerts to the daemon. */
static void report_metrics(struct connection *conn, struct alert_counters *alerts)
{
    if (clock_now_us() - alerts->reported_us < REPORT_US)
        return;
    alerts->reported_us = clock_now_us();
    for (size_t i = 0; i < ALERT_RULES_MAX; i++) {
        struct report_app_metrics request = {.service = bytes_str(alerts->rules[i].rule),
                                             .instance = bytes_str("rule"),
                                             .requests = alerts->rules[i].n};

        if (!alerts->rules[i].rule[0])
            continue;
        connection_try(conn, WIRE_REPORT_APP_METRICS, &request, CONN_TIMEOUT_MS);
        alerts->rules[i].idle_reports = alerts->rules[i].n ? 0 : alerts->rules[i].idle_reports + 1;
        alerts->rules[i].n = 0;
        if (alerts->rules[i].idle_reports == IDLE_REPORTS_MAX)
            alerts->rules[i].rule[0] = 0;
    }
}

/* ---- commands ---- */

static struct ulid derive_command_id(const struct nats_delivery *d)
{
    struct ulid ret = {0};

    for (int i = 0; i < 6; i++)
        ret.b[i] = (uint8_t)(d->at_ms >> (40 - 8 * i));
    for (int i = 0; i < 8; i++)
        ret.b[8 + i] = (uint8_t)(d->seq >> (56 - 8 * i));
    return ret;
}

static int send_change(struct connection *conn, enum command_kind kind, const json_t *words,
                       const struct nats_delivery *d, const char *rule)
{
    struct change request = {.id = derive_command_id(d),
                             .kind = kind,
                             .why = bytes_str(arena_printf(conn->mem, "the rule %s", rule))};
    const char *service = json_string_value(json_array_get(words, 1)),
               *count = json_string_value(json_array_get(words, 2));
    uint64_t n = 0;
    int status = KITH_DONE;

    if (!service || (kind == COMMAND_KIND_SCALE &&
                     (!count || !nats_number_read(&n, bytes_str(count)) || n > UINT32_MAX)))
        return kith_failed("%s: needs a service%s", rule,
                           kind == COMMAND_KIND_SCALE ? " and an integer" : "");
    request.service = bytes_str(service);
    request.count = (uint32_t)n;
    connection_request(conn, WIRE_CHANGE, &request, WIRE_CHANGED, &status);
    return status;
}

static int publish_topic(struct connection *conn, const json_t *words)
{
    const char *topic = json_string_value(json_array_get(words, 1)),
               *text = json_string_value(json_array_get(words, 2));
    struct bytes payload = bytes_str(text ? text : "");
    int status = KITH_DONE;

    if (!topic)
        return kith_failed("publish: needs a topic");
    connection_request(
        conn, WIRE_PUBLISH,
        &(struct publish){.topic = bytes_str(topic), .payloads = &payload, .payloads_n = 1},
        WIRE_PUBLISHED, &status);
    return status;
}

static int run_job(struct connection *conn, const json_t *words)
{
    const char *service = json_string_value(json_array_get(words, 1));
    int status = KITH_DONE;

    if (!service)
        return kith_failed("run: needs a service");
    connection_request(conn, WIRE_RUN_JOB, &(struct run_job){bytes_str(service)}, WIRE_JOB_STARTED,
                       &status);
    return status;
}

static int execute_command(struct connection *conn, struct alert_counters *metrics,
                           const struct nats_frame *f, const struct nats_delivery *d)
{
    static const struct {
        const char *verb;
        enum command_kind kind;
    } changes[] = {{"scale", COMMAND_KIND_SCALE},
                   {"start", COMMAND_KIND_START},
                   {"stop", COMMAND_KIND_STOP},
                   {"restart", COMMAND_KIND_RESTART}};
    size_t before = strlen(BUS_RULE_DO ".");
    struct bytes rule = bytes_of(f->subject.data + before, f->subject.len - before);
    json_t *words = json_loadb((const char *)f->payload.data, f->payload.len, 0, NULL);
    const char *verb = json_string_value(json_array_get(words, 0));
    int status = KITH_FAILED;

    for (size_t i = 0; verb && i < sizeof(changes) / sizeof(*changes); i++) {
        if (strcmp(verb, changes[i].verb) == 0)
            status = send_change(conn, changes[i].kind, words, d, arena_str(conn->mem, rule));
    }
    if (verb && strcmp(verb, "run") == 0)
        status = run_job(conn, words);
    else if (verb && strcmp(verb, "publish") == 0)
        status = publish_topic(conn, words);
    else if (verb && strcmp(verb, "alert") == 0)
        status = count_alert(metrics, rule);
    json_decref(words);
    return status;
}

/* ---- the service ---- */

static int send_ack(struct bus_link *b, const char *reply, const char *word)
{
    struct nats_message m = {.subject = bytes_str(reply), .payload = bytes_str(word)};
    struct nats_frame f;

    return bus_request(b, m, &f, nats_request);
}

/* Executes the next command, if one arrives in time. A failed command is redelivered. */
static int process_next(struct bus_link *b, struct alert_counters *metrics)
{
    struct nats_message m = {.subject =
                                 bytes_str("$JS.API.CONSUMER.MSG.NEXT." STREAM "." BUS_WORKERS)};
    char want[64], reply[300];
    struct nats_delivery d;
    struct nats_frame f;

    snprintf(want, sizeof(want), "{\"batch\":1,\"expires\":%d000000000}", PULL_WAIT_S);
    m.payload = bytes_str(want);
    bus_reset_deadline(b);
    int status = bus_request(b, m, &f, nats_pull);

    if (status || !nats_delivery_read(&d, f.reply))
        return status;
    snprintf(reply, sizeof(reply), BYTES_FMT, BYTES_ARG(f.reply));
    if (execute_command(b->conn, metrics, &f, &d) == KITH_DONE)
        return send_ack(b, reply, "+ACK");
    if (connection_try(b->conn, WIRE_PING, &(struct ping){0}, CONN_TIMEOUT_MS).result ==
        KITH_CLIENT_OK)
        return KITH_DONE;
    /* Redeliver it first, so that later commands do not overtake it. */
    (void)send_ack(b, reply, "-NAK");
    /* Without root, the socket cannot be reopened. */
    return kith_failed("the daemon of this host is gone");
}

int bus_rule_serve_actions(struct connection *conn)
{
    static struct alert_counters metrics;
    struct bus_link b = {0};
    int status = bus_connect_local_daemon(conn);

    if (status == KITH_DONE)
        status = bus_open_roaming(&b, conn, /* attempt= */ 0);
    if (status == KITH_DONE)
        status = bus_drop_root(BUS_RULE_DO_HELPER);
    while (status == KITH_DONE) {
        status = process_next(&b, &metrics);
        report_metrics(conn, &metrics);
        arena_reset(conn->mem);
    }
    bus_close(&b);
    return status;
}

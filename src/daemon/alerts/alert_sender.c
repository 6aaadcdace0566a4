#include "daemon/alerts/alert_sender.h"

#include "core/wire/text.h"
#include "daemon/actor_message.h"
#include "daemon/transfer/program.h"
#include "formats/view/view_alerts.h"
#include "lib/base/mem.h"
#include "lib/os/clock.h"
#include "lib/os/http_get.h"
#include "lib/os/log.h"
#include "lib/os/outbound_proxy.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#define EVENTS_MAX 16

struct operation { /* a notification or remediation step in progress */
    struct alert_sender *sender;
    uint64_t id;   /* 0 if this entry is unused */
    void *request; /* of http_get */
    struct program program;
    kith_time deadline_us;
    bool is_remediation;
};

struct alert_sender {
    const struct remediator_config *config;
    zsock_t *pipe;
    struct pollset set;
    int epoll_fd;
    struct http_get *http;
    struct operation operations[ALERT_SENDER_MAX];
};

static void report_notified(const struct alert_sender *s, uint64_t number, const char *why)
{
    struct report *r = report_new(EVENT_NOTIFIED);
    r->event.notified.number = number;
    r->event.notified.why = arena_bytes(&r->mem, bytes_str(why));
    actor_msg_send(s->pipe, r);
}

static void report_remediated(const struct operation *op, bool refused, const char *text)
{
    struct report *r = report_new(EVENT_REMEDIATED);
    r->event.remediated.number = op->id;
    r->event.remediated.refused = refused;
    r->event.remediated.text = wire_text_sanitize(&r->mem, bytes_str(text), HEAL_ATTEMPT_TEXT_MAX);
    actor_msg_send(op->sender->pipe, r);
}

/* Reports the result and frees the entry. For a notification, an empty `why` means success. */
static void finish_operation(struct operation *op, const char *why)
{
    if (op->request != NULL)
        http_get_cancel(op->request);
    program_stop(&op->program);
    if (op->is_remediation)
        report_remediated(op, /* refused= */ true, why);
    else
        report_notified(op->sender, op->id, why);
    op->request = NULL;
    op->id = 0;
}

/* ---- HTTP ---- */

/* Users may configure the base URL, as in Prometheus, or the full URL. */
static const char *alertmanager_url(struct bytes base, struct arena *mem)
{
    static const char path[] = "/api/v2/alerts";
    const size_t len = sizeof path - 1;
    while (base.len > 0 && base.data[base.len - 1] == '/')
        base.len--;
    bool has_path =
        base.len > len && bytes_equal_str(bytes_of(base.data + base.len - len, len), path);
    return arena_printf(mem, "%s%s", arena_str(mem, base), has_path ? "" : path);
}

static void post_alerts(struct operation *op, const struct effect_notify *e,
                        const struct alert_list *list)
{
    static const char *const headers[] = {"Content-Type: application/json", "User-Agent: kith"};
    struct buf body = {0};
    struct arena mem = {0};
    const char *why = NULL;
    if (e->webhook.len > 0)
        view_alerts_write_webhook(&body, list);
    else
        view_alerts_write_alertmanager(&body, list, &e->cluster, clock_wall_us() / KITH_MS);
    struct http_call call = {.url = e->webhook.len > 0 ? arena_str(&mem, e->webhook)
                                                       : alertmanager_url(e->alertmanager, &mem),
                             .headers = headers,
                             .headers_n = sizeof headers / sizeof *headers,
                             .body = buf_bytes(&body),
                             .uses_proxy = outbound_proxy_is_configured()};
    op->request = http_get_start(op->sender->http, &call, op, &why);
    if (op->request == NULL)
        finish_operation(op, why);
    buf_deinit(&body);
    arena_deinit(&mem);
}

static void handle_http_responses(struct alert_sender *s)
{
    struct http_response r;
    char why[64];
    while (http_get_next(s->http, &r)) {
        struct operation *op = r.owner;
        op->request = NULL;
        snprintf(why, sizeof why, "it answers with status %ld", r.status);
        if (r.status >= 200 && r.status <= 299)
            finish_operation(op, "");
        else
            finish_operation(op, r.status != 0 ? why : r.summary);
    }
}

/* ---- email ---- */

static void on_sendmail_ended(void *arg, int status, const char *why)
{
    finish_operation(arg, status == 0 ? "" : why);
}

/* The text is short enough to fit in the socket's buffer. */
static void write_all(int fd, struct bytes text)
{
    while (text.len > 0) {
        ssize_t n = send(fd, text.data, text.len, MSG_NOSIGNAL | MSG_DONTWAIT);
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0)
            return; /* sendmail reports the failure when it exits */
        text = bytes_of(text.data + n, text.len - (size_t)n);
    }
}

static void send_email(struct operation *op, const struct effect_notify *e,
                       const struct alert_list *list)
{
    struct buf text = {0}, why = {0};
    struct arena mem = {0};
    struct program_plan plan = {
        .argv = {"sendmail", "-i", "--", arena_str(&mem, e->mail)},
        .piped = true,
        .on_exit = on_sendmail_ended,
        .arg = op,
    };
    view_alerts_write_mail(&text, list, e->mail);
    if (program_start(&op->program, &op->sender->set, &plan, &why) != 0) {
        finish_operation(op, buf_cstr(&why));
    } else {
        write_all(plan.to_fd, buf_bytes(&text));
        close(plan.to_fd);
        close(plan.from_fd);
    }
    buf_deinit(&text);
    buf_deinit(&why);
    arena_deinit(&mem);
}

/* ---- remediation steps ---- */

static void on_step_ended(void *arg, int status, const char *why)
{
    struct operation *op = arg;
    const char *output = op->program.stderr_text;
    if (status != 0) {
        finish_operation(op, why);
        return;
    }
    op->program.stderr_text[strcspn(output, "\n")] = '\0';
    report_remediated(op, /* refused= */ false, *output != '\0' ? output : "it worked");
    op->id = 0;
}

/* The result of a step is replicated and shown to viewers, so a hook's output goes to this host's log instead. */
static void on_hook_ended(void *arg, int status, const char *why)
{
    struct operation *op = arg;
    char text[96];
    (void)why;
    if (op->program.stderr_text[0] != '\0')
        log_line(LOG_INFO_, "the hook printed: %s", op->program.stderr_text);
    snprintf(text, sizeof text, "the hook %s %d; its output is in the log of kithd",
             status < 0 ? "was killed by signal" : "exited with status", abs(status));
    op->program.stderr_text[0] = '\0';
    on_step_ended(op, status, text);
}

/* Builds the command of a remediation step (`remediate` in the generated types) in `mem`. Returns false, with the
 * reason in *ret_why, if this host cannot run it. */
static bool plan_remediation(const struct remediator_config *config,
                             const struct effect_remediate *e, struct program_plan *ret,
                             const char **ret_why, struct arena *mem)
{
    *ret = (struct program_plan){0};
    if (e->hook && config->hook == NULL) {
        *ret_why = "its kithd has no --hook";
        return false;
    }
    if (e->hook) {
        ret->argv[0] = config->hook;
        ret->argv[1] = arena_str(mem, e->flow);
        ret->argv[2] = arena_str(mem, e->subject);
    } else {
        ret->argv[0] = config->kith_run;
        ret->argv[1] = "clean";
        ret->argv[2] = config->data;
    }
    return true;
}

static void start_remediation(struct operation *op, const struct effect_remediate *e)
{
    struct arena mem = {0};
    struct program_plan plan;
    struct buf text = {0};
    const char *why = NULL;
    if (!plan_remediation(op->sender->config, e, &plan, &why, &mem)) {
        finish_operation(op, why);
    } else {
        plan.on_exit = e->hook ? on_hook_ended : on_step_ended;
        plan.arg = op;
        if (program_start(&op->program, &op->sender->set, &plan, &text) != 0)
            finish_operation(op, buf_cstr(&text));
    }
    buf_deinit(&text);
    arena_deinit(&mem);
}

/* ---- the actor ---- */

/* If all entries are in use, reports the failure and returns NULL. */
static struct operation *alloc_operation(struct alert_sender *s, uint64_t number,
                                         bool is_remediation, kith_time timeout_us)
{
    static const char why[] = "too many notifications are in progress";
    struct operation full = {.sender = s, .id = number};
    struct operation *op = s->operations;
    while (op < s->operations + ALERT_SENDER_MAX && op->id != 0)
        op++;
    if (op < s->operations + ALERT_SENDER_MAX) {
        op->sender = s;
        op->id = number;
        op->is_remediation = is_remediation;
        op->deadline_us = clock_now_us() + timeout_us;
        return op;
    }
    if (is_remediation)
        report_remediated(&full, /* refused= */ true, why);
    else
        report_notified(s, number, why);
    return NULL;
}

static void start_notification(struct alert_sender *s, const struct effect_notify *e)
{
    struct operation *op =
        alloc_operation(s, e->number, /* is_remediation= */ false, ALERT_SENDER_TIMEOUT);
    struct alert_list list;
    struct arena mem = {0};
    struct wire_error err;
    if (op == NULL)
        return;
    if (alert_list_decode(&list, e->alerts, &mem, &err) != 0)
        finish_operation(op, "the message cannot be read");
    else if (e->mail.len == 0)
        post_alerts(op, e, &list);
    else
        send_email(op, e, &list);
    arena_deinit(&mem);
}

static void handle_effect(struct alert_sender *s, const struct effect *e)
{
    struct operation *op = NULL;
    if (e->kind == EFFECT_NOTIFY)
        start_notification(s, &e->notify);
    else
        op = alloc_operation(s, e->remediate.number, /* is_remediation= */ true,
                             e->remediate.timeout_ms * KITH_MS);
    if (op != NULL)
        start_remediation(op, &e->remediate);
}

static void expire_operations(struct alert_sender *s, kith_time now_us)
{
    for (struct operation *op = s->operations; op < s->operations + ALERT_SENDER_MAX; op++)
        if (op->id != 0 && now_us >= op->deadline_us)
            finish_operation(op, "it does not answer");
}

static kith_time next_deadline(const struct alert_sender *s)
{
    kith_time at_us = http_get_deadline(s->http);
    for (const struct operation *op = s->operations; op < s->operations + ALERT_SENDER_MAX; op++)
        if (op->id != 0)
            at_us = kith_time_min(at_us, op->deadline_us);
    return at_us;
}

static void run_turn(struct alert_sender *s, bool *ret_end)
{
    struct epoll_event events[EVENTS_MAX];
    pollset_wait(&s->set, next_deadline(s));
    int count = epoll_wait(s->epoll_fd, events, EVENTS_MAX, 0);
    for (int i = 0; i < count; i++)
        http_get_on_ready(s->http, (int)(uint32_t)events[i].data.u64, events[i].events);
    http_get_on_timer(s->http, clock_now_us());
    handle_http_responses(s);
    expire_operations(s, clock_now_us());
    for (struct job *j; (j = actor_msg_receive(s->pipe, ret_end)) != NULL;) {
        handle_effect(s, &j->effects.items[0]);
        job_free(j);
    }
}

static void run_actor(zsock_t *pipe, void *arg)
{
    struct alert_sender *s = arg;
    struct pollset_item jobs = {0}, events = {0};
    bool end = false;
    s->pipe = pipe;
    s->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
    pollset_init(&s->set);
    pollset_add_pipe(&s->set, &jobs, zsock_resolve(pipe));
    pollset_add_fd(&s->set, &events, s->epoll_fd, /* on_ready= */ NULL, /* arg= */ NULL);
    s->http = http_get_new(s->epoll_fd, /* tag= */ 0);
    zsock_signal(pipe, 0);
    while (!end)
        run_turn(s, &end);
    for (struct operation *op = s->operations; op < s->operations + ALERT_SENDER_MAX; op++)
        if (op->id != 0)
            finish_operation(op, "kithd is shutting down");
    pollset_remove(&jobs);
    pollset_remove(&events);
    pollset_deinit(&s->set);
    actor_msg_send_exit(pipe);
    http_get_free(s->http);
    close(s->epoll_fd);
    mem_free(s);
}

zactor_t *alert_sender_new(const struct remediator_config *config)
{
    struct alert_sender *s = mem_alloc(sizeof *s);
    s->config = config;
    return zactor_new(run_actor, s);
}

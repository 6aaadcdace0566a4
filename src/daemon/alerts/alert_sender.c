#include "daemon/alerts/alert_sender.h"

#include "core/wire/text.h"
#include "daemon/actor_message.h"
#include "daemon/transfer/program.h"
#include "formats/view/view_alerts.h"
#include "lib/base/mem.h"
#include "lib/os/clock.h"
#include "lib/os/http_get.h"
#include "lib/os/log.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#define EVENTS_MAX 16

struct operation { /* a notification or remediation step in progress */
    struct alert_sender *sender;
    uint64_t number; /* 0 if this entry is unused */
    void *request;   /* of http_get */
    struct program program;
    kith_time until_us;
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

static void report_remediated(const struct operation *m, bool refused, const char *text)
{
    struct report *r = report_new(EVENT_REMEDIATED);
    r->event.remediated.number = m->number;
    r->event.remediated.refused = refused;
    r->event.remediated.text = wire_text_make(&r->mem, bytes_str(text), HEAL_TRY_TEXT_MAX);
    actor_msg_send(m->sender->pipe, r);
}

/* Reports the result and frees the entry. For a notification, an empty `why` means success. */
static void finish_operation(struct operation *m, const char *why)
{
    if (m->request != NULL)
        http_get_cancel(m->request);
    program_stop(&m->program);
    if (m->is_remediation)
        report_remediated(m, /* refused= */ true, why);
    else
        report_notified(m->sender, m->number, why);
    m->request = NULL;
    m->number = 0;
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

static void post_alerts(struct operation *m, const struct effect_notify *e,
                        const struct alert_list *list)
{
    static const char *const headers[] = {"Content-Type: application/json", "User-Agent: kith"};
    struct buf body = {0};
    struct arena mem = {0};
    const char *why = NULL;
    if (e->webhook.len > 0)
        view_alerts_webhook(&body, list);
    else
        view_alerts_alertmanager(&body, list, &e->cluster, clock_wall_us() / KITH_MS);
    struct http_call q = {.url = e->webhook.len > 0 ? arena_str(&mem, e->webhook)
                                                    : alertmanager_url(e->alertmanager, &mem),
                          .headers = headers,
                          .headers_n = sizeof headers / sizeof *headers,
                          .body = buf_bytes(&body)};
    m->request = http_get_start(m->sender->http, &q, m, &why);
    if (m->request == NULL)
        finish_operation(m, why);
    buf_deinit(&body);
    arena_deinit(&mem);
}

static void handle_http_responses(struct alert_sender *s)
{
    struct http_response r;
    char why[64];
    while (http_get_next(s->http, &r)) {
        struct operation *m = r.owner;
        m->request = NULL;
        snprintf(why, sizeof why, "it answers with status %ld", r.status);
        if (r.status >= 200 && r.status <= 299)
            finish_operation(m, "");
        else
            finish_operation(m, r.status != 0 ? why : r.summary);
    }
}

/* ---- email ---- */

static void on_sent(void *arg, int status, const char *why)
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

static void send_email(struct operation *m, const struct effect_notify *e,
                       const struct alert_list *list)
{
    struct buf text = {0}, why = {0};
    struct arena mem = {0};
    struct program_plan plan = {
        .argv = {"sendmail", "-i", "--", arena_str(&mem, e->mail)},
        .piped = true,
        .ended = on_sent,
        .arg = m,
    };
    view_alerts_mail(&text, list, e->mail);
    if (program_start(&m->program, &m->sender->set, &plan, &why) != 0) {
        finish_operation(m, buf_cstr(&why));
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
    struct operation *m = arg;
    const char *output = m->program.stderr_text;
    if (status != 0) {
        finish_operation(m, why);
        return;
    }
    m->program.stderr_text[strcspn(output, "\n")] = '\0';
    report_remediated(m, /* refused= */ false, *output != '\0' ? output : "it worked");
    m->number = 0;
}

/* The result of a step is replicated and shown to viewers, so a hook's output goes to this host's log instead. */
static void on_hook_ended(void *arg, int status, const char *why)
{
    struct operation *m = arg;
    char text[96];
    (void)why;
    if (m->program.stderr_text[0] != '\0')
        log_line(LOG_INFO_, "the hook printed: %s", m->program.stderr_text);
    snprintf(text, sizeof text, "the hook %s %d; its output is in the log of kithd",
             status < 0 ? "was killed by signal" : "exited with status", abs(status));
    m->program.stderr_text[0] = '\0';
    on_step_ended(m, status, text);
}

/* Builds the command of a remediation step (`mend` in the generated types) in `mem`. Returns false, with the reason
 * in *ret_why, if this host cannot run it. */
static bool remediator_plan(const struct remediator_config *config, const struct effect_mend *e,
                            struct program_plan *ret, const char **ret_why, struct arena *mem)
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

static void start_remediation(struct operation *m, const struct effect_mend *e)
{
    struct arena mem = {0};
    struct program_plan plan;
    struct buf text = {0};
    const char *why = NULL;
    if (!remediator_plan(m->sender->config, e, &plan, &why, &mem)) {
        finish_operation(m, why);
    } else {
        plan.ended = e->hook ? on_hook_ended : on_step_ended;
        plan.arg = m;
        if (program_start(&m->program, &m->sender->set, &plan, &text) != 0)
            finish_operation(m, buf_cstr(&text));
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
    struct operation full = {.sender = s, .number = number};
    struct operation *m = s->operations;
    while (m < s->operations + ALERT_SENDER_MAX && m->number != 0)
        m++;
    if (m < s->operations + ALERT_SENDER_MAX) {
        m->sender = s;
        m->number = number;
        m->is_remediation = is_remediation;
        m->until_us = clock_now_us() + timeout_us;
        return m;
    }
    if (is_remediation)
        report_remediated(&full, /* refused= */ true, why);
    else
        report_notified(s, number, why);
    return NULL;
}

static void start_notification(struct alert_sender *s, const struct effect_notify *e)
{
    struct operation *m =
        alloc_operation(s, e->number, /* is_remediation= */ false, ALERT_SENDER_TIMEOUT);
    struct alert_list list;
    struct arena mem = {0};
    struct wire_error err;
    if (m == NULL)
        return;
    if (alert_list_decode(&list, e->alerts, &mem, &err) != 0)
        finish_operation(m, "the message cannot be read");
    else if (e->mail.len == 0)
        post_alerts(m, e, &list);
    else
        send_email(m, e, &list);
    arena_deinit(&mem);
}

static void handle_effect(struct alert_sender *s, const struct effect *e)
{
    struct operation *m = NULL;
    if (e->kind == EFFECT_NOTIFY)
        start_notification(s, &e->notify);
    else
        m = alloc_operation(s, e->mend.number, /* is_remediation= */ true,
                            e->mend.timeout_ms * KITH_MS);
    if (m != NULL)
        start_remediation(m, &e->mend);
}

static void expire_operations(struct alert_sender *s, kith_time now_us)
{
    for (struct operation *m = s->operations; m < s->operations + ALERT_SENDER_MAX; m++)
        if (m->number != 0 && now_us >= m->until_us)
            finish_operation(m, "it does not answer");
}

static kith_time next_deadline(const struct alert_sender *s)
{
    kith_time at_us = http_get_deadline(s->http);
    for (const struct operation *m = s->operations; m < s->operations + ALERT_SENDER_MAX; m++)
        if (m->number != 0)
            at_us = kith_time_min(at_us, m->until_us);
    return at_us;
}

static void run_turn(struct alert_sender *s, bool *ret_end)
{
    struct epoll_event events[EVENTS_MAX];
    pollset_wait(&s->set, next_deadline(s));
    int count = epoll_wait(s->epoll_fd, events, EVENTS_MAX, 0);
    for (int i = 0; i < count; i++)
        http_get_ready(s->http, (int)(uint32_t)events[i].data.u64, events[i].events);
    http_get_time(s->http, clock_now_us());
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
    bool over = false;
    s->pipe = pipe;
    s->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
    pollset_init(&s->set);
    pollset_add_pipe(&s->set, &jobs, zsock_resolve(pipe));
    pollset_add_fd(&s->set, &events, s->epoll_fd, /* on_ready= */ NULL, /* arg= */ NULL);
    s->http = http_get_new(s->epoll_fd, /* tag= */ 0);
    zsock_signal(pipe, 0);
    while (!over)
        run_turn(s, &over);
    for (struct operation *m = s->operations; m < s->operations + ALERT_SENDER_MAX; m++)
        if (m->number != 0)
            finish_operation(m, "kithd is shutting down");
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

#include "client/remote/remote_steps.h"

#include "lib/os/clock.h"

#include <stdlib.h>
#include <string.h>

#define LOGIN_US      (300 * KITH_SEC) /* the user may have to confirm a host key */
#define CLOCK_US      (30 * KITH_SEC)
#define CLOCK_SAMPLES 3
#define END           "kith-survey-end"

extern const char remote_steps_script[]; /* steps.sh */

bool steps_fail(struct provision *p, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    buf_vprintf(&p->errors, format, args);
    va_end(args);
    buf_byte(&p->errors, '\n');
    return false;
}

void steps_progress(struct provision *p, const char *format, ...)
{
    struct buf text = {0};
    va_list args;

    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    p->hooks.progress(buf_cstr(&text));
    buf_deinit(&text);
}

bool steps_is_member(const struct provision_host *h)
{
    return h->state.is_configured || h->state.self;
}

bool steps_is_new(const struct provision_host *h)
{
    return h->is_named && !steps_is_member(h);
}

void steps_start(struct provision *p, struct provision_host *h, const char *command, int input)
{
    bool is_root = strcmp(h->system.access, "root") == 0;

    h->session =
        ssh_start(&h->ssh, is_root ? command : arena_printf(&p->mem, "sudo -n %s", command), input);
}

void steps_start_function(struct provision *p, struct provision_host *h, const char *function)
{
    steps_start(p, h, "sh -s", -1);
    if (p->proxy && *p->proxy) /* host_settings_check() has excluded quotes */
        ssh_send(&h->session,
                 bytes_str(arena_printf(&p->mem,
                                        "export http_proxy='%s' https_proxy='%s' no_proxy='%s'\n",
                                        p->proxy, p->proxy, p->no_proxy ? p->no_proxy : "")));
    ssh_send(&h->session, bytes_str(remote_steps_script));
    ssh_send(&h->session,
             bytes_str(arena_printf(&p->mem, "echo; %s </dev/null; exit\n", function)));
}

static bool finish_session(struct provision *p, struct provision_host *h, struct buf *output,
                           const char *what, const char *remedy)
{
    struct buf errors = {0};
    int status = ssh_finish(&h->session, output, &errors);

    if (status)
        steps_fail(p, "%s: %s:\n%s\n%s", h->name, what, buf_cstr(&errors), remedy);
    buf_deinit(&errors);
    return status == 0;
}

bool steps_finish(struct provision *p, struct provision_host *h, const char *what,
                  const char *remedy)
{
    return finish_session(p, h, NULL, what, remedy);
}

/* The shortest round trip gives the smallest error. */
static void measure_clock(struct provision_host *h, struct buf *line)
{
    h->clock_error_us = INT32_MAX;
    for (int i = 0; i < CLOCK_SAMPLES; i++) {
        kith_time sent_us = clock_wall_us();

        ssh_send(&h->session, bytes_str("date +%s%6N\n"));
        if (!ssh_read_line(&h->session, line, CLOCK_US))
            return;
        kith_time half_us = (clock_wall_us() - sent_us) / 2;
        int64_t remote_us = strtoll(buf_cstr(line), NULL, 10);

        if (half_us < h->clock_error_us && remote_us > 0 && remote_us < INT64_MAX / 4) {
            h->clock_error_us = half_us;
            h->clock_ahead_us = remote_us - (sent_us + half_us);
        }
    }
}

bool steps_survey(struct provision *p, struct provision_host *h, struct buf *why)
{
    struct buf text = {0}, line = {0};
    bool complete = false;

    h->session = ssh_start(&h->ssh, "sh -s", -1);
    ssh_send(&h->session, bytes_str(remote_steps_script));
    ssh_send(&h->session, bytes_str("echo; survey </dev/null; echo " END "\n"));
    while (!complete && text.len < UINT16_MAX && ssh_read_line(&h->session, &line, LOGIN_US)) {
        complete = strcmp(buf_cstr(&line), END) == 0;
        buf_printf(&text, "%s\n", buf_cstr(&line));
    }
    if (complete)
        measure_clock(h, &line);
    h->system = host_facts_parse_system(buf_bytes(&text), &p->mem);
    ssh_abort(&h->session, why);
    if (!complete && !why->len) /* sshd's forced commands print to stdout */
        buf_append(why, text.data, text.len ? text.len - 1 : 0);
    buf_deinit(&text);
    buf_deinit(&line);
    return complete;
}

bool steps_refresh(struct provision *p)
{
    struct buf text = {0};
    bool ok = true;

    FOR_HOSTS (h, p)
        steps_start_function(p, h, "state");
    FOR_HOSTS (h, p) {
        buf_reset(&text);
        ok &= finish_session(p, h, &text, "cannot read its state",
                             "Check the connection, and repeat the command.");
        h->state = host_facts_parse_state(buf_bytes(&text), &p->mem);
    }
    buf_deinit(&text);
    return ok;
}

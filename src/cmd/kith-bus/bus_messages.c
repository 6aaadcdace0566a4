/* `kith bus send` and `kith bus receive`. */
#include "addons/bus/queues/bus_receive.h"
#include "addons/bus/queues/bus_send.h"
#include "cmd/kith-bus/bus_verbs.h"
#include "cmd/kith/object.h"
#include "core/wire/text.h"
#include "formats/view/term_escape.h"
#include "formats/view/view_yaml.h"
#include "lib/base/base64.h"
#include "lib/base/mem.h"
#include "lib/base/subject.h"

#include <string.h>
#include <unistd.h>

static int check_send(struct kith *k)
{
    const char *to = kith_word(k, 0), *text = kith_word(k, 1);

    if (!subject_is_valid(bytes_str(to)) || strpbrk(to, "*>"))
        return kith_usage(k, "%s is not a subject: use words separated by dots, such as orders.new",
                          to);
    if (args_has(&k->args, FLAG_LINES) && text && strcmp(text, "-") != 0)
        return kith_usage(k, "--lines reads standard input: give no text, or -");
    if (args_has(&k->args, FLAG_LINES) && args_has(&k->args, FLAG_ID))
        return kith_usage(k, "--id is for one message, --lines sends several");
    if (args_has(&k->args, FLAG_PRIORITY) && !bus_priority_is_valid(k->args.text[FLAG_PRIORITY]))
        return kith_usage(k, "--priority %s: expected high, normal or low",
                          k->args.text[FLAG_PRIORITY]);
    if (args_has(&k->args, FLAG_PRIORITY) && strchr(to, '.'))
        return kith_usage(k, "--priority requires the name of a queue, not a subject");
    if (args_has(&k->args, FLAG_ID) && strpbrk(k->args.text[FLAG_ID], "\r\n"))
        return kith_usage(k, "--id: must be a single line");
    return KITH_DONE;
}

int bus_cmd_send(struct kith *k)
{
    const char *text = kith_word(k, 1) ? kith_word(k, 1) : "";
    struct bus_send_options sending = {
        .to = kith_word(k, 0),
        .text = strcmp(text, "-") == 0 ? NULL : text,
        .lines = args_has(&k->args, FLAG_LINES),
        .id = k->args.text[FLAG_ID],
        .priority = k->args.text[FLAG_PRIORITY],
        .delayed = args_has(&k->args, FLAG_AFTER),
        .delay_ms = k->args.number[FLAG_AFTER],
    };
    struct bus_link b = {0};
    int status = check_send(k);

    if (status == KITH_DONE)
        status = bus_open_limited(&b, &k->conn);
    if (status == KITH_DONE)
        status = bus_send(&b, &sending);
    bus_close(&b);
    return status;
}

static json_t *headers_to_json(struct bytes lines)
{
    json_t *ret = json_object();

    while (lines.len) {
        const uint8_t *end = memchr(lines.data, '\n', lines.len);
        size_t len = end ? (size_t)(end - lines.data) : lines.len;
        const uint8_t *colon = memchr(lines.data, ':', len);
        char *name =
            colon ? bytes_to_str(bytes_of(lines.data, (size_t)(colon - lines.data))) : NULL;

        if (name)
            json_object_set_new(ret, name, view_json_text(nats_frame_header(lines, name)));
        mem_free(name);
        len += end != NULL;
        lines = bytes_of(lines.data + len, lines.len - len);
    }
    return ret;
}

/* The payload is a string if it is valid text, and otherwise base64, as in `kith topic subscribe`. */
static void print_object(struct kith *k, const struct bus_stored *m, uint64_t tries)
{
    json_t *o = json_pack("{s:o, s:I, s:o}", "subject", view_json_text(m->subject), "seq",
                          (json_int_t)m->seq, "at", view_json_text(m->time));

    if (tries)
        json_object_set_new(o, "tries", json_integer((json_int_t)tries));
    if (m->headers.len)
        json_object_set_new(o, "headers", headers_to_json(m->headers));
    if (wire_text_ok(m->payload))
        json_object_set_new(o, "payload", view_json_text(m->payload));
    else
        json_object_set_new(o, "payload_base64", json_string(base64_text(&k->mem, m->payload)));
    view_json_write(&k->out, o, JSON_COMPACT);
    buf_byte(&k->out, '\n');
    json_decref(o);
}

/* Prints only the payload and a newline, for shell scripts. -o wide adds the time and the subject. */
static int print_message(void *user, const struct bus_stored *m, uint64_t tries)
{
    struct kith *k = user;

    if (object_is_requested(k)) {
        print_object(k, m, tries);
        return kith_print(k);
    }
    if (k->args.format == VIEW_WIDE) {
        term_escape_line(&k->out, m->time);
        buf_str(&k->out, "  ");
        term_escape_line(&k->out, m->subject);
        buf_str(&k->out, "  ");
    }
    if (isatty(STDOUT_FILENO))
        term_escape_lines(&k->out, m->payload);
    else
        buf_append(&k->out, m->payload.data, m->payload.len);
    buf_byte(&k->out, '\n');
    return kith_print(k);
}

int bus_cmd_receive(struct kith *k)
{
    const struct args *a = &k->args;
    struct bus_link b = {0};
    struct bus_receive_options r = {
        .deliver = print_message,
        .user = k,
        .consumes = args_has(a, FLAG_ACK),
        .name = kith_word(k, 0),
        .count = (uint64_t)a->number[FLAG_MESSAGES],
        .waits = args_has(a, FLAG_MESSAGES) || args_has(a, FLAG_FOLLOW),
        .until_us = args_has(a, FLAG_TIMEOUT) ? clock_now_us() + a->number[FLAG_TIMEOUT] * KITH_MS
                                              : KITH_NEVER,
    };

    if (bus_check_name(r.name))
        return KITH_USAGE;
    if (a->text[FLAG_ACK])
        return kith_usage(k, "--ack %s: this command's --ack takes no value", a->text[FLAG_ACK]);
    if (args_has(a, FLAG_MESSAGES) && !r.count)
        return kith_usage(k, "--count 0: must be at least 1");
    int status = bus_open_limited(&b, &k->conn);

    if (status == KITH_DONE)
        status = bus_receive(&b, &r);
    bus_close(&b);
    return status;
}

#include "core/mesh/refusals.h"

#include "core/mesh/requests.h"

#include <string.h>

/* The text comes from an untrusted client. */
static void print_safely(struct buf *out, struct bytes text)
{
    for (size_t i = 0; i < text.len; i++)
        buf_byte(out, text.data[i] > ' ' && text.data[i] < 0x7f ? text.data[i] : '?');
}

/* Prints the last part of an OpenSSL error such as "error:0A0000C7:SSL routines::peer did not return a certificate". */
static void print_error(struct buf *out, struct bytes text)
{
    while (text.len && memchr(text.data, ':', text.len))
        (void)request_next_part(&text, ':');
    if (bytes_equal_str(text, "callback failed")) {
        buf_str(out, "no instance on this host has the requested name");
        return;
    }
    for (bool first = true; text.len; first = false) {
        if (!first)
            buf_byte(out, ' ');
        print_safely(out, request_next_part(&text, ' '));
    }
}

bool refusal_print(struct buf *out, struct bytes line)
{
    struct bytes mark = request_next_part(&line, ' '), from = request_next_part(&line, ' ');
    struct bytes state = request_next_part(&line, ' '), node = request_next_part(&line, ' ');
    struct bytes name = request_next_part(&line, ' ');
    bool by_rule = bytes_equal_str(state, "PR"); /* HAProxy's "session state at disconnection" */

    /* Without an error text, the client itself disconnected during the handshake. */
    if (!bytes_equal_str(mark, REFUSAL_MARK) || !from.len ||
        (!by_rule && (!line.len || bytes_equal_str(line, "-"))))
        return false;
    print_safely(out, from);
    if (!by_rule) {
        buf_str(out, " is refused: ");
        print_error(out, line);
        return true;
    }
    struct bytes caller = request_next_part(&name, '.');

    (void)request_next_part(&name, '.'); /* the instance */
    buf_str(out, " (node ");
    print_safely(out, node);
    buf_str(out, ") is refused: ");
    if (bytes_equal_str(caller, "_"))
        buf_str(out, "an unknown caller");
    else
        print_safely(out, caller);
    buf_str(out, " may not call ");
    print_safely(out, request_next_part(&name, '.'));
    return true;
}

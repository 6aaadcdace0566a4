#include "core/mesh/access_lines.h"

#include "core/mesh/requests.h"
#include "lib/base/ascii.h"

#include <string.h>

/* HAProxy logs one more byte, which shows that the text was longer. */
#define METHOD_MAX 16u
#define TARGET_MAX 1024u
#define HEADER_MAX 256u
#define OTHER_MAX  400u

static_assert(2 * (METHOD_MAX + TARGET_MAX + 3 * HEADER_MAX + 5) + OTHER_MAX <= REQUEST_LINE_MAX,
              "a client cannot push the status out of the line");

void access_line_write_rules(struct buf *out, struct bytes service)
{
    buf_printf(
        out,
        "  http-request set-log-level info\n"
        "  http-request set-var-fmt(txn.access) '" BYTES_FMT
        ",%%[var(txn.client)],%%[method,bytes(0,%u),hex],%%[pathq,bytes(0,%u),hex],%%[req.ver,bytes(0,3),hex],"
        "%%[req.fhdr(referer),bytes(0,%u),hex],%%[req.fhdr(user-agent),bytes(0,%u),hex],"
        "%%[req.fhdr(host),bytes(0,%u),hex]'\n"
        "  http-response set-var(txn.answered) int(1)\n",
        BYTES_ARG(service), METHOD_MAX + 1, TARGET_MAX + 1, HEADER_MAX + 1, HEADER_MAX + 1,
        HEADER_MAX + 1);
}

bool access_line_read(struct access_line *ret, struct bytes line)
{
    (void)request_next_part(&line, '|');
    while (line.len && line.data[line.len - 1] <= ' ')
        line.len--;
    ret->service = request_next_part(&line, ',');
    ret->answered = line.len && line.data[line.len - 1] == '1';
    ret->fields = line;
    return line.len > 0;
}

/* Escapes as nginx does. */
static void print_byte(struct buf *out, uint8_t c)
{
    if (c < ' ' || c >= 0x7f || c == '"' || c == '\\')
        buf_printf(out, "\\x%02X", c);
    else
        buf_byte(out, c);
}

static void print_plain(struct buf *out, const char *before, struct bytes text)
{
    buf_str(out, before);
    for (size_t i = 0; i < text.len; i++)
        print_byte(out, text.data[i]);
}

static void print_decoded(struct buf *out, const char *before, struct bytes hex, size_t max)
{
    uint8_t text[TARGET_MAX];
    size_t len = hex.len / 2 < max ? hex.len / 2 : max;
    bool is_present = len && ascii_read_hex(bytes_of(hex.data, 2 * len), text, len);

    print_plain(out, before, is_present ? bytes_of(text, len) : bytes_str("-"));
    if (hex.len / 2 > max)
        buf_str(out, "...");
}

void access_line_print(struct buf *out, const struct access_line *line)
{
    struct bytes response = line->fields, request = request_next_part(&response, ' ');

    print_plain(out, "", request_next_part(&request, ','));
    print_plain(out, " - - [", request_next_part(&response, ' '));
    print_plain(out, " ", request_next_part(&response, ' '));
    print_decoded(out, "] \"", request_next_part(&request, ','), METHOD_MAX);
    print_decoded(out, " ", request_next_part(&request, ','), TARGET_MAX);
    print_decoded(out, " HTTP/", request_next_part(&request, ','), HEADER_MAX);
    struct bytes status = request_next_part(&response, ' ');

    /* HAProxy's -1 is no status. nginx and Traefik log 499 if the client has left first. */
    print_plain(out, "\" ", bytes_equal_str(status, "-1") ? bytes_str("499") : status);
    print_plain(out, " ", request_next_part(&response, ' '));
    print_decoded(out, " \"", request_next_part(&request, ','), HEADER_MAX);
    print_decoded(out, "\" \"", request_next_part(&request, ','), HEADER_MAX);
    print_decoded(out, "\" \"", request, HEADER_MAX);
    print_plain(out, "\" ", request_next_part(&response, ' '));
    buf_str(out, "ms\n");
}

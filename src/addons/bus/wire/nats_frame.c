#include "addons/bus/wire/nats_frame.h"

#include "lib/base/ascii.h"

#include <string.h>

#define WORDS_MAX 5 /* HMSG SUBJECT SID REPLY HEADERS TOTAL, without the first */

/* ---- words ---- */

static bool is_blank(uint8_t c)
{
    return c == ' ' || c == '\t';
}

static struct bytes trim_blanks(struct bytes text)
{
    return ascii_trim(text, " \t");
}

/* Consumes the text up to the next `end`, or all of it. */
static struct bytes take_until(struct bytes *text, uint8_t end)
{
    const uint8_t *at = text->len ? memchr(text->data, end, text->len) : NULL;
    struct bytes ret = {text->data, at ? (size_t)(at - text->data) : text->len};
    size_t used = ret.len + (at != NULL);

    *text = bytes_of(used ? text->data + used : text->data, text->len - used);
    return ret;
}

static struct bytes take_word(struct bytes *line)
{
    size_t n = 0;

    *line = trim_blanks(*line);
    while (n < line->len && !is_blank(line->data[n]))
        n++;
    struct bytes word = {line->data, n};

    if (n)
        *line = bytes_of(line->data + n, line->len - n);
    return word;
}

bool nats_number_read(uint64_t *ret, struct bytes text)
{
    *ret = 0;
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] < '0' || text.data[i] > '9' || *ret > (UINT64_MAX - 9) / 10)
            return false;
        *ret = *ret * 10 + (uint64_t)(text.data[i] - '0');
    }
    return text.len > 0;
}

/* Case-insensitive; `name` must be in upper case. */
static bool is_operation(struct bytes word, const char *name)
{
    if (word.len != strlen(name))
        return false;
    for (size_t i = 0; i < word.len; i++) {
        uint8_t c = word.data[i];

        if ((c >= 'a' && c <= 'z' ? c - 'a' + 'A' : c) != (uint8_t)name[i])
            return false;
    }
    return true;
}

/* ---- frames ---- */

/* `line` has the arguments of MSG (SUBJECT SID [REPLY] SIZE) or HMSG (SUBJECT SID [REPLY] HEADERS SIZE). `rest` is
 * the input after that line. */
static int read_message(struct nats_frame *ret, size_t *ret_size, struct bytes line,
                        struct bytes rest, bool has_headers)
{
    struct bytes words[WORDS_MAX];
    size_t n = 0, sizes = has_headers ? 2 : 1;
    uint64_t total, headers = 0;

    while (n < WORDS_MAX && (words[n] = take_word(&line)).len)
        n++;
    if (trim_blanks(line).len || n < 2 + sizes || n > 3 + sizes)
        return NATS_BAD;
    if (!nats_number_read(&total, words[n - 1]) || total > NATS_BODY_MAX)
        return NATS_BAD;
    if (has_headers && (!nats_number_read(&headers, words[n - 2]) || headers > total))
        return NATS_BAD;
    if (rest.len < total + 2)
        return NATS_MORE;
    if (memcmp(rest.data + total, "\r\n", 2) != 0)
        return NATS_BAD;
    ret->kind = NATS_MESSAGE;
    ret->subject = words[0];
    if (n == 3 + sizes)
        ret->reply = words[2];
    ret->headers = bytes_of(rest.data, headers);
    ret->payload = bytes_of(rest.data + headers, total - headers);
    *ret_size += total + 2;
    return 0;
}

static struct bytes strip_quotes(struct bytes text)
{
    text = trim_blanks(text);
    if (text.len >= 2 && text.data[0] == '\'' && text.data[text.len - 1] == '\'')
        return bytes_of(text.data + 1, text.len - 2);
    return text;
}

static int read_line(struct nats_frame *ret, size_t *ret_size, struct bytes line, struct bytes rest)
{
    static const struct {
        const char *name;
        enum nats_kind kind;
    } others[] = {{"+OK", NATS_OK},
                  {"PING", NATS_PING},
                  {"PONG", NATS_PONG},
                  {"INFO", NATS_INFO},
                  {"-ERR", NATS_ERROR}};
    struct bytes word = take_word(&line);

    if (is_operation(word, "MSG"))
        return read_message(ret, ret_size, line, rest, /* has_headers= */ false);
    if (is_operation(word, "HMSG"))
        return read_message(ret, ret_size, line, rest, /* has_headers= */ true);
    for (size_t i = 0; i < sizeof(others) / sizeof(*others); i++) {
        if (!is_operation(word, others[i].name))
            continue;
        ret->kind = others[i].kind;
        ret->text = ret->kind == NATS_ERROR ? strip_quotes(line) : trim_blanks(line);
        return 0;
    }
    return NATS_BAD;
}

int nats_frame_read(struct nats_frame *ret, size_t *ret_size, struct bytes in)
{
    size_t seen = in.len < NATS_LINE_MAX ? in.len : NATS_LINE_MAX;
    const uint8_t *end = seen ? memchr(in.data, '\n', seen) : NULL;

    *ret = (struct nats_frame){0};
    if (!end)
        return seen < NATS_LINE_MAX ? NATS_MORE : NATS_BAD;
    size_t len = (size_t)(end - in.data);

    if (!len || in.data[len - 1] != '\r')
        return NATS_BAD;
    *ret_size = len + 1;
    return read_line(ret, ret_size, bytes_of(in.data, len - 1),
                     bytes_of(in.data + len + 1, in.len - len - 1));
}

/* ---- headers ---- */

unsigned nats_frame_status(const struct nats_frame *f)
{
    struct bytes rest = f->headers;
    struct bytes first = take_until(&rest, '\r');
    uint64_t status;

    if (f->payload.len || !bytes_equal_str(take_word(&first), "NATS/1.0"))
        return 0;
    return nats_number_read(&status, take_word(&first)) && status < 1000 ? (unsigned)status : 0;
}

struct bytes nats_frame_lines(struct bytes headers)
{
    take_until(&headers, '\n');
    return headers.len >= 2 ? bytes_of(headers.data, headers.len - 2) : (struct bytes){0};
}

struct bytes nats_frame_header(struct bytes lines, const char *name)
{
    while (lines.len) {
        struct bytes line = take_until(&lines, '\n');

        if (line.len && line.data[line.len - 1] == '\r')
            line.len--;
        if (bytes_equal_str(trim_blanks(take_until(&line, ':')), name))
            return trim_blanks(line);
    }
    return (struct bytes){0};
}

/* ---- deliveries ---- */

#define ACK_WORDS_MAX 13

bool nats_delivery_read(struct nats_delivery *ret, struct bytes reply)
{
    struct bytes words[ACK_WORDS_MAX];
    size_t n = 0;
    uint64_t at_ns;

    while (reply.len && n < ACK_WORDS_MAX)
        words[n++] = take_until(&reply, '.');
    if (n < 9 || !bytes_equal_str(words[0], "$JS") || !bytes_equal_str(words[1], "ACK"))
        return false;
    /* $JS.ACK.STREAM.CONSUMER.TRIES.SEQ.SEQ_OF_CONSUMER.TIME.PENDING; later servers put domain and account in front. */
    const struct bytes *from = words + (n == 9 ? 4 : 6);

    if (n == 10 || !nats_number_read(&ret->tries, from[0]) ||
        !nats_number_read(&ret->seq, from[1]) || !nats_number_read(&at_ns, from[3]))
        return false;
    ret->at_ms = (int64_t)(at_ns / 1000000);
    return true;
}

bool nats_frame_is_publish_denial(const struct nats_frame *f)
{
    static const char text[] = "Permissions Violation for Publish";

    for (size_t i = 0; i < f->text.len; i++) {
        if (bytes_starts(bytes_of(f->text.data + i, f->text.len - i), bytes_str(text)))
            return true;
    }
    return false;
}

void bus_headers_copy(struct buf *out, struct bytes lines)
{
    while (lines.len) {
        const uint8_t *end = memchr(lines.data, '\n', lines.len);
        size_t len = end ? (size_t)(end - lines.data) + 1 : lines.len;
        struct bytes line = bytes_of(lines.data, len);

        if (end && !bytes_starts(line, bytes_str("Nats-")) &&
            !bytes_starts(line, bytes_str("Dead-")) && !bytes_starts(line, bytes_str("Later-")))
            buf_append(out, line.data, line.len);
        lines = bytes_of(lines.data + len, lines.len - len);
    }
}

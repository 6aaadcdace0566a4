#include "lib/base/backup_target.h"

#include "lib/base/ascii.h"
#include "lib/base/buf.h"

#include <string.h>

#define FORMS "must be an absolute path, sftp:USER@HOST:/PATH or s3:https://HOST/BUCKET/PATH"

static bool skip_prefix(struct bytes *text, const char *prefix)
{
    size_t len = strlen(prefix);

    if (!text->len || !bytes_starts(*text, bytes_str(prefix)))
        return false;
    *text = bytes_of(text->data + len, text->len - len);
    return true;
}

static bool contains_char(struct bytes text, char letter)
{
    return text.len && memchr(text.data, letter, text.len);
}

/* Returns the text before the separator, or all text if there is none. Advances *text past the separator. */
static struct bytes take_until(struct bytes *text, char separator)
{
    const uint8_t *end = text->len ? memchr(text->data, separator, text->len) : NULL;
    struct bytes head = bytes_of(text->data, end ? (size_t)(end - text->data) : text->len);

    *text = end ? bytes_of(end + 1, text->len - head.len - 1) : (struct bytes){0};
    return head;
}

/* ---- URLs ---- */

static bool is_word(struct bytes text, const char *extra_chars)
{
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.data[i], lower = c | 0x20;

        if (!(lower >= 'a' && lower <= 'z') && !ascii_is_digit(c) &&
            !contains_char(bytes_str(extra_chars), (char)c))
            return false;
    }
    return text.len && text.data[0] != '-';
}

static bool is_port(struct bytes text)
{
    uint64_t port;

    return ascii_read_number(text, UINT16_MAX, &port) && port > 0;
}

/* sftp:[USER@]HOST:PATH, or sftp://[USER@]HOST[:PORT]/PATH. */
static const char *parse_sftp(struct backup_target *ret, struct bytes rest)
{
    bool is_url = skip_prefix(&rest, "//");
    struct bytes address = take_until(&rest, is_url ? '/' : ':');

    if (contains_char(address, '@')) {
        ret->user = take_until(&address, '@');
        if (!is_word(ret->user, "._-"))
            return "has an invalid user name; a key goes into the secret under `credentials`";
    }
    bool is_ipv6 = is_url && skip_prefix(&address, "[");

    ret->host = take_until(&address, is_ipv6 ? ']' : ':');
    if (!is_word(ret->host, is_ipv6 ? ":." : "._-") ||
        (is_ipv6 && address.len && !skip_prefix(&address, ":")))
        return "has an invalid host name";
    ret->port = address;
    if (address.len && !is_port(address))
        return "has an invalid port";
    if (is_url &&
        (contains_char(rest, '?') || contains_char(rest, '#') || contains_char(rest, '%')))
        return "must not have ?, # or % in the path of a URL";
    return rest.len ? NULL : "needs a path: sftp:USER@HOST:/PATH, or sftp://USER@HOST:PORT//PATH";
}

static const char *parse_s3(struct bytes rest)
{
    if (skip_prefix(&rest, "//"))
        return "needs the server before the bucket, as in s3:https://s3.amazonaws.com/BUCKET/PATH";
    if (!skip_prefix(&rest, "https://"))
        (void)skip_prefix(&rest, "http://");
    struct bytes server = take_until(&rest, '/');

    if (contains_char(server, '@'))
        return "must not contain keys; they go into the secret under `credentials`";
    if (!is_word(server, ".-:[]") || contains_char(rest, '?') || contains_char(rest, '#') ||
        !is_word(take_until(&rest, '/'), "._-"))
        return "needs a server and a bucket, as in s3:https://HOST/BUCKET/PATH";
    return NULL;
}

const char *backup_target_parse(struct backup_target *ret, struct bytes url)
{
    *ret = (struct backup_target){0};
    for (size_t i = 0; i < url.len; i++) {
        if (url.data[i] < ' ' || url.data[i] == 0x7f)
            return "must not contain control characters";
    }
    if (skip_prefix(&url, "sftp:")) {
        ret->kind = BACKUP_TARGET_SFTP;
        return parse_sftp(ret, url);
    }
    if (skip_prefix(&url, "s3:")) {
        ret->kind = BACKUP_TARGET_S3;
        return parse_s3(url);
    }
    return skip_prefix(&url, "/") && url.len ? NULL : FORMS;
}

struct bytes backup_target_repository(struct bytes to, struct bytes service, struct arena *mem)
{
    bool has_slash = to.len && to.data[to.len - 1] == '/';

    return bytes_str(arena_printf(mem, BYTES_FMT "%s" BYTES_FMT, BYTES_ARG(to),
                                  has_slash ? "" : "/", BYTES_ARG(service)));
}

/* ---- credentials ---- */

static struct bytes trim_whitespace(struct bytes text)
{
    while (text.len && text.data[0] <= ' ')
        text = bytes_of(text.data + 1, text.len - 1);
    while (text.len && text.data[text.len - 1] <= ' ')
        text.len--;
    return text;
}

static struct bytes strip_quotes(struct bytes text)
{
    if (text.len >= 2 && (text.data[0] == '"' || text.data[0] == '\'') &&
        text.data[text.len - 1] == text.data[0])
        return bytes_of(text.data + 1, text.len - 2);
    return text;
}

static bool equals_ignore_case(struct bytes text, const char *lower)
{
    size_t i = 0;

    while (i < text.len && lower[i] && (text.data[i] | 0x20) == (lower[i] | 0x20))
        i++;
    return i == text.len && !lower[i];
}

static const char **find_variable(struct backup_credentials *c, struct bytes name)
{
    if (equals_ignore_case(name, "aws_access_key_id"))
        return &c->access_key;
    if (equals_ignore_case(name, "aws_secret_access_key"))
        return &c->secret_key;
    if (equals_ignore_case(name, "aws_session_token"))
        return &c->session_token;
    if (equals_ignore_case(name, "aws_default_region") || equals_ignore_case(name, "aws_region") ||
        equals_ignore_case(name, "region"))
        return &c->region;
    return NULL;
}

static const char *parse_variables(struct backup_credentials *ret, struct bytes text,
                                   struct arena *mem)
{
    while (text.len) {
        struct bytes line = trim_whitespace(take_until(&text, '\n'));

        if (!line.len || contains_char(bytes_str("#;["), (char)line.data[0]))
            continue;
        (void)skip_prefix(&line, "export ");
        const char **variable = find_variable(ret, trim_whitespace(take_until(&line, '=')));
        struct bytes value = strip_quotes(trim_whitespace(line));

        if (!variable || !value.len)
            return "may only set AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_SESSION_TOKEN and "
                   "AWS_DEFAULT_REGION, each as NAME=VALUE";
        if (*variable)
            return "sets a variable twice; keep only one profile";
        *variable = arena_str(mem, value);
    }
    return ret->access_key && ret->secret_key
               ? NULL
               : "must set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY";
}

static const char *parse_ssh(struct backup_credentials *ret, struct bytes text, struct arena *mem)
{
    struct buf key = {0}, hosts = {0};
    unsigned begins = 0, ends = 0;

    while (text.len) {
        struct bytes line = trim_whitespace(take_until(&text, '\n'));

        begins += bytes_starts(line, bytes_str("-----BEGIN "));
        if (begins > ends || (line.len && line.data[0] != '#'))
            buf_printf(begins > ends ? &key : &hosts, BYTES_FMT "\n", BYTES_ARG(line));
        ends += bytes_starts(line, bytes_str("-----END "));
    }
    ret->private_key = arena_str(mem, buf_bytes(&key));
    ret->known_hosts = hosts.len ? arena_str(mem, buf_bytes(&hosts)) : NULL;
    buf_deinit(&key);
    buf_deinit(&hosts);
    return begins == 1 && ends == 1 && *ret->private_key
               ? NULL
               : "must have one private key without a passphrase, and the server's lines of known_hosts";
}

const char *backup_credentials_parse(struct backup_credentials *ret, enum backup_target_kind kind,
                                     struct bytes text, struct arena *mem)
{
    *ret = (struct backup_credentials){0};
    if (contains_char(text, '\0'))
        return "is not UTF-8 text";
    (void)skip_prefix(&text, "\xef\xbb\xbf");
    if (kind == BACKUP_TARGET_S3)
        return parse_variables(ret, text, mem);
    if (!text.len)
        return NULL;
    return kind == BACKUP_TARGET_SFTP ? parse_ssh(ret, text, mem) : "has no use for a directory";
}

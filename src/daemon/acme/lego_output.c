#include "daemon/acme/lego_output.h"

#include "core/wire/text.h"
#include "lib/base/ascii.h"
#include "lib/calendar/civil.h"

#include <string.h>

#define STAMP       "0000/00/00 00:00:00 "
#define RETRY_AFTER "retry after "
#define RETRY_TIME  "0000-00-00?00:00:00" /* in UTC, with a space or a T */
#define MESSAGE_MAX 4096                  /* bytes of a message that are searched */

/* In a pattern, 0 is a digit and ? is any byte. */
static bool matches_pattern(struct bytes text, const char *pattern)
{
    size_t n = strlen(pattern);
    for (size_t i = 0; i < n && n <= text.len; i++) {
        uint8_t c = text.data[i];
        if (pattern[i] == '0' ? !ascii_is_digit(c) : pattern[i] != '?' && c != (uint8_t)pattern[i])
            return false;
    }
    return n <= text.len;
}

static struct bytes suffix_at(struct bytes text, size_t at)
{
    return bytes_of(text.data + at, text.len - at);
}

/* A message begins with a time stamp, and may have several lines. */
static struct bytes last_message(struct bytes output)
{
    for (size_t at = output.len; at-- > 0;) {
        if ((at == 0 || output.data[at - 1] == '\n') &&
            matches_pattern(suffix_at(output, at), STAMP))
            return suffix_at(output, at + strlen(STAMP));
    }
    return output;
}

/* Returns the length of the longest secret at the start of `text`, or 0. Some DNS providers print request URLs that
 * contain their API key. */
static size_t secret_at(struct bytes text, const struct bytes *secrets, uint32_t secrets_n)
{
    size_t longest = 0;
    for (uint32_t i = 0; i < secrets_n; i++)
        if (secrets[i].len > longest && bytes_starts(text, secrets[i]))
            longest = secrets[i].len;
    return longest;
}

static void print_redacted_line(struct buf *out, struct bytes text, const struct bytes *secrets,
                                uint32_t secrets_n)
{
    bool gap = false;
    for (size_t at = 0; at < text.len && out->len < MESSAGE_MAX;) {
        size_t hidden = secret_at(suffix_at(text, at), secrets, secrets_n);
        if (hidden == 0 && text.data[at] <= ' ') {
            gap = out->len > 0;
            at++;
            continue;
        }
        buf_str(out, gap ? " " : "");
        gap = false;
        if (hidden > 0)
            buf_str(out, "[secret]");
        else
            buf_byte(out, text.data[at]);
        at += hidden > 0 ? hidden : 1;
    }
}

static uint32_t parse_digits(const char *digits, size_t n)
{
    uint32_t value = 0;
    for (size_t i = 0; i < n; i++)
        value = value * 10 + (uint32_t)(digits[i] - '0');
    return value;
}

static int64_t parse_retry_ms(const char *message)
{
    const char *at = strstr(message, RETRY_AFTER);
    if (at == NULL || !matches_pattern(bytes_str(at), RETRY_AFTER RETRY_TIME))
        return 0;
    at += strlen(RETRY_AFTER);
    struct civil date = {parse_digits(at, 4), parse_digits(at + 5, 2), parse_digits(at + 8, 2)};
    if (date.month < 1 || date.month > 12 || date.day < 1 || date.day > 31)
        return 0;
    int64_t second =
        parse_digits(at + 11, 2) * 3600 + parse_digits(at + 14, 2) * 60 + parse_digits(at + 17, 2);
    return (civil_to_days(date) * CIVIL_DAY + second) * 1000;
}

static bool is_before_order(const char *message)
{
    return bytes_starts(bytes_str(message), bytes_str("Could not create client"));
}

/* Under load, Let's Encrypt answers 503 with the type rateLimited. lego 4.9 prints only what the body has, which may
 * lack the status. lego 4.35 prints only the status. */
static bool is_ca_busy(const char *message)
{
    if (strstr(message, "Service busy") != NULL)
        return true;
    if (strstr(message, "acme: error: 503 ::") == NULL &&
        strstr(message, "unexpected HTTP status 503") == NULL)
        return false;
    return strstr(message, "rateLimited") != NULL || !is_before_order(message);
}

static enum acme_outcome outcome_of(const char *message)
{
    if (is_ca_busy(message))
        return ACME_OUTCOME_CA_BUSY;
    if (strstr(message, "urn:ietf:params:acme:error:rateLimited") != NULL ||
        strstr(message, " 429 ::") != NULL)
        return ACME_OUTCOME_RATE_LIMITED;
    return is_before_order(message) ? ACME_OUTCOME_NOT_STARTED : ACME_OUTCOME_FAILED;
}

void lego_output_read(struct acme_result *ret, struct bytes output, const struct bytes *secrets,
                      uint32_t secrets_n, struct arena *mem)
{
    struct buf line = {0};
    print_redacted_line(&line, last_message(output), secrets, secrets_n);
    const char *message = line.len > 0 ? buf_cstr(&line) : "lego has failed without a message";
    ret->outcome = outcome_of(message);
    ret->retry_ms = ret->outcome == ACME_OUTCOME_RATE_LIMITED ? parse_retry_ms(message) : 0;
    ret->error = wire_text_sanitize(mem, bytes_str(message), ACME_RESULT_ERROR_MAX);
    buf_deinit(&line);
}

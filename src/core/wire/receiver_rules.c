#include "core/wire/receiver_rules.h"

#include "core/wire/alert_template.h"
#include "lib/base/ascii.h"
#include "lib/base/url.h"

#include <stddef.h>
#include <string.h>

#define ADDRESS(field)                                                                             \
    {                                                                                              \
#field, offsetof(struct alert_receiver, field)                                             \
    }

static const struct {
    const char *name;
    size_t offset;
} kinds[] = {ADDRESS(webhook), ADDRESS(mail), ADDRESS(alertmanager), ADDRESS(apprise),
             ADDRESS(heartbeat)};
#define KINDS_N (sizeof(kinds) / sizeof(*kinds))

static struct bytes address_at(const struct alert_receiver *r, size_t kind)
{
    return *(const struct bytes *)(const void *)((const char *)r + kinds[kind].offset);
}

struct receiver_address receiver_address_of(const struct alert_receiver *r)
{
    for (size_t k = 0; k < KINDS_N; k++) {
        if (address_at(r, k).len)
            return (struct receiver_address){kinds[k].name, address_at(r, k)};
    }
    return (struct receiver_address){0};
}

struct bytes *receiver_address_field(struct alert_receiver *r, const char *kind)
{
    for (size_t k = 0; k < KINDS_N; k++) {
        if (strcmp(kind, kinds[k].name) == 0)
            return (struct bytes *)(void *)((char *)r + kinds[k].offset);
    }
    return NULL;
}

static bool has_byte(struct bytes text, char c)
{
    return text.len && memchr(text.data, c, text.len);
}

static bool is_http(struct bytes text)
{
    return bytes_starts(text, bytes_str("http://")) || bytes_starts(text, bytes_str("https://"));
}

/* Returns the length of SCHEME:// at the start of the text, or 0. */
static size_t measure_scheme(struct bytes text)
{
    size_t len = 0;

    while (len < text.len && ascii_is_alnum(text.data[len]))
        len++;
    return len && bytes_starts(bytes_of(text.data + len, text.len - len), bytes_str("://"))
               ? len + strlen("://")
               : 0;
}

const char *receiver_guess_kind(struct bytes address)
{
    /* Apprise takes these as their services show them, and knows the bodies that they expect. */
    static const char *const chats[] = {"https://discord.com/api/webhooks/",
                                        "https://discordapp.com/api/webhooks/",
                                        "https://hooks.slack.com/services/", "https://ntfy.sh/"};

    for (size_t k = 0; k < sizeof(chats) / sizeof(*chats); k++) {
        if (bytes_starts(address, bytes_str(chats[k])))
            return "apprise";
    }
    if (!measure_scheme(address) && has_byte(address, '@'))
        return "mail";
    return measure_scheme(address) && !is_http(address) ? "apprise" : "webhook";
}

bool receiver_is_extended(const struct alert_receiver *r)
{
    return r->apprise.len || r->heartbeat.len || r->headers_n || r->body.len;
}

/* ---- mistakes ---- */

static bool has_space_or_control(struct bytes text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] <= ' ' || text.data[i] == 127)
            return true;
    }
    return false;
}

/* Accepts NAME@HOST, made of characters that need no quoting. */
static bool is_mail_address(struct bytes text)
{
    size_t ats = 0;

    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] <= ' ' || strchr("<>()[],;:\\\"", text.data[i]) || text.data[i] >= 127)
            return false;
        ats += text.data[i] == '@';
    }
    return ats == 1 && text.data[0] != '@' && text.data[0] != '-' && text.data[text.len - 1] != '@';
}

static const char *check_address(const struct alert_receiver *r, struct bytes text)
{
    bool is_url = is_http(text) && !has_space_or_control(text);

    if (r->mail.len)
        return is_mail_address(text) ? NULL : "write one address, NAME@HOST";
    if (r->apprise.len)
        return measure_scheme(text) && !has_space_or_control(text)
                   ? NULL
                   : "write one URL of Apprise without spaces, such as ntfys://ntfy.sh/TOPIC";
    if (r->alertmanager.len && (!is_url || has_byte(text, '?') || has_byte(text, '#')))
        return "must start with http:// or https:// and contain no space, ? or #";
    if (!is_url)
        return "must start with http:// or https:// and contain no spaces";
    return url_has_host(text) ? NULL
                              : "the URL needs one host, and its port must be from 1 to 65535";
}

/* RFC 9110, section 5. libcurl would omit a header without a value. */
static bool is_header(struct bytes line)
{
    size_t len = 0;

    while (len < line.len && line.data[len] &&
           (ascii_is_alnum(line.data[len]) || strchr("!#$%&'*+-.^_`|~", line.data[len])))
        len++;
    for (size_t i = 0; i < line.len; i++) {
        if (line.data[i] < ' ' || line.data[i] == 127)
            return false;
    }
    return len && len < line.len && line.data[len] == ':' &&
           ascii_trim(bytes_of(line.data + len + 1, line.len - len - 1), " ").len;
}

static const char *check_headers(const struct alert_receiver *r)
{
    if (r->headers_n && (r->mail.len || r->apprise.len))
        return "only webhook, alertmanager and heartbeat take headers";
    for (uint32_t k = 0; k < r->headers_n; k++) {
        if (!is_header(r->headers[k]))
            return "a header needs a name without spaces, and a value on one line";
    }
    if (alert_template_find_header(r, "content-length").len ||
        alert_template_find_header(r, "transfer-encoding").len)
        return "Kith sets Content-Length and Transfer-Encoding itself";
    return NULL;
}

static const char *check_body(const struct alert_receiver *r, struct arena *mem)
{
    const struct bytes no_values[PLACEHOLDERS] = {{0}};
    struct buf rendered = {0};

    if (!r->body.len || r->keep_address) /* the stored headers may name another format */
        return NULL;
    if (!r->webhook.len)
        return "only a webhook takes a body";
    const char *why = alert_template_render(&rendered, r, no_values, mem);

    buf_deinit(&rendered);
    return why;
}

struct receiver_mistake receiver_check(const struct alert_receiver *r, struct arena *mem)
{
    struct receiver_address address = receiver_address_of(r);
    unsigned addresses = 0;

    for (size_t k = 0; k < KINDS_N; k++)
        addresses += address_at(r, k).len > 0;
    if (r->keep_address && addresses)
        return (struct receiver_mistake){
            .why = "kept keeps the current address: remove either kept or the new address"};
    if (!r->keep_address && addresses != 1)
        return (struct receiver_mistake){
            .why = "each receiver needs one of apprise, webhook, mail, alertmanager and heartbeat"};
    const char *why = addresses ? check_address(r, address.text) : NULL;

    if (why)
        return (struct receiver_mistake){address.kind, why};
    if ((why = check_headers(r)))
        return (struct receiver_mistake){"headers", why};
    return (struct receiver_mistake){"body", check_body(r, mem)};
}

/* ---- display ---- */

/* Reduces a URL to its host and port. The path and query often contain credentials. */
static struct bytes redact_url(struct bytes url)
{
    size_t len = 0, slashes = 0, from = 0;

    while (len < url.len && slashes < 3 && url.data[len] != '?' && url.data[len] != '#') {
        slashes += url.data[len] == '/';
        if (slashes == 2 && !from)
            from = len + 1;
        len++;
    }
    len -= slashes == 3;
    for (size_t i = from; i < len; i++) { /* skip the user name and password */
        if (url.data[i] == '@')
            from = i + 1;
    }
    return len ? bytes_of(url.data + from, len - from) : (struct bytes){0};
}

struct alert_receiver receiver_redact(const struct alert_receiver *r)
{
    /* Many of Apprise's own schemes have a token in the place of the host. */
    return (struct alert_receiver){
        .name = r->name,
        .severity = r->severity,
        .mail = r->mail,
        .webhook = redact_url(r->webhook),
        .alertmanager = redact_url(r->alertmanager),
        .heartbeat = redact_url(r->heartbeat),
        .apprise = is_http(r->apprise) ? redact_url(r->apprise)
                                       : bytes_of(r->apprise.data, measure_scheme(r->apprise))};
}

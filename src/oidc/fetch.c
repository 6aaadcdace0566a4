#include "oidc/fetch.h"

#include "os/curl_calls.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define HEADER_MAX 256

static struct curl_easy_calls curl;
static bool curl_loaded;

static void load_curl(void)
{
    curl_loaded = curl_calls_load(&curl);
}

void oidc_encode(struct buf *out, const char *value)
{
    for (const unsigned char *c = (const unsigned char *)value; *c; c++)
        buf_printf(out, isalnum(*c) || strchr("-._~", *c) ? "%c" : "%%%02X", *c);
}

void oidc_add_field(struct buf *out, const char *name, const char *value)
{
    if (out->len && out->data[out->len - 1] != '?')
        buf_byte(out, '&');
    buf_printf(out, "%s=", name);
    oidc_encode(out, value);
}

const char *oidc_text(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));

    return text ? text : "";
}

bool oidc_is_loopback(const char *url)
{
    static const char scheme[] = "http://";
    char host[INET6_ADDRSTRLEN];
    struct in_addr address;

    if (strncmp(url, scheme, strlen(scheme)) != 0)
        return false;
    url += strlen(scheme);
    size_t len = strcspn(url, *url == '[' ? "]" : ":/?#");

    if (len >= sizeof(host) || memchr(url, '@', strcspn(url, "/")))
        return false;
    memcpy(host, url, len);
    host[len] = '\0';
    return strcmp(host, "localhost") == 0 || strcmp(host, "[::1") == 0 ||
           (inet_pton(AF_INET, host, &address) == 1 && ntohl(address.s_addr) >> 24 == 127);
}

static size_t take_body(const char *data, size_t size, size_t count, void *arg)
{
    struct buf *body = arg;

    if (body->len + size * count > OIDC_RESPONSE_MAX)
        return 0;
    buf_append(body, data, size * count);
    return size * count;
}

static size_t take_header(const char *data, size_t size, size_t count, void *arg)
{
    static const char name[] = "cache-control:", directive[] = "max-age=";
    char line[HEADER_MAX] = {0};

    memcpy(line, data, size * count < sizeof(line) ? size * count : sizeof(line) - 1);
    const char *found = strcasestr(line, directive);

    if (found && strncasecmp(line, name, strlen(name)) == 0)
        *(long *)arg = strtol(found + strlen(directive), NULL, 10);
    return size * count;
}

static void set_options(CURL *easy, const struct oidc_request *r, struct buf *body)
{
    const char *authority = getenv("SSL_CERT_FILE");

    curl.set(easy, CURLOPT_URL, r->url);
    curl.set(easy, CURLOPT_NOSIGNAL, 1L);
    curl.set(easy, CURLOPT_USERAGENT, "kith");
    curl.set(easy, CURLOPT_TIMEOUT, OIDC_TIMEOUT_S);
    curl.set(easy, CURLOPT_WRITEFUNCTION, take_body);
    curl.set(easy, CURLOPT_WRITEDATA, body);
    if (oidc_is_loopback(r->url))
        curl.set(easy, CURLOPT_NOPROXY, "*");
    if (authority && *authority)
        curl.set(easy, CURLOPT_CAINFO, authority);
    if (r->body)
        curl.set(easy, CURLOPT_POSTFIELDS, r->body);
    if (r->user) {
        curl.set(easy, CURLOPT_USERNAME, r->user);
        curl.set(easy, CURLOPT_PASSWORD, r->password);
    }
    if (r->ret_max_age_s) {
        curl.set(easy, CURLOPT_HEADERFUNCTION, take_header);
        curl.set(easy, CURLOPT_HEADERDATA, r->ret_max_age_s);
    }
}

/* Returns the status, or 0 with the reason in *why. */
static long perform(const struct oidc_request *r, struct buf *body, struct buf *why)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    long status = 0;

    pthread_once(&once, load_curl);
    CURL *easy = curl_loaded ? curl.init() : NULL;

    if (!easy) {
        buf_str(why, "single sign-on needs libcurl, which Debian has in the package libcurl4");
        return 0;
    }
    set_options(easy, r, body);
    CURLcode code = curl.perform(easy);

    if (code == CURLE_OK)
        curl.get(easy, CURLINFO_RESPONSE_CODE, &status);
    else
        buf_printf(why, "%s: %s", r->url,
                   code == CURLE_WRITE_ERROR ? "the response is larger than 1 MiB"
                                             : curl.text(code));
    curl.cleanup(easy);
    return status;
}

/* As Kith says it, or as OAuth does. */
static const char *reason_of(const json_t *answer)
{
    const char *own = oidc_text(json_object_get(answer, "error"), "text");
    const char *long_one = oidc_text(answer, "error_description");

    return *own ? own : *long_one ? long_one : oidc_text(answer, "error");
}

json_t *oidc_fetch(const struct oidc_request *request, struct buf *why)
{
    struct buf body = {0};

    if (!bytes_starts(bytes_str(request->url), bytes_str("https://")) &&
        !oidc_is_loopback(request->url)) {
        buf_printf(why,
                   "'%s' does not begin with https://: plain HTTP is allowed only to this host",
                   request->url);
        return NULL;
    }
    long status = perform(request, &body, why);
    json_t *json = json_loads(buf_cstr(&body), 0, /* error= */ NULL);

    buf_deinit(&body);
    if (status == 200 && json)
        return json;
    if (status)
        buf_printf(why, "%s responded with status %ld: %s", request->url, status,
                   json ? reason_of(json) : "the response is not JSON; check the address");
    json_decref(json);
    return NULL;
}

#include "api/oidc/fetch.h"

#include "lib/os/http_client.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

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

const char *oidc_get_string(const json_t *object, const char *name)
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

/* Returns the status, or 0 with the reason in *why. */
static long send_request(const struct oidc_request *r, struct buf *body, struct buf *why)
{
    const char *ca_file = getenv("SSL_CERT_FILE");
    struct http_call call = {
        .url = r->url,
        .has_body = r->body != NULL,
        .body = bytes_str(r->body ? r->body : ""),
        .user_agent = "kith",
        .user = r->user,
        .password = r->password,
        .uses_proxy = !oidc_is_loopback(r->url),
        .ca_file = ca_file && *ca_file ? ca_file : NULL,
        .timeout_us = (r->timeout_s ? r->timeout_s : OIDC_TIMEOUT_S) * KITH_SEC,
        .read_max_bytes = OIDC_RESPONSE_MAX,
    };
    struct http_client *client = http_client_new();
    struct http_response got = http_client_send(client, &call, /* cancel_fd= */ -1);

    if (got.failure == HTTP_FAILURE_NO_LIBRARY)
        buf_str(why, "single sign-on needs libcurl, which Debian has in the package libcurl4");
    else if (got.failure)
        buf_printf(why, "%s: %s", r->url,
                   got.failure == HTTP_FAILURE_TOO_LARGE ? "the response is larger than 1 MiB"
                                                         : got.summary);
    if (got.has_max_age && r->ret_max_age_s)
        *r->ret_max_age_s = got.max_age_s;
    buf_append(body, got.body.data, got.body.len);
    http_client_free(client);
    return got.failure ? 0 : got.status;
}

/* Extracts the message from an error in Kith's or OAuth's format. */
static const char *error_message(const json_t *response)
{
    const char *kith_text = oidc_get_string(json_object_get(response, "error"), "text");
    const char *description = oidc_get_string(response, "error_description");

    return *kith_text ? kith_text : *description ? description : oidc_get_string(response, "error");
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
    long status = send_request(request, &body, why);
    json_t *json = json_loads(buf_cstr(&body), 0, /* error= */ NULL);

    buf_deinit(&body);
    if (status == 200 && json)
        return json;
    if (status)
        buf_printf(why, "%s responded with status %ld: %s", request->url, status,
                   json ? error_message(json) : "the response is not JSON; check the address");
    json_decref(json);
    return NULL;
}

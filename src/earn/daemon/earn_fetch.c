#include "earn/daemon/earn_fetch.h"

#include <sodium.h>
#include <string.h>

static size_t on_body(char *data, size_t size, size_t count, void *arg)
{
    struct fetch *f = arg;

    if (f->body.len + size * count > FETCH_BODY_MAX)
        return 0;
    buf_append(&f->body, data, size * count);
    return size * count;
}

static void set_headers(struct fetch *f, const struct fetch_request *request)
{
    struct buf line = {0};

    curl_slist_free_all(f->headers);
    f->headers = curl_slist_append(NULL, "Expect:");
    if (request->body.len)
        f->headers = curl_slist_append(f->headers, "Content-Type: application/json");
    if (request->authorization) {
        buf_printf(&line, "Authorization: %s", request->authorization);
        f->headers = curl_slist_append(f->headers, buf_cstr(&line));
        sodium_memzero(line.data, line.len);
    }
    buf_deinit(&line);
    curl_easy_setopt(f->easy, CURLOPT_HTTPHEADER, f->headers);
}

void fetch_prepare(struct fetch *f, const struct fetch_request *request)
{
    long ms = (long)(request->within_us / KITH_MS);

    if (f->easy)
        curl_easy_reset(f->easy);
    else
        f->easy = curl_easy_init();
    buf_reset(&f->body);
    set_headers(f, request);
    curl_easy_setopt(f->easy, CURLOPT_URL, request->url);
    curl_easy_setopt(f->easy, CURLOPT_CUSTOMREQUEST, request->method);
    curl_easy_setopt(f->easy, CURLOPT_TIMEOUT_MS, ms > 0 ? ms : 1L);
    curl_easy_setopt(f->easy, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(f->easy, CURLOPT_PROXY, "");
    curl_easy_setopt(f->easy, CURLOPT_PROTOCOLS_STR, "http,https");
    curl_easy_setopt(f->easy, CURLOPT_USERAGENT, "kith-earn/" KITH_VERSION);
    curl_easy_setopt(f->easy, CURLOPT_WRITEFUNCTION, on_body);
    curl_easy_setopt(f->easy, CURLOPT_WRITEDATA, f);
    if (request->body.len) {
        curl_easy_setopt(f->easy, CURLOPT_POSTFIELDSIZE, (long)request->body.len);
        curl_easy_setopt(f->easy, CURLOPT_COPYPOSTFIELDS, request->body.data);
    }
}

void fetch_ended(struct fetch *f, CURLcode code)
{
    f->status = 0;
    if (code == CURLE_OK)
        curl_easy_getinfo(f->easy, CURLINFO_RESPONSE_CODE, &f->status);
    f->why = code == CURLE_OPERATION_TIMEDOUT ? "it did not respond in time"
             : code == CURLE_COULDNT_CONNECT  ? "nothing listens at its address"
             : code == CURLE_WRITE_ERROR      ? "its response exceeds 48 MiB"
                                              : curl_easy_strerror(code);
}

long fetch_now(struct fetch *f, const struct fetch_request *request)
{
    fetch_prepare(f, request);
    fetch_ended(f, curl_easy_perform(f->easy));
    return f->status;
}

void fetch_deinit(struct fetch *f)
{
    curl_easy_cleanup(f->easy);
    curl_slist_free_all(f->headers);
    buf_deinit(&f->body);
    *f = (struct fetch){0};
}

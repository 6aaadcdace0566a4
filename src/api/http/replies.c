#include "api/http/replies.h"

#include "api/http/http_auth.h"
#include "lib/base/mem.h"

#include <inttypes.h>
#include <stdio.h>

struct cached_reply { /* unused if `target` is empty */
    struct buf target;
    struct reply reply;
    uint64_t index; /* the directory's index when the response was built */
    int64_t age_ms; /* as in its headers */
};

struct replies {
    struct hub *hub;
    struct cached_reply slots[CACHE_SLOTS];
    struct MHD_Response *last; /* the latest response, if it is not cached */
};

struct replies *replies_new(struct hub *hub)
{
    struct replies *r = mem_alloc(sizeof(*r));

    r->hub = hub;
    return r;
}

static void release_response(struct MHD_Response **response)
{
    if (*response)
        /* Connections that are sending it hold their own reference. */
        MHD_destroy_response(*response);
    *response = NULL;
}

void replies_free(struct replies *r)
{
    for (unsigned i = 0; i < CACHE_SLOTS; i++) {
        release_response(&r->slots[i].reply.response);
        buf_deinit(&r->slots[i].target);
    }
    release_response(&r->last);
    mem_free(r);
}

static int64_t age_ms(const struct replies *r)
{
    int64_t age = r->hub->age_us(r->hub->arg) / KITH_MS;

    return (age / REPLIES_AGE_MS + 1) * REPLIES_AGE_MS;
}

/* ---- headers ---- */

static void add_number(struct MHD_Response *r, const char *name, uint64_t value)
{
    char text[24];

    snprintf(text, sizeof(text), "%" PRIu64, value);
    MHD_add_response_header(r, name, text);
}

static void add_tag(struct MHD_Response *r, uint64_t tag)
{
    char text[24];

    snprintf(text, sizeof(text), "\"%" PRIu64 "\"", tag);
    MHD_add_response_header(r, MHD_HTTP_HEADER_ETAG, text);
}

static void add_headers(struct MHD_Response *r, const struct exchange *x, int64_t age)
{
    const struct exchange_response *a = &x->response;

    MHD_add_response_header(r, MHD_HTTP_HEADER_CONTENT_TYPE, a->type);
    for (const struct response_header *h = a->headers; h && h->name; h++)
        MHD_add_response_header(r, h->name, h->value);
    if (a->cookie)
        MHD_add_response_header(r, MHD_HTTP_HEADER_SET_COOKIE, a->cookie);
    if (a->allow)
        MHD_add_response_header(r, MHD_HTTP_HEADER_ALLOW, a->allow);
    if (a->retry)
        MHD_add_response_header(r, MHD_HTTP_HEADER_RETRY_AFTER, a->retry);
    if (a->close_connection)
        MHD_add_response_header(r, MHD_HTTP_HEADER_CONNECTION, "close");
    if (a->filtered)
        MHD_add_response_header(
            r, x->consul ? "X-Consul-Results-Filtered-By-ACLs" : "X-Kith-Filtered", "true");
    if (a->next)
        MHD_add_response_header(r, "X-Kith-Cursor", a->next);
    if (a->etag)
        add_tag(r, a->etag);
    add_number(r, "X-Kith-Age-Ms", (uint64_t)age);
    if (!a->resource) {
        if (a->etag)
            add_number(r, "X-Kith-Index", a->etag);
        return;
    }
    if (!x->consul) {
        add_number(r, "X-Kith-Index", a->index);
        return;
    }
    add_number(r, "X-Consul-Index", a->index);
    add_number(r, "X-Consul-LastContact", (uint64_t)age);
    MHD_add_response_header(r, "X-Consul-KnownLeader", "true");
}

/* ---- cache ---- */

/* True if the client gets the same response as any local client. A token in the query needs no check, because
 * filtered responses are never cached. */
static bool has_unfiltered_view(const struct hub *hub, const struct exchange *x)
{
    return !hub->rolebook.anonymous && !x->session.len &&
           (!x->token.len || http_auth_is_host_token(x, x->token));
}

bool replies_find(struct replies *r, const struct exchange *x, struct bytes raw, struct reply *ret)
{
    const struct cached_reply *k = &r->slots[cache_slot_of(raw)];

    if (x->method != METHOD_GET || x->if_none_match.len || x->unknown_host.len ||
        !has_unfiltered_view(r->hub, x) || (r->hub->token.len && !x->is_local) ||
        k->index != r->hub->directory.index || !k->reply.response ||
        !bytes_equal(buf_bytes(&k->target), raw) || k->age_ms != age_ms(r))
        return false;
    *ret = k->reply;
    return true;
}

static void cache_reply(struct replies *r, const struct exchange *x, const struct reply *built,
                        int64_t age)
{
    struct cached_reply *k = &r->slots[cache_slot_of(x->raw)];

    release_response(&k->reply.response);
    buf_reset(&k->target);
    buf_append(&k->target, x->raw.data, x->raw.len);
    k->reply = *built;
    k->index = r->hub->directory.index;
    k->age_ms = age;
}

/* Takes ownership of the body, unless it is static. */
static struct reply create_response(struct exchange_response *a)
{
    struct reply built = {.bytes = a->static_body.len ? a->static_body.len : a->body.len};

    if (a->static_body.len) {
        built.response = MHD_create_response_from_buffer(
            a->static_body.len, (void *)(uintptr_t)a->static_body.data, MHD_RESPMEM_PERSISTENT);
        return built;
    }
    built.response =
        MHD_create_response_from_buffer_with_free_callback(a->body.len, a->body.data, mem_free);
    if (built.response)
        a->body = (struct buf){0};
    return built;
}

struct reply replies_make(struct replies *r, struct exchange *x)
{
    struct exchange_response *a = &x->response;
    int64_t age = age_ms(r);

    release_response(&r->last);
    struct reply built = create_response(a);

    if (!built.response)
        return built;
    add_headers(built.response, x, age);
    if (a->cacheable && a->status == 200 && x->method == METHOD_GET && !x->waited &&
        built.bytes <= REPLIES_BODY_MAX)
        cache_reply(r, x, &built, age);
    else
        r->last = built.response;
    return built;
}

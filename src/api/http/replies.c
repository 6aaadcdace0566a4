#include "api/http/replies.h"

#include "api/http/http_auth.h"
#include "lib/base/mem.h"

#include <inttypes.h>
#include <stdio.h>

struct answer_cache { /* unused if `target` is empty */
    struct buf asked;
    struct reply reply;
    uint64_t index; /* the directory's index when the response was built */
    int64_t age_ms; /* as in its headers */
};

struct replies {
    struct hub *hub;
    struct answer_cache kept[CACHE_SLOTS];
    struct MHD_Response *last; /* the latest response, if it is not cached */
};

struct replies *replies_new(struct hub *hub)
{
    struct replies *r = mem_alloc(sizeof(*r));

    r->hub = hub;
    return r;
}

static void drop(struct MHD_Response **response)
{
    if (*response)
        /* Connections that are sending it hold their own reference. */
        MHD_destroy_response(*response);
    *response = NULL;
}

void replies_free(struct replies *r)
{
    for (unsigned i = 0; i < CACHE_SLOTS; i++) {
        drop(&r->kept[i].reply.response);
        buf_deinit(&r->kept[i].asked);
    }
    drop(&r->last);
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
    const struct answer *a = &x->answer;

    MHD_add_response_header(r, MHD_HTTP_HEADER_CONTENT_TYPE, a->type);
    for (const struct answer_header *h = a->headers; h && h->name; h++)
        MHD_add_response_header(r, h->name, h->value);
    if (a->cookie)
        MHD_add_response_header(r, MHD_HTTP_HEADER_SET_COOKIE, a->cookie);
    if (a->allow)
        MHD_add_response_header(r, MHD_HTTP_HEADER_ALLOW, a->allow);
    if (a->retry)
        MHD_add_response_header(r, MHD_HTTP_HEADER_RETRY_AFTER, a->retry);
    if (a->last)
        MHD_add_response_header(r, MHD_HTTP_HEADER_CONNECTION, "close");
    if (a->filtered)
        MHD_add_response_header(
            r, x->consul ? "X-Consul-Results-Filtered-By-ACLs" : "X-Kith-Filtered", "true");
    if (a->next)
        MHD_add_response_header(r, "X-Kith-Cursor", a->next);
    if (a->tag)
        add_tag(r, a->tag);
    add_number(r, "X-Kith-Age-Ms", (uint64_t)age);
    if (!a->about) {
        if (a->tag)
            add_number(r, "X-Kith-Index", a->tag);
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
static bool is_anybody(const struct hub *hub, const struct exchange *x)
{
    return !hub->rolebook.anonymous && !x->session.len &&
           (!x->token.len || http_auth_is_own_token(x, x->token));
}

bool replies_find(struct replies *r, const struct exchange *x, struct bytes raw, struct reply *ret)
{
    const struct answer_cache *k = &r->kept[cache_place(raw)];

    if (x->method != METHOD_GET || x->known.len || x->stranger.len || !is_anybody(r->hub, x) ||
        (r->hub->token.len && !x->from_here) || k->index != r->hub->directory.index ||
        !k->reply.response || !bytes_equal(buf_bytes(&k->asked), raw) || k->age_ms != age_ms(r))
        return false;
    *ret = k->reply;
    return true;
}

static void keep(struct replies *r, const struct exchange *x, const struct reply *made, int64_t age)
{
    struct answer_cache *k = &r->kept[cache_place(x->raw)];

    drop(&k->reply.response);
    buf_reset(&k->asked);
    buf_append(&k->asked, x->raw.data, x->raw.len);
    k->reply = *made;
    k->index = r->hub->directory.index;
    k->age_ms = age;
}

/* Takes ownership of the body, unless it is static. */
static struct reply begin(struct answer *a)
{
    struct reply made = {.bytes = a->standing.len ? a->standing.len : a->body.len};

    if (a->standing.len) {
        made.response = MHD_create_response_from_buffer(
            a->standing.len, (void *)(uintptr_t)a->standing.data, MHD_RESPMEM_PERSISTENT);
        return made;
    }
    made.response =
        MHD_create_response_from_buffer_with_free_callback(a->body.len, a->body.data, mem_free);
    if (made.response)
        a->body = (struct buf){0};
    return made;
}

struct reply replies_make(struct replies *r, struct exchange *x)
{
    struct answer *a = &x->answer;
    int64_t age = age_ms(r);

    drop(&r->last);
    struct reply made = begin(a);

    if (!made.response)
        return made;
    add_headers(made.response, x, age);
    if (a->lasting && a->status == 200 && x->method == METHOD_GET && !x->waited &&
        made.bytes <= REPLIES_BODY_MAX)
        keep(r, x, &made, age);
    else
        r->last = made.response;
    return made;
}

#include "lib/os/http_get.h"

#include "lib/base/mem.h"
#include "lib/os/curl_calls.h"

struct http_get {
    int epoll_fd;
    uint32_t tag;
    struct http_group *group; /* NULL before the first request */
    struct http_client *last; /* owns the last returned response */
};

struct http_get *http_get_new(int epoll_fd, uint32_t tag)
{
    struct http_get *h = mem_alloc(sizeof(*h));

    *h = (struct http_get){.epoll_fd = epoll_fd, .tag = tag};
    return h;
}

void http_get_free(struct http_get *h)
{
    if (!h)
        return;
    http_client_free(h->last);
    if (h->group)
        http_group_free(h->group);
    mem_free(h);
}

void *http_get_start(struct http_get *h, const struct http_call *call, void *owner,
                     const char **ret_why)
{
    if (!h->group)
        h->group = http_group_new_in_epoll(h->epoll_fd, h->tag);
    if (!h->group) {
        *ret_why = CURL_CALLS_MISSING;
        return NULL;
    }
    struct http_client *client = http_client_new();
    struct http_call full = *call;

    full.owner = owner;
    full.has_body = call->body.len > 0;
    full.plain_body = true;
    full.user_agent = "kith-check";
    full.own_connection = true;
    full.timeout_us = KITH_NEVER;
    full.read_max_bytes = HTTP_GET_BODY_MAX;
    full.kept_max_bytes = HTTP_GET_KEPT_MAX;
    http_group_start(h->group, client, &full);
    return client;
}

void http_get_cancel(void *handle)
{
    http_client_free(handle);
}

void http_get_on_ready(struct http_get *h, int fd, uint32_t events)
{
    if (h->group)
        http_group_on_ready(h->group, fd, events);
}

void http_get_on_timer(struct http_get *h, kith_time now_us)
{
    if (h->group)
        http_group_on_timer(h->group, now_us);
}

kith_time http_get_deadline(const struct http_get *h)
{
    return h->group ? http_group_deadline(h->group) : KITH_NEVER;
}

bool http_get_next(struct http_get *h, struct http_response *ret)
{
    http_client_free(h->last);
    h->last = h->group ? http_group_next(h->group, ret) : NULL;
    return h->last != NULL;
}

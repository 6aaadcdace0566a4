#include "api/dns/forward.h"

#include "api/dns/question.h"
#include "lib/base/mem.h"
#include "lib/os/listen.h"

#include <bsd/sys/queue.h>
#include <errno.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/random.h>
#include <unistd.h>

#define EVENTS_MAX 64
#define PREFIX_LEN 2 /* size of the length prefix of a TCP message */

struct pending_query {
    TAILQ_ENTRY(pending_query)
    link; /* in `waiting`, which is ordered by deadline, or in `done` */
    struct forward_client client;
    uint8_t query[PREFIX_LEN + FORWARD_QUERY_MAX]; /* length prefix and query, as sent upstream */
    size_t query_len, question_end;                /* excluding the prefix */
    uint8_t id[2];                                 /* the original query id */
    int fd;
    size_t first_server; /* the first server tried, modulo the number of servers */
    unsigned tries;
    kith_time deadline_us;
    struct buf in;           /* the response; for TCP with its length prefix until it is complete */
    struct buf client_query; /* empty unless a substitute query is sent */
};

TAILQ_HEAD(pending_list, pending_query);

struct forward {
    struct forward_server servers[FORWARD_SERVERS_MAX];
    size_t servers_n, preferred; /* `preferred`: the server that responded last is tried first */
    int epoll_fd;
    struct pending_list waiting, done;
    size_t waiting_n;
    struct pending_query *returned;
    uint8_t in[DNS_MESSAGE_MAX];
};

/* ---- setup and teardown ---- */

struct forward *forward_new(const char *const *servers, size_t n, struct buf *why)
{
    struct forward *f = mem_alloc(sizeof(*f));

    TAILQ_INIT(&f->waiting);
    TAILQ_INIT(&f->done);
    f->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
    for (size_t i = 0; i < n && i < FORWARD_SERVERS_MAX; i++) {
        struct forward_server *s = &f->servers[f->servers_n++];

        if (listen_parse(servers[i], &s->addr, &s->len) == 0)
            continue;
        buf_printf(why, "\"%s\" is not a server to forward queries to: expected ADDR:PORT",
                   servers[i]);
        forward_free(f);
        return NULL;
    }
    return f;
}

static void close_socket(struct pending_query *pq)
{
    if (pq->fd >= 0)
        close(pq->fd);
    pq->fd = -1;
}

static void free_pending(struct pending_query *pq)
{
    if (!pq)
        return;
    close_socket(pq);
    buf_deinit(&pq->in);
    buf_deinit(&pq->client_query);
    mem_free(pq);
}

static void free_list(struct pending_list *list)
{
    for (struct pending_query *pq; (pq = TAILQ_FIRST(list)) != NULL;) {
        TAILQ_REMOVE(list, pq, link);
        free_pending(pq);
    }
}

void forward_free(struct forward *f)
{
    if (!f)
        return;
    free_list(&f->waiting);
    free_list(&f->done);
    free_pending(f->returned);
    close(f->epoll_fd);
    mem_free(f);
}

/* ---- sending ---- */

static bool is_stream(const struct pending_query *pq)
{
    return pq->client.stream != 0;
}

static const struct forward_server *server_of(const struct forward *f,
                                              const struct pending_query *pq)
{
    const struct forward_servers *own = &pq->client.servers;
    size_t attempt = pq->first_server + pq->tries;

    return own->n ? &own->list[attempt % own->n] : &f->servers[attempt % f->servers_n];
}

/* Queries the next server on a new socket. Returns nonzero on failure. */
static int send_attempt(struct forward *f, struct pending_query *pq)
{
    pq->first_server = pq->tries ? pq->first_server : f->preferred;
    const struct forward_server *s = server_of(f, pq);
    struct epoll_event event = {.events = is_stream(pq) ? EPOLLOUT : EPOLLIN, .data.ptr = pq};

    close_socket(pq);
    pq->tries++;
    buf_reset(&pq->in);
    if (getrandom(pq->query + PREFIX_LEN, sizeof(pq->id), 0) != sizeof(pq->id))
        return 1;
    pq->fd = socket(s->addr.ss_family,
                    (is_stream(pq) ? SOCK_STREAM : SOCK_DGRAM) | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (pq->fd < 0)
        return 1;
    if (connect(pq->fd, (const struct sockaddr *)&s->addr, s->len) != 0 && errno != EINPROGRESS)
        return 1;
    if (!is_stream(pq) && send(pq->fd, pq->query + PREFIX_LEN, pq->query_len, 0) < 0)
        return 1;
    return epoll_ctl(f->epoll_fd, EPOLL_CTL_ADD, pq->fd, &event);
}

static void finish_query(struct forward *f, struct pending_query *pq)
{
    close_socket(pq);
    TAILQ_REMOVE(&f->waiting, pq, link);
    f->waiting_n--;
    TAILQ_INSERT_TAIL(&f->done, pq, link);
}

/* Tries the next server, or gives up after FORWARD_TRIES attempts. */
static void try_next_server(struct forward *f, struct pending_query *pq, kith_time now_us)
{
    buf_reset(&pq->in);
    TAILQ_REMOVE(&f->waiting, pq, link);
    TAILQ_INSERT_TAIL(&f->waiting, pq, link);
    pq->deadline_us = now_us + FORWARD_TRY_US;
    while (pq->tries < FORWARD_TRIES) {
        if (send_attempt(f, pq) == 0)
            return;
    }
    finish_query(f, pq);
}

int forward_send(struct forward *f, const struct forward_client *client, struct bytes query,
                 kith_time now_us)
{
    return forward_resolve(f, client, /* query= */ (struct bytes){0}, query, now_us);
}

int forward_resolve(struct forward *f, const struct forward_client *client, struct bytes query,
                    struct bytes upstream, kith_time now_us)
{
    struct question q;

    if (f->waiting_n == FORWARD_MAX || upstream.len > FORWARD_QUERY_MAX ||
        question_read(&q, upstream.data, upstream.len) != 0)
        return 1;
    struct pending_query *pq = mem_alloc(sizeof(*pq));

    pq->client = *client;
    pq->fd = -1;
    pq->query[0] = (uint8_t)(upstream.len >> 8);
    pq->query[1] = (uint8_t)upstream.len;
    memcpy(pq->query + PREFIX_LEN, upstream.data, upstream.len);
    memcpy(pq->id, upstream.data, sizeof(pq->id));
    pq->query_len = upstream.len;
    pq->question_end = q.end;
    buf_append(&pq->client_query, query.data, query.len);
    TAILQ_INSERT_TAIL(&f->waiting, pq, link);
    f->waiting_n++;
    try_next_server(f, pq, now_us);
    return 0;
}

/* ---- answers ---- */

/* A server that cannot parse a query does not echo the question. */
static bool is_bare_error(const uint8_t *message, size_t len)
{
    return len >= DNS_HEADER && message[4] == 0 && message[5] == 0 && message[3] & 0xf;
}

/* True if the message has the query's id and echoes the question byte for byte, or is a bare error with that id. */
static bool is_answer(const struct pending_query *pq, const uint8_t *message, size_t len)
{
    const uint8_t *query = pq->query + PREFIX_LEN;

    if (is_bare_error(message, len))
        return memcmp(message, query, sizeof(pq->id)) == 0 && message[2] & 0x80;

    return len >= pq->question_end && memcmp(message, query, sizeof(pq->id)) == 0 &&
           message[2] & 0x80 && memcmp(message + 4, query + 4, 2) == 0 &&
           memcmp(message + DNS_HEADER, query + DNS_HEADER, pq->question_end - DNS_HEADER) == 0;
}

static void receive_datagram(struct forward *f, struct pending_query *pq, kith_time now_us)
{
    ssize_t len = recv(pq->fd, f->in, sizeof(f->in), 0);

    if (len < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    if (len < 0) { /* the server is unreachable */
        try_next_server(f, pq, now_us);
    } else if (is_answer(pq, f->in, (size_t)len)) {
        f->preferred = pq->first_server + pq->tries - 1;
        buf_append(&pq->in, f->in, (size_t)len);
        finish_query(f, pq);
    }
}

static void receive_stream(struct forward *f, struct pending_query *pq, kith_time now_us)
{
    ssize_t len = recv(pq->fd, f->in, sizeof(f->in), 0);

    if (len < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    if (len > 0)
        buf_append(&pq->in, f->in, (size_t)len);
    size_t total_len = pq->in.len < PREFIX_LEN
                           ? SIZE_MAX
                           : PREFIX_LEN + (size_t)(pq->in.data[0] << 8 | pq->in.data[1]);

    if (pq->in.len >= total_len &&
        is_answer(pq, pq->in.data + PREFIX_LEN, total_len - PREFIX_LEN)) {
        memmove(pq->in.data, pq->in.data + PREFIX_LEN, total_len - PREFIX_LEN);
        pq->in.len = total_len - PREFIX_LEN;
        f->preferred = pq->first_server + pq->tries - 1;
        finish_query(f, pq);
    } else if (len <= 0 || pq->in.len >= total_len) {
        try_next_server(f, pq, now_us);
    }
}

/* Called when connect() has succeeded or failed. The query is small enough for one send(). */
static void send_stream(struct forward *f, struct pending_query *pq, kith_time now_us)
{
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = pq};
    size_t len = PREFIX_LEN + pq->query_len;

    if (send(pq->fd, pq->query, len, MSG_NOSIGNAL) == (ssize_t)len &&
        epoll_ctl(f->epoll_fd, EPOLL_CTL_MOD, pq->fd, &event) == 0)
        return;
    try_next_server(f, pq, now_us);
}

int forward_fd(const struct forward *f)
{
    return f->epoll_fd;
}

kith_time forward_deadline(const struct forward *f)
{
    const struct pending_query *pq = TAILQ_FIRST(&f->waiting);

    return pq ? pq->deadline_us : KITH_NEVER;
}

void forward_run(struct forward *f, kith_time now_us)
{
    struct epoll_event events[EVENTS_MAX];
    int n = epoll_wait(f->epoll_fd, events, EVENTS_MAX, 0);

    for (int i = 0; i < n; i++) {
        struct pending_query *pq = events[i].data.ptr;

        if (!is_stream(pq))
            receive_datagram(f, pq, now_us);
        else if (events[i].events & EPOLLOUT)
            send_stream(f, pq, now_us);
        else
            receive_stream(f, pq, now_us);
    }
    for (struct pending_query *pq;
         (pq = TAILQ_FIRST(&f->waiting)) != NULL && pq->deadline_us <= now_us;)
        try_next_server(f, pq, now_us);
}

bool forward_next_done(struct forward *f, struct forward_done *ret)
{
    struct pending_query *pq = TAILQ_FIRST(&f->done);

    free_pending(f->returned);
    f->returned = pq;
    if (!pq)
        return false;
    TAILQ_REMOVE(&f->done, pq, link);
    memcpy(pq->query + PREFIX_LEN, pq->id, sizeof(pq->id));
    if (pq->in.len) {
        memcpy(pq->in.data, pq->id, sizeof(pq->id));
        pq->in.data[2] &= (uint8_t) ~(DNS_AA >> 8); /* this server is not authoritative */
        pq->in.data[3] |= DNS_RA;
    }
    *ret = (struct forward_done){.client = &pq->client,
                                 .query = bytes_of(pq->query + PREFIX_LEN, pq->query_len),
                                 .answer = buf_bytes(&pq->in),
                                 .substituted = pq->client_query.len > 0};
    if (ret->substituted)
        ret->query = buf_bytes(&pq->client_query);
    return true;
}

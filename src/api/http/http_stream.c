#include "api/http/http_stream.h"

#include "api/http/http_auth.h"
#include "api/http/messages.h"
#include "api/http/show.h"
#include "api/model/event_feed.h"
#include "lib/base/json_writer.h"
#include "lib/base/mem.h"

struct service_watch {
    struct watcher watcher;
    struct bytes name;
};

struct http_stream {
    struct hub *hub;
    struct exchange *exchange; /* its permissions apply; NULL: unfiltered */
    uint64_t position;         /* all changes up to this index have been sent */
    uint64_t snapshot_index;   /* position after the snapshot in progress; 0: no snapshot */
    bool begun;                /* this and the next three fields track the snapshot's progress */
    bool members_sent;
    unsigned follows_sent;
    struct bytes last_service; /* when following all services */
    struct arena last_service_mem;
    bool members, all;
    /* watches the members, everything, the mailbox or the event feed */
    struct watcher main_watcher;
    struct service_watch *follows;
    unsigned follows_n;
    struct mailbox *mailbox;       /* set for a topic stream, which follows nothing else */
    struct event_feed *event_feed; /* set for an event stream */
    struct watcher lookups;        /* event stream: watches for changed services */
    uint64_t changed_index;        /* event stream: `changed` has been sent up to this index */
    const char *end_reason;
    bool ended;
    struct arena mem;
};

static void start_snapshot(struct http_stream *s)
{
    s->snapshot_index = s->hub->directory.index;
    s->begun = s->members_sent = false;
    s->follows_sent = 0;
    s->last_service = (struct bytes){0};
}

static size_t arena_size_for(const struct bytes *names, unsigned n)
{
    size_t size = ARENA_ALIGNED_SIZE(n * sizeof(struct service_watch));

    for (unsigned i = 0; i < n; i++)
        size += ARENA_ALIGNED_SIZE(names[i].len);
    return size;
}

struct http_stream *http_stream_new(struct hub *hub, const struct bytes *names, unsigned names_n,
                                    bool members)
{
    struct http_stream *s = mem_alloc(sizeof(*s));

    s->hub = hub;
    s->all = names_n == 0 && !members;
    s->members = members || s->all;
    /* Exact size, because thousands of streams may be open. */
    arena_reserve(&s->mem, arena_size_for(names, names_n));
    s->follows = arena_array(&s->mem, names_n, sizeof(*s->follows));
    s->follows_n = names_n;
    for (unsigned i = 0; i < names_n; i++)
        s->follows[i].name = arena_bytes(&s->mem, names[i]);
    start_snapshot(s);
    return s;
}

struct http_stream *http_stream_new_topics(struct hub *hub, struct mailbox *mailbox)
{
    struct http_stream *s = mem_alloc(sizeof(*s));

    s->hub = hub;
    s->mailbox = mailbox;
    return s;
}

struct http_stream *http_stream_new_events(struct hub *hub)
{
    struct http_stream *s = mem_alloc(sizeof(*s));

    s->hub = hub;
    s->event_feed = hub->event_feed;
    s->changed_index = hub->directory.index;
    event_feed_follow(s->event_feed);
    return s;
}

static void unwatch_all(struct http_stream *s)
{
    directory_unwatch(&s->main_watcher);
    directory_unwatch(&s->lookups);
    for (unsigned i = 0; i < s->follows_n; i++)
        directory_unwatch(&s->follows[i].watcher);
}

void http_stream_free(struct http_stream *s)
{
    if (!s)
        return;
    unwatch_all(s);
    if (s->mailbox)
        mailbox_free(s->mailbox);
    if (s->event_feed)
        event_feed_unfollow(s->event_feed);
    arena_deinit(&s->last_service_mem);
    arena_deinit(&s->mem);
    mem_free(s);
}

void http_stream_resume(struct http_stream *s, uint64_t position)
{
    const struct directory *d = &s->hub->directory;

    if (s->event_feed) {
        s->position = position;
        return;
    }
    if (position < d->floor || position > d->index)
        return;
    s->position = position;
    s->snapshot_index = 0;
}

void http_stream_set_client(struct http_stream *s, struct exchange *x)
{
    s->exchange = x;
}

void http_stream_end(struct http_stream *s, const char *why)
{
    s->end_reason = why;
}

bool http_stream_has_ended(const struct http_stream *s)
{
    return s->ended;
}

/* ---- messages ---- */

static void open_message(struct http_stream_message *m, const char *name, uint64_t index)
{
    m->name = name;
    m->position = index;
    json_open(&m->json, '{');
    json_put_unsigned(&m->json, "index", index);
}

static void write_service(struct http_stream *s, struct bytes name, uint64_t index,
                          struct http_stream_message *m)
{
    if (!directory_permits(&s->hub->directory, ACCESS_PERMISSION_SEE, OBJECT_KIND_SERVICE, name))
        return;
    open_message(m, "service", index);
    json_put_text(&m->json, "service", name);
    json_name(&m->json, "endpoints");
    show_endpoints(&m->json, directory_read_service(&s->hub->directory, name));
    json_close(&m->json, '}');
}

static void write_members(struct http_stream *s, uint64_t index, struct http_stream_message *m)
{
    open_message(m, "members", index);
    json_name(&m->json, "members");
    show_members(&m->json, &s->hub->directory);
    json_close(&m->json, '}');
}

static void write_marker(const char *name, uint64_t index, struct http_stream_message *m)
{
    open_message(m, name, index);
    json_close(&m->json, '}');
}

static void write_end(struct http_stream *s, struct http_stream_message *m)
{
    m->name = "end";
    m->position = 0;
    json_open(&m->json, '{');
    json_put_string(&m->json, "text", s->end_reason);
    json_close(&m->json, '}');
    s->ended = true;
}

/* ---- snapshot ---- */

/* Continues by name, because the last service sent may have been deleted since. */
static const struct dir_name *next_name(struct http_stream *s)
{
    const struct dir_name *n = directory_name_after(&s->hub->directory, s->last_service);

    if (!n)
        return NULL;
    arena_reset(&s->last_service_mem);
    s->last_service = arena_bytes(&s->last_service_mem, n->name);
    return n;
}

/* Returns false when the snapshot is complete. Its items have no position; only the final `whole` does. */
static bool next_snapshot_item(struct http_stream *s, struct http_stream_message *m)
{
    struct directory *d = &s->hub->directory;
    const struct dir_name *n = NULL;

    if (!s->begun) {
        s->begun = true;
        write_marker("begin", s->snapshot_index, m);
    } else if (s->members && !s->members_sent) {
        s->members_sent = true;
        write_members(s, d->nodes.index, m);
    } else if (s->follows_sent < s->follows_n) {
        struct bytes name = s->follows[s->follows_sent++].name;

        write_service(s, name, directory_resource(d, name)->index, m);
    } else if (s->all && (n = next_name(s)) != NULL) {
        write_service(s, s->last_service, n->resource.index, m);
    } else {
        return false;
    }
    m->position = 0;
    return true;
}

/* ---- changes ---- */

/* Produces the earliest change after the position. */
static bool next_change(struct http_stream *s, struct http_stream_message *m)
{
    struct directory *d = &s->hub->directory;
    uint64_t index = UINT64_MAX;
    struct bytes name = {0};
    const struct dir_name *n = s->all ? directory_changed_after(d, s->position) : NULL;

    if (n) {
        index = n->resource.index;
        name = n->name;
    }
    for (unsigned i = 0; i < s->follows_n; i++) {
        uint64_t at = directory_resource(d, s->follows[i].name)->index;

        if (at <= s->position || at >= index)
            continue;
        index = at;
        name = s->follows[i].name;
    }
    if (s->members && d->nodes.index > s->position && d->nodes.index < index)
        write_members(s, index = d->nodes.index, m);
    else if (index != UINT64_MAX)
        write_service(s, name, index, m);
    else
        return false;
    s->position = index;
    return true;
}

/* Registered endpoints can change without the peer recording an event. */
static bool next_lookup_change(struct http_stream *s, struct http_stream_message *m)
{
    const struct dir_name *n = directory_changed_after(&s->hub->directory, s->changed_index);

    if (!n)
        return false;
    s->changed_index = n->resource.index;
    if (!directory_permits(&s->hub->directory, ACCESS_PERMISSION_SEE, OBJECT_KIND_SERVICE, n->name))
        return true;
    open_message(m, "changed", s->changed_index);
    m->position = 0;
    json_put_text(&m->json, "service", n->name);
    json_close(&m->json, '}');
    return true;
}

/* Produces the next event, or a new `begin` if events after the client's position are no longer available. */
static bool next_event(struct http_stream *s, struct http_stream_message *m)
{
    if (!s->event_feed->synced)
        return false;
    if (!event_feed_covers(s->event_feed, s->position)) {
        s->position = event_feed_position(s->event_feed);
        write_marker("begin", s->position, m);
        return true;
    }
    const struct event_feed_item *item = event_feed_after(s->event_feed, s->position);

    if (!item)
        return next_lookup_change(s, m);
    s->position = item->position;
    if (!directory_permits(&s->hub->directory, ACCESS_PERMISSION_SEE, OBJECT_KIND_CLUSTER,
                           (struct bytes){0}))
        return true;
    m->name = "happened";
    m->position = item->position;
    buf_append(&m->json, item->json.data, item->json.len);
    return true;
}

static bool next_message(struct http_stream *s, struct http_stream_message *m)
{
    if (s->mailbox)
        return mailbox_next(s->mailbox, m);
    if (s->event_feed)
        return next_event(s, m);
    if (!s->snapshot_index)
        return next_change(s, m);
    if (next_snapshot_item(s, m))
        return true;
    s->position = s->snapshot_index;
    s->snapshot_index = 0;
    write_marker("whole", s->position, m);
    return true;
}

/* Skips items that the client may not see. */
static bool next_allowed(struct http_stream *s, struct http_stream_message *m)
{
    enum bearer_problem problem = s->exchange ? http_auth_enter(s->exchange) : BEARER_GOOD;
    const struct authority_subject *who = s->hub->directory.who;
    bool produced = false;

    if (problem)
        s->end_reason = bearer_problem_text(problem);
    else if (who && s->mailbox && !mailbox_is_allowed(s->mailbox, who))
        s->end_reason = "the roles of this token no longer allow these topics";
    m->name = NULL;
    while (!s->end_reason && !m->name && (produced = next_message(s, m)))
        ;
    if (s->exchange)
        http_auth_leave(s->exchange);
    return produced;
}

bool http_stream_next(struct http_stream *s, struct http_stream_message *m)
{
    struct directory *d = &s->hub->directory;

    if (s->ended)
        return false;
    d->read_failed = false;
    bool produced = !s->end_reason && next_allowed(s, m);

    if (d->read_failed) { /* an empty list would wrongly report that there are no endpoints */
        buf_reset(&m->json);
        s->end_reason = "the lookup file of this host cannot be read";
    }
    if (s->end_reason)
        write_end(s, m);
    return produced || s->end_reason;
}

void http_stream_watch(struct http_stream *s, void *owner)
{
    struct directory *d = &s->hub->directory;

    s->main_watcher.owner = owner;
    if (s->mailbox)
        directory_watch(mailbox_resource(s->mailbox), &s->main_watcher);
    if (s->event_feed) {
        s->lookups.owner = owner;
        directory_watch(&s->event_feed->resource, &s->main_watcher);
        directory_watch(&d->any, &s->lookups);
    }
    if (s->members)
        directory_watch(s->all ? &d->any : &d->nodes, &s->main_watcher);
    for (unsigned i = 0; i < s->follows_n; i++) {
        s->follows[i].watcher.owner = owner;
        directory_watch(directory_resource(d, s->follows[i].name), &s->follows[i].watcher);
    }
}

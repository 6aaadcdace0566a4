#include "api/http/http_stream.h"

#include "api/http/http_auth.h"
#include "api/http/messages.h"
#include "api/http/show.h"
#include "api/model/event_feed.h"
#include "lib/base/json_writer.h"
#include "lib/base/mem.h"

struct follow {
    struct watcher watcher;
    struct bytes name;
};

struct http_stream {
    struct hub *hub;
    struct exchange *exchange; /* its permissions apply; NULL: unfiltered */
    uint64_t position;         /* all changes up to this index have been sent */
    uint64_t whole;            /* position after the snapshot in progress; 0: no snapshot */
    bool begun;                /* this and the next three fields track the snapshot's progress */
    bool told_members;
    unsigned told;
    struct bytes at; /* when following all services */
    struct arena at_mem;
    bool members, all;
    struct watcher others; /* watches the members, everything, the mailbox or the event feed */
    struct follow *follows;
    unsigned follows_n;
    struct mailbox *box;           /* set for a topic stream, which follows nothing else */
    struct happenings *happenings; /* set for an event stream */
    struct watcher lookups;        /* event stream: watches for changed services */
    uint64_t changed;              /* event stream: `changed` has been sent up to this index */
    const char *end;
    bool ended;
    struct arena mem;
};

static void tell_all(struct http_stream *s)
{
    s->whole = s->hub->directory.index;
    s->begun = s->told_members = false;
    s->told = 0;
    s->at = (struct bytes){0};
}

static size_t room_of(const struct bytes *names, unsigned n)
{
    size_t room = ARENA_ROOM(n * sizeof(struct follow));

    for (unsigned i = 0; i < n; i++)
        room += ARENA_ROOM(names[i].len);
    return room;
}

struct http_stream *http_stream_new(struct hub *hub, const struct bytes *names, unsigned names_n,
                                    bool members)
{
    struct http_stream *s = mem_alloc(sizeof(*s));

    s->hub = hub;
    s->all = names_n == 0 && !members;
    s->members = members || s->all;
    /* Exact size, because thousands of streams may be open. */
    arena_reserve(&s->mem, room_of(names, names_n));
    s->follows = arena_array(&s->mem, names_n, sizeof(*s->follows));
    s->follows_n = names_n;
    for (unsigned i = 0; i < names_n; i++)
        s->follows[i].name = arena_bytes(&s->mem, names[i]);
    tell_all(s);
    return s;
}

struct http_stream *http_stream_of_messages(struct hub *hub, struct mailbox *box)
{
    struct http_stream *s = mem_alloc(sizeof(*s));

    s->hub = hub;
    s->box = box;
    return s;
}

struct http_stream *http_stream_of_happenings(struct hub *hub)
{
    struct http_stream *s = mem_alloc(sizeof(*s));

    s->hub = hub;
    s->happenings = hub->happenings;
    s->changed = hub->directory.index;
    happenings_follow(s->happenings);
    return s;
}

static void wake_up(struct http_stream *s)
{
    directory_unwatch(&s->others);
    directory_unwatch(&s->lookups);
    for (unsigned i = 0; i < s->follows_n; i++)
        directory_unwatch(&s->follows[i].watcher);
}

void http_stream_free(struct http_stream *s)
{
    if (!s)
        return;
    wake_up(s);
    if (s->box)
        mailbox_free(s->box);
    if (s->happenings)
        happenings_leave(s->happenings);
    arena_deinit(&s->at_mem);
    arena_deinit(&s->mem);
    mem_free(s);
}

void http_stream_resume(struct http_stream *s, uint64_t position)
{
    const struct directory *d = &s->hub->directory;

    if (s->happenings) {
        s->position = position;
        return;
    }
    if (position < d->floor || position > d->index)
        return;
    s->position = position;
    s->whole = 0;
}

void http_stream_for(struct http_stream *s, struct exchange *x)
{
    s->exchange = x;
}

void http_stream_end(struct http_stream *s, const char *why)
{
    s->end = why;
}

bool http_stream_has_ended(const struct http_stream *s)
{
    return s->ended;
}

/* ---- messages ---- */

static void open(struct http_stream_message *m, const char *name, uint64_t index)
{
    m->name = name;
    m->position = index;
    json_open(&m->json, '{');
    json_unsigned_of(&m->json, "index", index);
}

static void tell_service(struct http_stream *s, struct bytes name, uint64_t index,
                         struct http_stream_message *m)
{
    if (!directory_shows(&s->hub->directory, ACCESS_RIGHT_SEE, OBJECT_KIND_SERVICE, name))
        return;
    open(m, "service", index);
    json_text_of(&m->json, "service", name);
    json_name(&m->json, "endpoints");
    show_endpoints(&m->json, directory_service(&s->hub->directory, name));
    json_close(&m->json, '}');
}

static void tell_members(struct http_stream *s, uint64_t index, struct http_stream_message *m)
{
    open(m, "members", index);
    json_name(&m->json, "members");
    show_members(&m->json, &s->hub->directory);
    json_close(&m->json, '}');
}

static void tell_mark(const char *name, uint64_t index, struct http_stream_message *m)
{
    open(m, name, index);
    json_close(&m->json, '}');
}

static void tell_end(struct http_stream *s, struct http_stream_message *m)
{
    m->name = "end";
    m->position = 0;
    json_open(&m->json, '{');
    json_string_of(&m->json, "text", s->end);
    json_close(&m->json, '}');
    s->ended = true;
}

/* ---- snapshot ---- */

/* Continues by name, because the last service sent may have been deleted since. */
static const struct dir_name *next_name(struct http_stream *s)
{
    const struct dir_name *n = directory_name_after(&s->hub->directory, s->at);

    if (!n)
        return NULL;
    arena_reset(&s->at_mem);
    s->at = arena_bytes(&s->at_mem, n->name);
    return n;
}

/* Returns false when the snapshot is complete. Its items have no position; only the final `whole` does. */
static bool next_of_all(struct http_stream *s, struct http_stream_message *m)
{
    struct directory *d = &s->hub->directory;
    const struct dir_name *n = NULL;

    if (!s->begun) {
        s->begun = true;
        tell_mark("begin", s->whole, m);
    } else if (s->members && !s->told_members) {
        s->told_members = true;
        tell_members(s, d->nodes.index, m);
    } else if (s->told < s->follows_n) {
        struct bytes name = s->follows[s->told++].name;

        tell_service(s, name, directory_resource(d, name)->index, m);
    } else if (s->all && (n = next_name(s)) != NULL) {
        tell_service(s, s->at, n->resource.index, m);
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
        tell_members(s, index = d->nodes.index, m);
    else if (index != UINT64_MAX)
        tell_service(s, name, index, m);
    else
        return false;
    s->position = index;
    return true;
}

/* Registered endpoints can change without the peer recording an event. */
static bool next_changed(struct http_stream *s, struct http_stream_message *m)
{
    const struct dir_name *n = directory_changed_after(&s->hub->directory, s->changed);

    if (!n)
        return false;
    s->changed = n->resource.index;
    if (!directory_shows(&s->hub->directory, ACCESS_RIGHT_SEE, OBJECT_KIND_SERVICE, n->name))
        return true;
    open(m, "changed", s->changed);
    m->position = 0;
    json_text_of(&m->json, "service", n->name);
    json_close(&m->json, '}');
    return true;
}

/* Produces the next event, or a new `begin` if events after the client's position are no longer available. */
static bool next_happening(struct http_stream *s, struct http_stream_message *m)
{
    if (!s->happenings->known)
        return false;
    if (!happenings_reaches(s->happenings, s->position)) {
        s->position = happenings_position(s->happenings);
        tell_mark("begin", s->position, m);
        return true;
    }
    const struct happening *item = happenings_after(s->happenings, s->position);

    if (!item)
        return next_changed(s, m);
    s->position = item->position;
    if (!directory_shows(&s->hub->directory, ACCESS_RIGHT_SEE, OBJECT_KIND_CLUSTER,
                         (struct bytes){0}))
        return true;
    m->name = "happened";
    m->position = item->position;
    buf_append(&m->json, item->json.data, item->json.len);
    return true;
}

static bool next(struct http_stream *s, struct http_stream_message *m)
{
    if (s->box)
        return mailbox_next(s->box, m);
    if (s->happenings)
        return next_happening(s, m);
    if (!s->whole)
        return next_change(s, m);
    if (next_of_all(s, m))
        return true;
    s->position = s->whole;
    s->whole = 0;
    tell_mark("whole", s->position, m);
    return true;
}

/* Skips items that the client may not see. */
static bool next_allowed(struct http_stream *s, struct http_stream_message *m)
{
    enum bearer_problem problem = s->exchange ? http_auth_enter(s->exchange) : BEARER_GOOD;
    const struct authority_subject *who = s->hub->directory.who;
    bool some = false;

    if (problem)
        s->end = bearer_problem_text(problem);
    else if (who && s->box && !mailbox_is_allowed(s->box, who))
        s->end = "the roles of this token no longer allow these topics";
    m->name = NULL;
    while (!s->end && !m->name && (some = next(s, m)))
        ;
    if (s->exchange)
        http_auth_leave(s->exchange);
    return some;
}

bool http_stream_next(struct http_stream *s, struct http_stream_message *m)
{
    struct directory *d = &s->hub->directory;

    if (s->ended)
        return false;
    d->torn = false;
    bool some = !s->end && next_allowed(s, m);

    if (d->torn) { /* an empty list would wrongly report that there are no endpoints */
        buf_reset(&m->json);
        s->end = "the lookup file of this host cannot be read";
    }
    if (s->end)
        tell_end(s, m);
    return some || s->end;
}

void http_stream_sleep(struct http_stream *s, void *owner)
{
    struct directory *d = &s->hub->directory;

    s->others.owner = owner;
    if (s->box)
        directory_watch(mailbox_news(s->box), &s->others);
    if (s->happenings) {
        s->lookups.owner = owner;
        directory_watch(&s->happenings->any, &s->others);
        directory_watch(&d->any, &s->lookups);
    }
    if (s->members)
        directory_watch(s->all ? &d->any : &d->nodes, &s->others);
    for (unsigned i = 0; i < s->follows_n; i++) {
        s->follows[i].watcher.owner = owner;
        directory_watch(directory_resource(d, s->follows[i].name), &s->follows[i].watcher);
    }
}

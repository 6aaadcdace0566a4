#include "api/model/event_feed.h"

#include "api/http/ask.h"
#include "formats/view/reply_fields.h"
#include "lib/base/mem.h"

#define WITHIN_US (10 * KITH_SEC)

void happenings_init(struct happenings *n, struct hub *hub)
{
    *n = (struct happenings){.hub = hub, .base = hub->directory.index};
    TAILQ_INIT(&n->items);
}

static void drop_oldest(struct happenings *n)
{
    struct happening *item = TAILQ_FIRST(&n->items);

    TAILQ_REMOVE(&n->items, item, others);
    n->kept--;
    buf_deinit(&item->json);
    mem_free(item);
}

void happenings_deinit(struct happenings *n)
{
    while (n->kept)
        drop_oldest(n);
}

void happenings_follow(struct happenings *n)
{
    n->followers++;
    n->next_us = n->hub->now_us;
}

void happenings_leave(struct happenings *n)
{
    n->followers--;
}

/* ---- polling ---- */

kith_time happenings_deadline(const struct happenings *n)
{
    return n->followers ? n->next_us : KITH_NEVER;
}

void happenings_run(struct happenings *n)
{
    struct get_events request = {.after = n->last};
    struct buf out = {0};

    if (!n->followers || !n->ask || n->hub->now_us < n->next_us)
        return;
    if (!n->known) { /* fetch only the current position */
        request.newest = true;
        request.limit = 1;
    }
    get_events_encode(&out, &request);
    n->asked = ask_send(n->ask, WIRE_GET_EVENTS, buf_bytes(&out), WITHIN_US);
    /* A response reschedules the poll. If the request is lost, it is repeated after the timeout. */
    n->next_us = n->hub->now_us + (n->asked ? WITHIN_US : HAPPENINGS_EVERY_US);
    buf_deinit(&out);
}

static int append(const char *data, size_t len, void *out)
{
    buf_append(out, data, len);
    return 0;
}

static void add(struct happenings *n, const struct event_info *e)
{
    json_t *json = columns_object(reply_fields_of(WIRE_EVENTS)->columns, e);
    struct happening *item = mem_alloc(sizeof(*item));

    item->position = n->base + e->position;
    json_dump_callback(json, append, &item->json, JSON_COMPACT);
    json_decref(json);
    TAILQ_INSERT_TAIL(&n->items, item, others);
    if (++n->kept > HAPPENINGS_KEPT)
        drop_oldest(n);
}

static void take(struct happenings *n, const struct events *answer)
{
    /* The peer dropped events before they were polled. Clear the buffer, so that it has no gap. */
    while (n->kept && answer->events_n && answer->events[0].position > n->last + 1)
        drop_oldest(n);
    for (uint32_t i = 0; i < answer->events_n; i++) {
        n->last = answer->events[i].position;
        if (n->known)
            add(n, &answer->events[i]);
    }
    if (answer->events_n || !n->known)
        directory_wake(&n->hub->directory, &n->any);
    n->known = true;
}

bool happenings_take(struct happenings *n, uint64_t number, enum wire_kind kind,
                     struct bytes payload)
{
    struct arena mem = {0};
    struct events answer;
    struct wire_error err;

    if (!n->asked || number != n->asked)
        return false;
    n->asked = 0;
    n->next_us = n->hub->now_us + HAPPENINGS_EVERY_US;
    if (kind == WIRE_EVENTS && events_decode(&answer, payload, &mem, &err) == 0)
        take(n, &answer);
    arena_deinit(&mem);
    return true;
}

/* ---- reading ---- */

uint64_t happenings_position(const struct happenings *n)
{
    return n->base + n->last;
}

bool happenings_reaches(const struct happenings *n, uint64_t position)
{
    const struct happening *first = TAILQ_FIRST(&n->items);
    uint64_t oldest = first ? first->position : happenings_position(n) + 1;

    return position + 1 >= oldest && position <= happenings_position(n);
}

const struct happening *happenings_after(const struct happenings *n, uint64_t position)
{
    const struct happening *found = NULL, *item = TAILQ_LAST(&n->items, happening_list);

    while (item && item->position > position) { /* followers are usually near the end */
        found = item;
        item = TAILQ_PREV(item, happening_list, others);
    }
    return found;
}

#include "api/model/event_feed.h"

#include "api/http/peer_rpc.h"
#include "formats/view/reply_fields.h"
#include "lib/base/mem.h"

#define POLL_TIMEOUT_US (10 * KITH_SEC)

void event_feed_init(struct event_feed *feed, struct hub *hub)
{
    *feed = (struct event_feed){.hub = hub, .base = hub->directory.index};
    TAILQ_INIT(&feed->items);
}

static void drop_oldest(struct event_feed *feed)
{
    struct event_feed_item *item = TAILQ_FIRST(&feed->items);

    TAILQ_REMOVE(&feed->items, item, link);
    feed->count--;
    buf_deinit(&item->json);
    mem_free(item);
}

void event_feed_deinit(struct event_feed *feed)
{
    while (feed->count)
        drop_oldest(feed);
}

void event_feed_follow(struct event_feed *feed)
{
    feed->followers++;
    feed->next_poll_us = feed->hub->now_us;
}

void event_feed_unfollow(struct event_feed *feed)
{
    feed->followers--;
}

/* ---- polling ---- */

kith_time event_feed_deadline(const struct event_feed *feed)
{
    return feed->followers ? feed->next_poll_us : KITH_NEVER;
}

void event_feed_poll(struct event_feed *feed)
{
    struct get_events request = {.after = feed->last_number};
    struct buf out = {0};

    if (!feed->followers || !feed->rpc || feed->hub->now_us < feed->next_poll_us)
        return;
    if (!feed->synced) { /* fetch only the current position */
        request.newest = true;
        request.limit = 1;
    }
    get_events_encode(&out, &request);
    feed->pending = peer_rpc_send(feed->rpc, WIRE_GET_EVENTS, buf_bytes(&out), POLL_TIMEOUT_US);
    /* A response reschedules the poll. If the request is lost, it is repeated after the timeout. */
    feed->next_poll_us = feed->hub->now_us + (feed->pending ? POLL_TIMEOUT_US : EVENT_FEED_POLL_US);
    buf_deinit(&out);
}

static int append_json_chunk(const char *data, size_t len, void *out)
{
    buf_append(out, data, len);
    return 0;
}

static void add_event(struct event_feed *feed, const struct event_info *e)
{
    json_t *json = columns_to_json(reply_fields_of(WIRE_EVENTS)->columns, e);
    struct event_feed_item *item = mem_alloc(sizeof(*item));

    item->position = feed->base + e->position;
    json_dump_callback(json, append_json_chunk, &item->json, JSON_COMPACT);
    json_decref(json);
    TAILQ_INSERT_TAIL(&feed->items, item, link);
    if (++feed->count > EVENT_FEED_MAX)
        drop_oldest(feed);
}

static void apply_events(struct event_feed *feed, const struct events *response)
{
    /* The peer dropped events before they were polled. Clear the buffer, so that it has no gap. */
    while (feed->count && response->events_n &&
           response->events[0].position > feed->last_number + 1)
        drop_oldest(feed);
    for (uint32_t i = 0; i < response->events_n; i++) {
        feed->last_number = response->events[i].position;
        if (feed->synced)
            add_event(feed, &response->events[i]);
    }
    if (response->events_n || !feed->synced)
        directory_wake(&feed->hub->directory, &feed->resource);
    feed->synced = true;
}

bool event_feed_receive(struct event_feed *feed, uint64_t number, enum wire_kind kind,
                        struct bytes payload)
{
    struct arena mem = {0};
    struct events response;
    struct wire_error err;

    if (!feed->pending || number != feed->pending)
        return false;
    feed->pending = 0;
    feed->next_poll_us = feed->hub->now_us + EVENT_FEED_POLL_US;
    if (kind == WIRE_EVENTS && events_decode(&response, payload, &mem, &err) == 0)
        apply_events(feed, &response);
    arena_deinit(&mem);
    return true;
}

/* ---- reading ---- */

uint64_t event_feed_position(const struct event_feed *feed)
{
    return feed->base + feed->last_number;
}

bool event_feed_covers(const struct event_feed *feed, uint64_t position)
{
    const struct event_feed_item *first = TAILQ_FIRST(&feed->items);
    uint64_t oldest = first ? first->position : event_feed_position(feed) + 1;

    return position + 1 >= oldest && position <= event_feed_position(feed);
}

const struct event_feed_item *event_feed_after(const struct event_feed *feed, uint64_t position)
{
    const struct event_feed_item *found = NULL, *item = TAILQ_LAST(&feed->items, event_feed_items);

    while (item && item->position > position) { /* followers are usually near the end */
        found = item;
        item = TAILQ_PREV(item, event_feed_items, link);
    }
    return found;
}

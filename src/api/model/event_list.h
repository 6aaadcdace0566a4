#ifndef KITH_HTTP_EVENT_LIST_H
#define KITH_HTTP_EVENT_LIST_H
/*
 * The latest EVENTS_MAX events that this host received, for /v1/event/list, in memory only and in order of arrival.
 * Events are messages of a topic (core/gossip/topics/topics.h): each arrives at most once, and those sent while this
 * host was away are lost. Pure; single-threaded.
 *
 * The whole list is one resource, and the events of each name are another. An index changes when an event arrives or is
 * evicted. A name is watched from its first query, up to EVENTS_NAMES_MAX names. The least recently queried name
 * without waiters is evicted, and gets a new index if it is watched again.
 */
#include "api/model/directory.h"

#define EVENTS_MAX       256u /* the same limit as in Consul */
#define EVENTS_NAMES_MAX 256u

struct event_seen {
    TAILQ_ENTRY(event_seen) link;
    struct user_event event; /* allocated in `mem` */
    uint64_t index;          /* the list's index on arrival */
    struct arena mem;
};

struct event_name;

TAILQ_HEAD(event_seen_list, event_seen);
TAILQ_HEAD(event_names, event_name);

struct event_list {
    struct directory *directory; /* supplies indexes, and wakes watchers */
    struct event_seen_list seen; /* oldest first */
    struct event_names names;    /* least recently queried first */
    uint32_t seen_n, names_n;
    struct resource all;
};

void event_list_init(struct event_list *list, struct directory *directory);
void event_list_deinit(struct event_list *list); /* no watchers may remain */

/* Copies the event. */
void event_list_add(struct event_list *list, const struct user_event *event);

/* Returns the resource of one event name, or of all events if `name` is empty. It is valid until the next call, or
 * for as long as it has watchers. */
struct resource *event_list_resource(struct event_list *list, struct bytes name);

/* Substring match, optionally anchored by ^ and $. An empty filter matches everything. */
bool event_match(struct bytes filter, struct bytes text);
/* Whether event_match() supports the filter. Consul accepts any regular expression, but Kith only literals and
 * anchors. */
bool event_filter_is_valid(struct bytes filter);

#endif

#include "api/model/event_list.h"

#include "lib/base/mem.h"

#include <ctype.h>
#include <string.h>

struct event_name {
    TAILQ_ENTRY(event_name) by_use;
    struct bytes name; /* stored after the struct */
    struct resource resource;
};

void event_list_init(struct event_list *list, struct directory *directory)
{
    *list = (struct event_list){.directory = directory, .all = {.index = directory->index}};
    TAILQ_INIT(&list->seen);
    TAILQ_INIT(&list->names);
}

static void drop_oldest(struct event_list *list)
{
    struct event_seen *s = TAILQ_FIRST(&list->seen);

    TAILQ_REMOVE(&list->seen, s, link);
    list->seen_n--;
    arena_deinit(&s->mem);
    mem_free(s);
}

static void drop_name(struct event_list *list, struct event_name *n)
{
    TAILQ_REMOVE(&list->names, n, by_use);
    list->names_n--;
    mem_free(n);
}

void event_list_deinit(struct event_list *list)
{
    while (list->seen_n)
        drop_oldest(list);
    while (list->names_n)
        drop_name(list, TAILQ_FIRST(&list->names));
}

/* ---- names ---- */

static struct event_name *find_name(const struct event_list *list, struct bytes name)
{
    struct event_name *n;

    TAILQ_FOREACH(n, &list->names, by_use)
    {
        if (bytes_equal(n->name, name))
            return n;
    }
    return NULL;
}

static void evict_names(struct event_list *list)
{
    struct event_name *n, *next;

    for (n = TAILQ_FIRST(&list->names); n && list->names_n >= EVENTS_NAMES_MAX; n = next) {
        next = TAILQ_NEXT(n, by_use);
        if (LIST_EMPTY(&n->resource.watchers))
            drop_name(list, n);
    }
}

static struct event_name *add_name(struct event_list *list, struct bytes name)
{
    struct event_name *n = mem_alloc(sizeof(*n) + name.len);

    memcpy(n + 1, name.data, name.len);
    n->name = bytes_of(n + 1, name.len);
    n->resource.index = ++list->directory->index;
    list->names_n++;
    return n;
}

struct resource *event_list_resource(struct event_list *list, struct bytes name)
{
    if (!name.len)
        return &list->all;
    struct event_name *n = find_name(list, name);

    if (n) {
        TAILQ_REMOVE(&list->names, n, by_use);
    } else {
        evict_names(list);
        n = add_name(list, name);
    }
    TAILQ_INSERT_TAIL(&list->names, n, by_use);
    return &n->resource;
}

/* ---- adding events ---- */

static void bump_name_index(struct event_list *list, struct bytes name)
{
    struct event_name *n = find_name(list, name);

    if (n)
        directory_bump_index(list->directory, &n->resource);
}

void event_list_add(struct event_list *list, const struct user_event *event)
{
    struct event_seen *s = mem_alloc(sizeof(*s));

    s->event = (struct user_event){.id = event->id,
                                   .name = arena_bytes(&s->mem, event->name),
                                   .payload = arena_bytes(&s->mem, event->payload),
                                   .node_filter = arena_bytes(&s->mem, event->node_filter),
                                   .service_filter = arena_bytes(&s->mem, event->service_filter),
                                   .tag_filter = arena_bytes(&s->mem, event->tag_filter)};
    TAILQ_INSERT_TAIL(&list->seen, s, link);
    list->seen_n++;
    if (list->seen_n > EVENTS_MAX) {
        struct event_seen *oldest = TAILQ_FIRST(&list->seen);

        if (!bytes_equal(oldest->event.name, event->name))
            bump_name_index(list, oldest->event.name);
        drop_oldest(list);
    }
    bump_name_index(list, event->name);
    directory_bump_index(list->directory, &list->all);
    s->index = list->all.index;
}

/* ---- filters ---- */

static bool is_plain(uint8_t c)
{
    return isalnum(c) || c == '-' || c == '_' || c == ' ' || c == '/' || c == ':';
}

static struct bytes strip_anchors(struct bytes filter, bool *ret_begin, bool *ret_end)
{
    *ret_begin = filter.len && filter.data[0] == '^';
    filter = bytes_of(filter.data + *ret_begin, filter.len - *ret_begin);
    *ret_end = filter.len && filter.data[filter.len - 1] == '$';
    return bytes_of(filter.data, filter.len - *ret_end);
}

bool event_filter_is_valid(struct bytes filter)
{
    bool begin, end;
    struct bytes text = strip_anchors(filter, &begin, &end);

    for (size_t i = 0; i < text.len; i++) {
        if (!is_plain(text.data[i]))
            return false;
    }
    return true;
}

bool event_match(struct bytes filter, struct bytes text)
{
    bool begin, end;
    struct bytes want = strip_anchors(filter, &begin, &end);

    if (want.len > text.len)
        return false;
    for (size_t i = begin || !end ? 0 : text.len - want.len; i + want.len <= text.len; i++) {
        bool here = bytes_equal(bytes_of(text.data + i, want.len), want);

        if (here && (!end || i + want.len == text.len))
            return true;
        if (begin)
            break;
    }
    return false;
}

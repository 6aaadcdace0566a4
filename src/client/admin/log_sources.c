#include "client/admin/log_sources.h"

#include "client/connection/older_daemon.h"
#include "core/wire/frame.h"
#include "lib/base/mem.h"

#include <string.h>

void log_sources_deinit(struct log_sources *s)
{
    for (size_t i = 0; i < s->count; i++)
        log_feed_deinit(&s->items[i].feed);
    mem_free(s->items);
    buf_deinit(&s->seen);
    arena_deinit(&s->mem);
}

/* Returns NULL on any failure, without reporting it. */
static const void *try_request(struct connection *conn, enum wire_kind kind, const void *request,
                               enum wire_kind expected)
{
    struct wire_error err;

    if (wire_check(frame_kind(kind)->type, request, &err))
        return NULL;
    return connection_query(conn, kind, request, expected,
                            connection_timeout_ms(conn, CONN_TIMEOUT_MS));
}

static const struct instances *list_instances(struct connection *conn, const char *service,
                                              bool all)
{
    return try_request(conn, WIRE_GET_INSTANCES, &(struct get_instances){bytes_str(service), all},
                       WIRE_INSTANCES);
}

static bool has_source(const struct log_sources *s, const struct ulid *id)
{
    for (size_t i = 0; i < s->count; i++) {
        if (ulid_equal(&s->items[i].info.instance, id))
            return true;
    }
    return false;
}

static struct log_source *add_source(struct log_sources *s, struct log_info info)
{
    s->items = mem_grow(s->items, s->count + 1, sizeof(*s->items));
    struct log_source *source = &s->items[s->count++];

    info.service = arena_bytes(&s->mem, info.service);
    info.slot = arena_bytes(&s->mem, info.slot);
    info.node_name = arena_bytes(&s->mem, info.node_name);
    *source = (struct log_source){.info = info,
                                  .feed = {.host = info.node_name, .instance = info.instance}};
    return source;
}

static void add_instance(struct log_sources *s, const struct instance_info *i)
{
    if (has_source(s, &i->id))
        return;
    struct log_source *source = add_source(s, (struct log_info){.instance = i->id,
                                                                .service = i->service,
                                                                .slot = i->slot,
                                                                .node_name = i->node_name});

    if (i->state == INSTANCE_STATE_PENDING)
        source->pending_reason = arena_bytes(&s->mem, i->reason);
}

static void add_instances(struct log_sources *s, const struct instances *list)
{
    for (uint32_t i = 0; list && i < list->instances_n; i++)
        add_instance(s, &list->instances[i]);
}

static void warn_of_unsearched(struct log_sources *s, const struct log_list *list, const char *word)
{
    for (uint32_t i = 0; i < list->missing_n; i++)
        kith_progress("warning: " BYTES_FMT " " BYTES_FMT ": output of %s may be missing",
                      BYTES_ARG(list->missing[i].key), BYTES_ARG(list->missing[i].value), word);
    if (list->missing_hosts > list->missing_n)
        kith_progress("warning: %u more hosts could not be searched",
                      list->missing_hosts - list->missing_n);
    if (list->omitted)
        kith_progress("warning: the %u oldest instances of %s are omitted: name a slot",
                      list->omitted, word);
    s->incomplete |= list->missing_hosts || list->omitted;
}

/* Adds the logs that the hosts store. Returns their list, or NULL if the request failed or is unsupported. */
static const struct log_list *add_stored(struct connection *conn, struct log_sources *s,
                                         const char *word)
{
    const struct log_list *list =
        older_daemon_find(conn, connection_timeout_ms(conn, CONN_TIMEOUT_MS))
            ? NULL
            : try_request(conn, WIRE_LIST_LOGS, &(struct list_logs){bytes_str(word), s->stack},
                          WIRE_LOG_LIST);

    for (uint32_t i = list ? list->logs_n : 0; i-- > 0;) {
        const struct log_info *log = &list->logs[i];

        if (has_source(s, &log->instance) || (s->until_ms && log->first_ms > s->until_ms) ||
            (!log->running && log->last_ms < s->since_ms))
            continue;
        struct log_source *source = add_source(s, *log);

        source->exited = !log->running;
        source->feed.request = (struct get_logs){
            .node = log->node, .service = source->info.service, .stack = s->stack};
    }
    if (list)
        warn_of_unsearched(s, list, word);
    return list;
}

/* Adds a placeholder, whose fetch gets the host's explanation of why nothing matched. */
static void add_unresolved(struct log_sources *s, const char *word)
{
    struct log_source *source = add_source(s, (struct log_info){.service = bytes_str(word)});

    source->unresolved = true;
    source->feed.request.instance = source->info.service;
}

static void resolve_service(struct connection *conn, struct log_sources *s, const char *word,
                            const struct instances *current)
{
    const struct instances *all = list_instances(conn, word, /* all= */ true);
    bool has_instances = current->instances_n || (all && all->instances_n);

    for (uint32_t i = 0; all && i < all->instances_n; i++)
        buf_append(&s->seen, &all->instances[i].id, sizeof(struct ulid));
    add_instances(s, current);
    bool stored = (s->with_exited || !has_instances) && add_stored(conn, s, word);

    if (!stored && !has_instances &&
        !older_daemon_find(conn, connection_timeout_ms(conn, CONN_TIMEOUT_MS))) {
        add_unresolved(s, word); /* lists omit the instances that the caller may not see */
        return;
    }
    s->has_services = true;
    if (!stored && s->with_exited) {
        kith_progress(
            "warning: the host cannot list the former instances of %s: it may run an earlier release",
            word);
        s->incomplete = true;
    }
    if (!stored && (s->with_exited || !current->instances_n))
        add_instances(s, all);
}

/* Resolves a slot, an id or an id prefix among the instances in the cluster state. */
static bool add_listed(struct connection *conn, struct log_sources *s, const char *word)
{
    const struct logs *probe =
        try_request(conn, WIRE_GET_LOGS,
                    &(struct get_logs){.instance = bytes_str(word), .tail_bytes = 1}, WIRE_LOGS);
    const struct instances *all = probe ? list_instances(conn, "", /* all= */ true) : NULL;

    for (uint32_t i = 0; all && i < all->instances_n; i++) {
        if (ulid_equal(&all->instances[i].id, &probe->instance))
            add_instance(s, &all->instances[i]);
    }
    if (probe && !has_source(s, &probe->instance))
        add_source(s, (struct log_info){.instance = probe->instance});
    return probe != NULL;
}

static void resolve_word(struct connection *conn, struct log_sources *s, const char *word)
{
    const struct instances *current = list_instances(conn, word, /* all= */ false);

    if (current) {
        resolve_service(conn, s, word, current);
        return;
    }
    bool listed = add_listed(conn, s, word);
    const struct log_list *stored =
        !listed || (s->with_exited && strchr(word, '/')) ? add_stored(conn, s, word) : NULL;

    if (!listed && !(stored && stored->logs_n))
        add_unresolved(s, word);
}

void log_sources_find(struct connection *conn, struct log_sources *s)
{
    for (uint32_t i = 0; i < s->words_n; i++) {
        arena_reset(conn->mem);
        resolve_word(conn, s, s->words[i]);
    }
}

static bool was_seen(const struct log_sources *s, const struct instance_info *i)
{
    for (size_t at = 0; at < s->seen.len; at += sizeof(i->id)) {
        if (memcmp(s->seen.data + at, &i->id, sizeof(i->id)) == 0)
            return true;
    }
    return false;
}

void log_sources_update(struct connection *conn, struct log_sources *s)
{
    for (uint32_t w = 0; w < s->words_n; w++) {
        arena_reset(conn->mem);
        add_instances(s, list_instances(conn, s->words[w], /* all= */ false));
        const struct instances *all = list_instances(conn, s->words[w], /* all= */ true);

        for (uint32_t i = 0; all && i < all->instances_n; i++) {
            if (!was_seen(s, &all->instances[i]))
                add_instance(s, &all->instances[i]);
        }
    }
}

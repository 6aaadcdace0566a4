#include "model_bus.h"

#include "lib/base/mem.h"
#include "lib/base/subject.h"

#include <string.h>

static void free_stream(struct model_stream *s)
{
    mem_free(s->messages);
    mem_free(s->ids);
}

void model_bus_deinit(struct model_bus *b)
{
    for (struct model_stream *s = b->streams; s; s = s->next)
        free_stream(s);
    arena_deinit(&b->mem);
}

struct model_stream *model_bus_stream(const struct model_bus *b, const char *name)
{
    struct model_stream *s = b->streams;

    while (s && strcmp(s->name, name) != 0)
        s = s->next;
    return s;
}

/* RFC 3339 without the zeros at the end of the fraction, as the servers write it. */
static char *next_time(struct model_bus *b)
{
    char *text =
        arena_printf(&b->mem, "2026-01-01T00:00:00.%09lluZ", (unsigned long long)++b->changes);

    for (char *end = strchr(text, 'Z'); end[-1] == '0'; end--)
        memcpy(end - 1, "Z", 2);
    return text;
}

/* ---- streams ---- */

static void configure(struct model_bus *b, struct model_stream *s, const struct stream_change *c)
{
    struct bytes *subjects = arena_array(&b->mem, c->config->subjects_n, sizeof(*subjects));

    for (uint32_t i = 0; i < c->config->subjects_n; i++)
        subjects[i] = arena_bytes(&b->mem, c->config->subjects[i]);
    s->info.config = *c->config;
    s->info.config.subjects = subjects;
    s->info.config.consumers = NULL;
    s->info.config.consumers_n = 0;
    s->info.queue = c->queue;
    s->info.closed = false;
    s->info.ours = c->owner != NULL;
    if (c->owner) {
        s->info.kind = c->owner->kind;
        s->info.cluster = c->owner->cluster;
        s->info.origin = arena_str(&b->mem, bytes_str(c->owner->origin));
        s->info.realm = arena_str(&b->mem, bytes_str(c->owner->realm));
    }
}

static void create_stream(struct model_bus *b, const struct stream_change *c)
{
    struct model_stream *s = arena_alloc(&b->mem, sizeof(*s));

    s->name = arena_str(&b->mem, bytes_str(c->stream));
    s->info.origin = next_time(b);
    s->last_per_subject = c->kind == STREAM_CREATE_METADATA;
    configure(b, s, c);
    s->next = b->streams;
    b->streams = s;
}

static void delete_stream(struct model_bus *b, struct model_stream *s)
{
    struct model_stream **at = &b->streams;

    while (*at != s)
        at = &(*at)->next;
    *at = s->next;
    free_stream(s);
}

static void add_workers(struct model_bus *b, struct model_stream *s,
                        const struct replication_consumer *w)
{
    for (uint64_t i = 0; i < s->info.consumers; i++) {
        if (bytes_equal(s->workers[i].name, w->name))
            return;
    }
    s->workers[s->info.consumers++] = (struct replication_consumer){
        .name = arena_bytes(&b->mem, w->name), .max_deliveries = w->max_deliveries};
}

const char *model_bus_change(struct model_bus *b, const struct stream_change *c)
{
    struct model_stream *s = model_bus_stream(b, c->stream);
    bool creates = c->kind == STREAM_CREATE || c->kind == STREAM_CREATE_METADATA;

    if (creates != !s)
        return s ? "stream name already in use" : "stream not found";
    b->changes++;
    if (creates)
        create_stream(b, c);
    else if (c->kind == STREAM_UPDATE)
        configure(b, s, c);
    else if (c->kind == STREAM_ADD_WORKERS)
        add_workers(b, s, c->workers);
    else if (c->kind == STREAM_DELETE)
        delete_stream(b, s);
    else
        s->info.closed = c->kind == STREAM_CLOSE;
    return NULL;
}

struct stream_info model_stream_info(const struct model_stream *s)
{
    struct stream_info ret = s->info;

    ret.messages = s->messages_n;
    if (s->messages_n)
        ret.first_seq = s->messages[0].letter.seq;
    else if (ret.last_seq)
        ret.first_seq = ret.last_seq + 1;
    return ret;
}

/* ---- messages ---- */

const struct model_message *model_stream_next(const struct model_stream *s, uint64_t seq)
{
    for (size_t i = 0; i < s->messages_n; i++) {
        if (s->messages[i].letter.seq >= seq)
            return &s->messages[i];
    }
    return NULL;
}

void model_bus_delete(struct model_bus *b, struct model_stream *s, uint64_t seq)
{
    size_t left = 0;

    for (size_t i = 0; i < s->messages_n; i++) {
        if (s->messages[i].letter.seq != seq)
            s->messages[left++] = s->messages[i];
    }
    s->messages_n = left;
    b->changes++;
}

static struct model_stream *stream_for(const struct model_bus *b, struct bytes subject)
{
    for (struct model_stream *s = b->streams; s; s = s->next) {
        for (uint32_t i = 0; !s->info.closed && i < s->info.config.subjects_n; i++) {
            if (subject_matches(s->info.config.subjects[i], subject))
                return s;
        }
    }
    return NULL;
}

static bool knows_id(const struct model_stream *s, struct bytes id)
{
    for (size_t i = 0; i < s->ids_n; i++) {
        if (bytes_equal(s->ids[i], id))
            return true;
    }
    return false;
}

static void append_message(struct model_bus *b, struct model_stream *s, struct nats_message m)
{
    struct model_message stored = {.letter = {.seq = ++s->info.last_seq,
                                              .subject = arena_bytes(&b->mem, m.subject),
                                              .headers = arena_bytes(&b->mem, m.headers),
                                              .payload = arena_bytes(&b->mem, m.payload),
                                              .time = bytes_str(next_time(b))}};

    if (!nats_number_read(&stored.number, m.payload))
        stored.number = 0;
    for (size_t i = 0; s->last_per_subject && i < s->messages_n; i++) {
        if (bytes_equal(s->messages[i].letter.subject, m.subject))
            model_bus_delete(b, s, s->messages[i].letter.seq);
    }
    s->messages = mem_grow(s->messages, s->messages_n + 1, sizeof(*s->messages));
    s->messages[s->messages_n++] = stored;
}

enum publish_outcome model_bus_publish(struct model_bus *b, struct nats_message m)
{
    struct model_stream *s = stream_for(b, m.subject);
    struct bytes id = nats_frame_header(m.headers, "Nats-Msg-Id");
    uint64_t expected;

    if (!s)
        return PUBLISH_UNKNOWN;
    if (id.len && knows_id(s, id))
        return PUBLISH_STORED;
    if (nats_number_read(&expected, nats_frame_header(m.headers, "Nats-Expected-Last-Sequence")) &&
        expected != s->info.last_seq)
        return PUBLISH_REFUSED;
    if (s->info.queue && s->info.config.messages_max > 0 &&
        s->messages_n >= (size_t)s->info.config.messages_max)
        return PUBLISH_REFUSED;
    if (id.len && !b->forgets_ids) {
        s->ids = mem_grow(s->ids, s->ids_n + 1, sizeof(*s->ids));
        s->ids[s->ids_n++] = arena_bytes(&b->mem, id);
    }
    append_message(b, s, m);
    return PUBLISH_STORED;
}

/* The configuration of the replicator's streams. Only subjects and limits are taken
 * from another cluster. */
#include "addons/bus/replicator/replicator_internal.h"
#include "lib/base/subject.h"

int replicator_get_info(struct replicator *r, const char *stream, struct stream_info *ret)
{
    return r->io.get_stream(r->io.context, stream, ret, &r->mem);
}

static bool change_stream(struct replicator *r, struct lane *l, struct stream_change change)
{
    const char *refusal = NULL;
    bool done = r->io.change_stream(r->io.context, &change, &refusal, &r->mem);

    if (refusal)
        replicator_set_error(r, l, refusal);
    return done;
}

static int64_t normalize_limit(int64_t value)
{
    return value > 0 ? value : -1;
}

/* For the queue `mail` of cluster eu: mail becomes mail@eu, mail.high becomes mail@eu.high, and any other subject
 * gets the prefix "mail@eu.". */
static struct bytes outbound_subject(struct replicator *r, const struct lane *l,
                                     struct bytes subject)
{
    size_t len = bytes_str(l->name).len;
    bool named = bytes_starts(subject, bytes_str(l->name)) &&
                 (subject.len == len || subject.data[len] == '.');
    struct bytes rest = named ? bytes_of(subject.data + len, subject.len - len) : subject;

    return bytes_str(
        arena_printf(&r->mem, "%s%s" BYTES_FMT, l->stream, named ? "" : ".", BYTES_ARG(rest)));
}

/* The outbound queue gets the limits of the home queue, so that it refuses the same messages. Overlapping subjects
 * are merged, because they would store a message twice. */
static void make_outbound_config(struct replicator *r, const struct lane *l,
                                 struct replication_config *config)
{
    struct bytes *list = arena_array(&r->mem, config->subjects_n, sizeof(*list));
    uint32_t n = 0;

    for (uint32_t i = 0; i < config->subjects_n; i++) {
        struct bytes subject = outbound_subject(r, l, config->subjects[i]);
        uint32_t k = 0;

        while (k < n && !subject_matches(list[k], subject) && !subject_matches(subject, list[k]))
            k++;
        if (k == n)
            list[n++] = subject;
        else if (!subject_matches(list[k], subject))
            list[k] = subject;
    }
    config->subjects = list;
    config->subjects_n = n;
    config->per_subject_max = 0;
    if (config->message_bytes_max <= 0 || config->message_bytes_max > REPLICATOR_MESSAGE_MAX)
        config->message_bytes_max = REPLICATOR_MESSAGE_MAX;
}

static bool is_same_config(const struct replication_config *current,
                           const struct replication_config *wanted)
{
    uint32_t i = 0;

    while (i < current->subjects_n && i < wanted->subjects_n &&
           bytes_equal(current->subjects[i], wanted->subjects[i]))
        i++;
    return i == current->subjects_n && i == wanted->subjects_n &&
           normalize_limit(current->messages_max) == normalize_limit(wanted->messages_max) &&
           normalize_limit(current->bytes_max) == normalize_limit(wanted->bytes_max) &&
           normalize_limit(current->age_ns) == normalize_limit(wanted->age_ns) &&
           normalize_limit(current->per_subject_max) == normalize_limit(wanted->per_subject_max) &&
           normalize_limit(current->message_bytes_max) ==
               normalize_limit(wanted->message_bytes_max);
}

bool replicator_configure(struct replicator *r, struct lane *l, const struct stream_info *info,
                          const struct replication_config *config, const char *origin)
{
    struct bytes all = bytes_str(arena_printf(&r->mem, "%s.>", l->stream));
    struct replication_config wanted = *config;

    /* No limits: messages are removed only with their originals. */
    if (l->kind == REPLICATION_LANE_STANDBY)
        wanted = (struct replication_config){0};
    if (l->kind == REPLICATION_LANE_QUEUE) {
        make_outbound_config(r, l, &wanted);
    } else {
        wanted.subjects = &all;
        wanted.subjects_n = 1;
        wanted.message_bytes_max = 0; /* Copied messages have additional headers. */
    }
    if (info && !info->closed && is_same_config(&info->config, &wanted))
        return true;
    struct stream_owner owner = {
        .kind = l->kind, .cluster = l->cluster, .origin = origin, .realm = l->realm};

    return change_stream(r, l,
                         (struct stream_change){.kind = info ? STREAM_UPDATE : STREAM_CREATE,
                                                .stream = l->stream,
                                                .queue = l->kind != REPLICATION_LANE_STREAM,
                                                .config = &wanted,
                                                .owner = &owner});
}

bool replicator_make_queue(struct replicator *r, struct lane *l,
                           const struct replication_config *config)
{
    struct stream_change create = {
        .kind = STREAM_CREATE, .stream = l->name, .queue = true, .config = config};
    struct stream_info info;
    int status = replicator_get_info(r, l->name, &info);

    if (status == LOOKUP_UNKNOWN ||
        (status == 0 && (!info.queue || info.consumers >= config->consumers_n)))
        return status == 0;
    if (status == LOOKUP_ABSENT && !change_stream(r, l, create))
        return false;
    /* The workers come last, because their presence shows that the queue is complete. */
    if (!r->io.prepare_dead_letters(r->io.context, /* with_service= */ true))
        return false;
    for (uint32_t i = 0; i < config->consumers_n; i++) {
        struct stream_change add = {
            .kind = STREAM_ADD_WORKERS, .stream = l->name, .workers = &config->consumers[i]};

        if (subject_is_stream(add.workers->name) && !change_stream(r, l, add))
            return false;
    }
    return true;
}

bool replicator_set_closed(struct replicator *r, struct lane *l, const char *stream, bool closed)
{
    return change_stream(
        r, l,
        (struct stream_change){.kind = closed ? STREAM_CLOSE : STREAM_OPEN, .stream = stream});
}

bool replicator_delete_stream(struct replicator *r, struct lane *l, const char *stream)
{
    return change_stream(r, l, (struct stream_change){.kind = STREAM_DELETE, .stream = stream});
}

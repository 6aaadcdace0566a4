#include "core/control/healing/slot_watch.h"

#include "lib/base/mem.h"

void slot_watches_deinit(struct slot_watches *w)
{
    mem_free(w->items);
    *w = (struct slot_watches){0};
}

static struct slot_watch *find_watch(const struct slot_watches *w, const struct ulid *service,
                                     const struct slot *slot)
{
    for (uint32_t i = 0; i < w->count; i++) {
        if (ulid_equal(&w->items[i].service, service) && slot_compare(&w->items[i].slot, slot) == 0)
            return &w->items[i];
    }
    return NULL;
}

bool slot_watch_has(const struct slot_watches *w, const struct ulid *service,
                    const struct slot *slot)
{
    return find_watch(w, service, slot) != NULL;
}

/* Returns NULL if SLOT_WATCH_MAX slots are tracked already. */
static struct slot_watch *add_watch(struct slot_watches *w, const struct slot_sample *sample)
{
    if (w->count == SLOT_WATCH_MAX)
        return NULL;
    if (!w->items || w->count == w->capacity) {
        w->capacity = w->capacity * 2 + 8;
        w->items = mem_grow(w->items, w->capacity, sizeof(*w->items));
    }
    w->items[w->count] = (struct slot_watch){.service = sample->service, .slot = sample->slot};
    return &w->items[w->count++];
}

/* The exits of a newly seen instance may be old. One is counted, and only if the instance is down now. */
static void count_exits(struct slot_watch *w, const struct slot_sample *sample, kith_time now_us)
{
    uint32_t exits = 0;

    if (!ulid_equal(&w->instance, &sample->instance))
        exits = sample->exits &&
                (sample->state == INSTANCE_STATE_PENDING || sample->state == INSTANCE_STATE_FAILED);
    else if (sample->exits > w->reported_exits)
        exits = sample->exits - w->reported_exits;
    if (now_us - w->last_exit_us > SLOT_WATCH_WINDOW)
        w->exits = 0;
    if (exits)
        w->last_exit_us = now_us;
    w->exits += exits;
    w->instance = sample->instance;
    w->reported_exits = sample->exits;
}

void slot_watch_on_exit(struct slot_watches *w, const struct slot_sample *sample, kith_time now_us)
{
    struct slot_watch *watch = find_watch(w, &sample->service, &sample->slot);

    if (!watch)
        watch = add_watch(w, sample);
    if (!watch)
        return;
    bool known = ulid_equal(&watch->instance, &sample->instance);

    count_exits(watch, sample, now_us);
    /* Count the exit even if the instance is up again, or its host's version does not report exits. */
    if ((!known || !sample->exits) && watch->last_exit_us != now_us) {
        watch->exits++;
        watch->last_exit_us = now_us;
    }
    watch->healthy_us = 0;
    watch->sampled = true;
}

static void track_since(kith_time *since_us, bool condition, kith_time now_us)
{
    if (!condition)
        *since_us = 0;
    else if (!*since_us)
        *since_us = now_us;
}

static bool is_failing(const struct slot_sample *sample)
{
    return sample->state == INSTANCE_STATE_UNHEALTHY ||
           (sample->partitioned && sample->state == INSTANCE_STATE_STARTING);
}

/* An exit or a move does not clear the failure: the next process must first become healthy. */
static void update_failing(struct slot_watch *watch, const struct slot_sample *sample,
                           kith_time now_us)
{
    bool starts =
        sample->state == INSTANCE_STATE_PENDING || sample->state == INSTANCE_STATE_STARTING;
    bool trouble = watch->failing_us || watch->restarting_us || watch->exits || sample->exits ||
                   sample->failed;
    bool restarting = starts && !sample->stateful && !is_failing(sample) && trouble;

    track_since(&watch->restarting_us, restarting, now_us);
    if (!restarting)
        track_since(&watch->failing_us, is_failing(sample), now_us);
}

const struct slot_watch *slot_watch_update(struct slot_watches *w, const struct slot_sample *sample,
                                           bool keep, kith_time now_us)
{
    struct slot_watch *watch = find_watch(w, &sample->service, &sample->slot);
    bool stopping =
        sample->state == INSTANCE_STATE_STOPPING || sample->state == INSTANCE_STATE_STOPPED;

    if (!watch && !keep && (sample->healthy || sample->blocked || stopping))
        return NULL;
    if (!watch)
        watch = add_watch(w, sample);
    if (!watch)
        return NULL;
    count_exits(watch, sample, now_us);
    track_since(&watch->healthy_us, sample->healthy, now_us);
    bool settled = watch->healthy_us && now_us - watch->healthy_us >= SLOT_WATCH_SETTLE;

    track_since(&watch->unhealthy_us, !settled, now_us);
    if (sample->state != INSTANCE_STATE_RUNNING ||
        (watch->healthy_us && now_us - watch->healthy_us >= SLOT_WATCH_FAIL_RESET))
        update_failing(watch, sample, now_us);
    if (sample->blocked)
        watch->blocked_until_us = now_us + SLOT_WATCH_GRACE;
    watch->sampled = true;
    return watch;
}

void slot_watch_sweep(struct slot_watches *w, kith_time now_us)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < w->count; i++) {
        struct slot_watch *watch = &w->items[i];
        bool recovered = watch->healthy_us && now_us - watch->healthy_us >= SLOT_WATCH_TTL &&
                         (!watch->exits || now_us - watch->last_exit_us > SLOT_WATCH_WINDOW);

        /* The slot may have no host now. */
        bool exited_recently = watch->exits && now_us - watch->last_exit_us <= SLOT_WATCH_WINDOW;

        if ((watch->sampled || exited_recently) && !recovered)
            w->items[kept++] = *watch;
    }
    w->count = kept;
    for (uint32_t i = 0; i < kept; i++)
        w->items[i].sampled = false;
}

bool slot_watch_is_healthy(const struct slot_watch *w, kith_time now_us)
{
    return w->healthy_us &&
           (w->exits < SLOT_WATCH_EXITS || now_us - w->last_exit_us >= SLOT_WATCH_SETTLE);
}

bool slot_watch_is_crash_looping(const struct slot_watch *w)
{
    return w->exits >= SLOT_WATCH_EXITS && w->unhealthy_us;
}

bool slot_watch_is_hung(const struct slot_watch *w, kith_time timeout_us, kith_time now_us)
{
    return w->restarting_us ? now_us - w->restarting_us >= SLOT_WATCH_START
                            : w->failing_us && now_us - w->failing_us >= timeout_us;
}

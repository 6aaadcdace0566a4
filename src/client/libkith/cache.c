/*
 * Implements include/kith/cache.h with Redis client-side caching (CLIENT TRACKING).
 *
 * All Redis traffic uses one connection under a lock, and invalidations arrive in order with the responses. So the
 * local tier sees fills and invalidations in the same order as Redis. Readers poll for invalidations at most once a
 * millisecond, and ping a silent Redis. Losing the connection clears the local tier, because invalidations would be
 * missed.
 */
#include "kith/cache.h"

#include "client/libkith/cache_tier.h"
#include "client/libkith/resp.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define DEFAULT_ENTRIES      65536
#define DEFAULT_BYTES        (64u << 20)
#define TIMEOUT_MS           500
#define DEFAULT_WARM_KEY     "kith:warm"
#define WARM_KEYS            1024
#define WARM_BYTES           65536 /* size limit of the hot key list */
#define WARM_KEY_LEN_MAX     200   /* longer keys are omitted */
#define INVALIDATION_POLL_US 1000
#define RETRY_US             1000000
#define SAVE_HOT_KEYS_US     60000000

enum { ABSENT = -1, DISCONNECTED = -2 };

struct kith_cache {
    struct kith_reader *reader;
    char *service, *password, *warm_key;
    struct tier *tier;
    pthread_mutex_t lock; /* protects the fields below, except the atomic ones */
    struct resp redis;
    int64_t retry_us, next_save_us, last_response_us;
    int64_t polled_us; /* atomic, as are the fields below */
    uint64_t local_hits, remote_hits, misses;
    int connected;
};

static int64_t now_us(void)
{
    struct timespec t;

    clock_gettime(CLOCK_MONOTONIC, &t);
    return t.tv_sec * INT64_C(1000000) + t.tv_nsec / 1000;
}

/* ---- the connection ---- */

static void invalidate_key(void *arg, const char *key, size_t len)
{
    struct kith_cache *c = arg;

    if (key)
        tier_drop(c->tier, tier_hash(c->tier, key, len), key, len);
    else
        tier_clear(c->tier);
}

static bool drop_connection(struct kith_cache *c)
{
    resp_close(&c->redis);
    tier_clear(c->tier);
    __atomic_store_n(&c->connected, 0, __ATOMIC_RELAXED);
    return false;
}

/* Reads one complete response. The elements of a list are discarded. */
static bool read_response(struct kith_cache *c, struct resp_value *ret)
{
    struct resp_value part;

    if (!resp_next(&c->redis, ret))
        return false;
    c->last_response_us = now_us();
    for (int64_t left = ret->kind == RESP_LIST ? ret->number : 0; left > 0; left--) {
        if (!resp_next(&c->redis, &part))
            return false;
        left += part.kind == RESP_LIST ? part.number : 0;
    }
    return true;
}

static void queue_command(struct kith_cache *c, size_t n, const char *const *words)
{
    const void *all[8];
    size_t lens[8];

    for (size_t i = 0; i < n; i++) {
        all[i] = words[i];
        lens[i] = strlen(words[i]);
    }
    resp_add(&c->redis, n, all, lens);
}

static bool start_tracking(struct kith_cache *c)
{
    struct resp_value hello, tracking;

    queue_command(c, c->password ? 5 : 2,
                  (const char *[]){"HELLO", "3", "AUTH", "default", c->password});
    queue_command(c, 3, (const char *[]){"CLIENT", "TRACKING", "ON"});
    return resp_send(&c->redis) && read_response(c, &hello) && hello.kind != RESP_ERROR &&
           read_response(c, &tracking) && tracking.kind != RESP_ERROR;
}

/* ---- values ---- */

/* PTTL goes first. Otherwise an invalidation between the two responses would be handled before the value is cached,
 * and leave it stale. */
static void queue_get(struct kith_cache *c, const void *key, size_t len)
{
    resp_add(&c->redis, 2, (const void *[]){"PTTL", key}, (size_t[]){4, len});
    resp_add(&c->redis, 2, (const void *[]){"GET", key}, (size_t[]){3, len});
}

/* Reads the responses to queue_get(), and caches the value. Returns its length, ABSENT or DISCONNECTED. */
static long receive_value(struct kith_cache *c, const void *key, size_t len, void *out, size_t size)
{
    struct resp_value ttl, value;

    if (!read_response(c, &ttl) || !read_response(c, &value))
        return DISCONNECTED;
    if (value.kind != RESP_BYTES)
        return ABSENT;
    memcpy(out, value.bytes, value.len < size ? value.len : size);
    /* -2: created after PTTL, so the TTL is unknown. */
    if (ttl.kind == RESP_NUMBER && ttl.number != -2)
        tier_put(c->tier, tier_hash(c->tier, key, len), key, len, value.bytes, value.len,
                 ttl.number < 0 ? INT64_MAX : now_us() + ttl.number * 1000);
    return (long)value.len;
}

/* ---- hot keys, for warming up ---- */

struct hot_keys {
    char text[WARM_BYTES]; /* keys, each prefixed by a length byte */
    size_t len;
};

static void append_hot_key(void *arg, const void *key, size_t len)
{
    struct hot_keys *hot = arg;

    if (len > WARM_KEY_LEN_MAX || hot->len + len + 1 > sizeof(hot->text))
        return;
    hot->text[hot->len++] = (char)len;
    memcpy(hot->text + hot->len, key, len);
    hot->len += len;
}

static bool save_hot_keys(struct kith_cache *c)
{
    struct hot_keys *hot = c->warm_key ? malloc(sizeof(*hot)) : NULL;
    struct resp_value done;
    bool ok = true;

    c->next_save_us = now_us() + SAVE_HOT_KEYS_US;
    if (!hot)
        return true;
    hot->len = 0;
    tier_visit_hottest(c->tier, WARM_KEYS, append_hot_key, hot);
    if (hot->len) {
        resp_add(&c->redis, 3, (const void *[]){"SET", c->warm_key, hot->text},
                 (size_t[]){3, strlen(c->warm_key), hot->len});
        ok = resp_send(&c->redis) && read_response(c, &done);
    }
    free(hot);
    return ok;
}

/* Prefetches the saved hot keys in one pipeline. */
static bool warm_up(struct kith_cache *c)
{
    struct resp_value found;
    char none[1];

    if (!c->warm_key)
        return true;
    queue_command(c, 2, (const char *[]){"GET", c->warm_key});
    if (!resp_send(&c->redis) || !read_response(c, &found))
        return false;
    size_t len = found.kind == RESP_BYTES ? found.len : 0;
    char *text = malloc(len + 1);
    bool ok = true;

    if (!text)
        return true;
    if (len)
        memcpy(text, found.bytes, len);
    for (size_t at = 0; at < len && at + 1 + (uint8_t)text[at] <= len; at += 1 + (uint8_t)text[at])
        queue_get(c, text + at + 1, (uint8_t)text[at]);
    ok = resp_send(&c->redis);
    for (size_t at = 0; ok && at < len && at + 1 + (uint8_t)text[at] <= len;
         at += 1 + (uint8_t)text[at])
        ok = receive_value(c, text + at + 1, (uint8_t)text[at], none, 0) != DISCONNECTED;
    free(text);
    return ok;
}

/* Connects if necessary, at most once per RETRY_US. */
static bool ensure_connected(struct kith_cache *c)
{
    struct kith_endpoint e;

    if (c->redis.fd >= 0)
        return true;
    if (now_us() < c->retry_us)
        return false;
    c->retry_us = now_us() + RETRY_US;
    if (kith_lookup(c->reader, c->service, NULL, &e, 1, NULL) < 1 ||
        !resp_open(&c->redis, e.addr, e.port) || !start_tracking(c) || !warm_up(c))
        return drop_connection(c);
    c->next_save_us = now_us() + SAVE_HOT_KEYS_US;
    __atomic_store_n(&c->connected, 1, __ATOMIC_RELAXED);
    return true;
}

/* Pings after a silence, since a partition would also suppress invalidations. */
static bool check_liveness(struct kith_cache *c, int64_t now)
{
    struct resp_value pong;

    if (now - c->last_response_us < c->redis.timeout_ms * INT64_C(1000))
        return true;
    queue_command(c, 1, (const char *[]){"PING"});
    return resp_send(&c->redis) && read_response(c, &pong);
}

/* Skips the poll if the lock is taken, since its holder processes invalidations. */
static void poll_invalidations(struct kith_cache *c, int64_t now)
{
    if (now - __atomic_load_n(&c->polled_us, __ATOMIC_RELAXED) < INVALIDATION_POLL_US ||
        pthread_mutex_trylock(&c->lock))
        return;
    if (c->redis.fd >= 0 && !(resp_poll(&c->redis) && check_liveness(c, now)))
        drop_connection(c);
    __atomic_store_n(&c->polled_us, now, __ATOMIC_RELAXED);
    pthread_mutex_unlock(&c->lock);
}

/* ---- public API ---- */

static char *copy_text(const char *text)
{
    return text && *text ? strdup(text) : NULL;
}

struct kith_cache *kith_cache_open(struct kith_reader *k, const char *service,
                                   const struct kith_cache_options *options)
{
    struct kith_cache_options o = options ? *options : (struct kith_cache_options){0};
    struct kith_cache *c = calloc(1, sizeof(*c));

    if (!c)
        return NULL;
    *c = (struct kith_cache){.reader = k,
                             .service = strdup(service),
                             .password = copy_text(o.password),
                             .warm_key = copy_text(o.warm ? o.warm : DEFAULT_WARM_KEY),
                             .tier = tier_new(o.entries ? o.entries : DEFAULT_ENTRIES,
                                              o.bytes ? o.bytes : DEFAULT_BYTES),
                             .redis = {.fd = -1,
                                       .timeout_ms = o.timeout_ms > 0 ? o.timeout_ms : TIMEOUT_MS,
                                       .changed = invalidate_key,
                                       .arg = c}};
    pthread_mutex_init(&c->lock, NULL);
    if (!c->service || !c->tier) {
        kith_cache_close(c);
        return NULL;
    }
    ensure_connected(c);
    return c;
}

void kith_cache_close(struct kith_cache *c)
{
    if (c->redis.fd >= 0)
        save_hot_keys(c);
    resp_free(&c->redis);
    if (c->tier)
        tier_free(c->tier);
    pthread_mutex_destroy(&c->lock);
    free(c->service);
    free(c->password);
    free(c->warm_key);
    free(c);
}

static long fetch_remote(struct kith_cache *c, const void *key, size_t key_len, void *out,
                         size_t size)
{
    long ret = ABSENT;

    pthread_mutex_lock(&c->lock);
    if (ensure_connected(c)) {
        queue_get(c, key, key_len);
        ret = resp_send(&c->redis) ? receive_value(c, key, key_len, out, size) : DISCONNECTED;
        if (ret != DISCONNECTED && now_us() > c->next_save_us && !save_hot_keys(c))
            drop_connection(c);
    }
    if (ret == DISCONNECTED) {
        drop_connection(c);
        ret = ABSENT;
    }
    pthread_mutex_unlock(&c->lock);
    return ret;
}

long kith_cache_get(struct kith_cache *c, const void *key, size_t key_len, void *out, size_t size)
{
    int64_t now = now_us();

    poll_invalidations(c, now);
    long ret = tier_get(c->tier, tier_hash(c->tier, key, key_len), key, key_len, out, size, now);

    if (ret >= 0) {
        __atomic_fetch_add(&c->local_hits, 1, __ATOMIC_RELAXED);
        return ret;
    }
    ret = fetch_remote(c, key, key_len, out, size);
    __atomic_fetch_add(ret >= 0 ? &c->remote_hits : &c->misses, 1, __ATOMIC_RELAXED);
    return ret;
}

/* Drops the key locally instead of caching the new value: Redis sends invalidations only for keys read since their
 * last change. */
static int send_write(struct kith_cache *c, size_t n, const void *const *words, const size_t *lens)
{
    struct resp_value done = {.kind = RESP_ERROR};

    pthread_mutex_lock(&c->lock);
    if (ensure_connected(c)) {
        resp_add(&c->redis, n, words, lens);
        if (!resp_send(&c->redis) || !read_response(c, &done)) {
            done.kind = RESP_ERROR;
            drop_connection(c);
        }
        invalidate_key(c, words[1], lens[1]);
    }
    pthread_mutex_unlock(&c->lock);
    return done.kind == RESP_ERROR ? -1 : 0;
}

int kith_cache_set(struct kith_cache *c, const void *key, size_t key_len, const void *value,
                   size_t value_len, int64_t ttl_ms)
{
    char ttl[24];
    size_t ttl_len = (size_t)snprintf(ttl, sizeof(ttl), "%lld", (long long)ttl_ms);

    return send_write(c, ttl_ms > 0 ? 5 : 3, (const void *[]){"SET", key, value, "PX", ttl},
                      (size_t[]){3, key_len, value_len, 2, ttl_len});
}

int kith_cache_remove(struct kith_cache *c, const void *key, size_t key_len)
{
    return send_write(c, 2, (const void *[]){"DEL", key}, (size_t[]){3, key_len});
}

void kith_cache_read(struct kith_cache *c, struct kith_cache_figures *ret)
{
    *ret =
        (struct kith_cache_figures){.here = __atomic_load_n(&c->local_hits, __ATOMIC_RELAXED),
                                    .there = __atomic_load_n(&c->remote_hits, __ATOMIC_RELAXED),
                                    .absent = __atomic_load_n(&c->misses, __ATOMIC_RELAXED),
                                    .entries = tier_count(c->tier),
                                    .connected = __atomic_load_n(&c->connected, __ATOMIC_RELAXED)};
}

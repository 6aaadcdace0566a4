#include "kith/cache.h"

#include "lookup_dir.h"

#include "test.h"

#include <arpa/inet.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

/* A mock of redis 7 that serves one connection at a time, and only the commands that the cache uses. */
struct redis {
    int listens, fd;
    pthread_t thread;
    pthread_mutex_t lock;
    struct {
        char key[64], value[64];
        size_t len;
    } values[16];
    unsigned gets;
    bool mute;
};

static void say(struct redis *r, const char *text, size_t len)
{
    assert_int_equal(send(r->fd, text, len, MSG_NOSIGNAL), len);
}

static int find(struct redis *r, const char *key)
{
    int at = 0;
    while (at < 15 && r->values[at].key[0] && strcmp(r->values[at].key, key) != 0)
        at++;
    return at;
}

static void answer(struct redis *r, char words[5][64], const size_t *lens)
{
    char text[256];
    int at = find(r, words[1]);
    if (strcmp(words[0], "HELLO") == 0) {
        static const char hello[] = "%2\r\n$6\r\nserver\r\n$5\r\nredis\r\n$7\r\nmodules\r\n*0\r\n";
        say(r, hello, sizeof(hello) - 1);
    } else if (strcmp(words[0], "PTTL") == 0) {
        say(r, r->values[at].key[0] ? ":-1\r\n" : ":-2\r\n", 5);
    } else if (strcmp(words[0], "GET") == 0) {
        r->gets++;
        int len = r->values[at].key[0] ? snprintf(text, sizeof(text), "$%zu\r\n", r->values[at].len)
                                       : snprintf(text, sizeof(text), "_\r\n");
        say(r, text, (size_t)len);
        if (r->values[at].key[0]) {
            say(r, r->values[at].value, r->values[at].len);
            say(r, "\r\n", 2);
        }
    } else {
        if (strcmp(words[0], "SET") == 0) {
            strcpy(r->values[at].key, words[1]);
            memcpy(r->values[at].value, words[2], lens[2]);
            r->values[at].len = lens[2];
        }
        say(r, "+OK\r\n", 5);
    }
}

static void serve(struct redis *r, FILE *in)
{
    char line[64], words[5][64];
    size_t lens[5];
    while (fgets(line, sizeof(line), in)) {
        int n = atoi(line + 1);
        for (int i = 0; i < n; i++) {
            assert_non_null(fgets(line, sizeof(line), in));
            lens[i] = (size_t)atoi(line + 1);
            assert_int_equal(fread(words[i], 1, lens[i] + 2, in), lens[i] + 2);
            words[i][lens[i]] = 0;
        }
        pthread_mutex_lock(&r->lock);
        if (!r->mute)
            answer(r, words, lens);
        pthread_mutex_unlock(&r->lock);
    }
}

static void *run(void *arg)
{
    struct redis *r = arg;
    int fd;
    while ((fd = accept(r->listens, NULL, NULL)) >= 0) {
        FILE *in = fdopen(fd, "r");
        r->fd = fd;
        serve(r, in);
        fclose(in);
    }
    return NULL;
}

static uint16_t start(struct redis *r)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof(at);
    *r = (struct redis){.listens = socket(AF_INET, SOCK_STREAM, 0)};
    pthread_mutex_init(&r->lock, NULL);
    assert_int_equal(bind(r->listens, (struct sockaddr *)&at, len), 0);
    assert_int_equal(listen(r->listens, 4), 0);
    getsockname(r->listens, (struct sockaddr *)&at, &len);
    assert_int_equal(pthread_create(&r->thread, NULL, run, r), 0);
    return ntohs(at.sin_port);
}

static void stop(struct redis *r)
{
    shutdown(r->listens, SHUT_RDWR);
    pthread_join(r->thread, NULL);
    close(r->listens);
}

static void put(struct lookup_dir *p, uint16_t port)
{
    struct lookup_endpoint e = {.addr = bytes_str("127.0.0.1"), .port = port, .weight = 100};
    struct lookup_service s = {.name_space = bytes_str("default"),
                               .name = bytes_str("cache"),
                               .endpoints = &e,
                               .endpoints_n = 1};
    lookup_dir_start(p);
    assert_int_equal(lookup_file_put(p->file, &s), 0);
    assert_int_equal(lookup_file_publish(p->file), 0);
}

static long get(struct kith_cache *c, const char *key, char *out)
{
    memset(out, 0, 64);
    return kith_cache_get(c, key, strlen(key), out, 63);
}

/* Another client changes the value. The invalidation lists an unrelated key first. */
static void change(struct redis *r, const char *key, const char *value)
{
    char text[128];
    pthread_mutex_lock(&r->lock);
    int at = find(r, key);
    strcpy(r->values[at].value, value);
    r->values[at].len = strlen(value);
    int len = snprintf(text, sizeof(text),
                       ">2\r\n$10\r\ninvalidate\r\n*2\r\n$5\r\nother\r\n$%zu\r\n%s\r\n",
                       strlen(key), key);
    say(r, text, (size_t)len);
    pthread_mutex_unlock(&r->lock);
}

static void value_is_fetched_once_until_it_is_invalidated(void **state)
{
    struct lookup_dir *p = *state;
    struct redis r;
    struct kith_cache_figures f;
    char out[64];
    put(p, start(&r));
    struct kith_reader *k = kith_open(p->path);
    struct kith_cache_options options = {.timeout_ms = 10000};
    struct kith_cache *c = kith_cache_open(k, "cache", &options);
    assert_int_equal(get(c, "a", out), -1);
    assert_int_equal(kith_cache_set(c, "a", 1, "first", 5, 0), 0);
    unsigned before = r.gets;
    for (int i = 0; i < 100; i++) {
        assert_int_equal(get(c, "a", out), 5);
        assert_string_equal(out, "first");
    }
    assert_int_equal(r.gets, before + 1);
    change(&r, "a", "second");
    int64_t until_ms = lookup_dir_now_ms() + 5000;
    while (get(c, "a", out) != 6 && lookup_dir_now_ms() < until_ms)
        ;
    assert_string_equal(out, "second");
    kith_cache_read(c, &f);
    assert_int_equal(f.entries, 1);
    assert_int_equal(f.absent, 1);
    assert_true(f.connected);
    kith_cache_close(c); /* and leaves a word of what was hot */

    c = kith_cache_open(k, "cache", &options);
    before = r.gets;
    assert_int_equal(get(c, "a", out), 6);
    assert_int_equal(r.gets, before);
    kith_cache_close(c);

    c = kith_cache_open(k, "absent", /* options= */ NULL);
    assert_int_equal(get(c, "a", out), -1);
    kith_cache_close(c);
    kith_close(k);
    stop(&r);
}

/* No invalidations would arrive, so every get misses. The caller waits only once. */
static void a_redis_that_is_silent_counts_as_gone(void **state)
{
    struct lookup_dir *p = *state;
    struct redis r;
    struct kith_cache_figures f;
    char out[64];
    put(p, start(&r));
    struct kith_reader *k = kith_open(p->path);
    struct kith_cache *c =
        kith_cache_open(k, "cache", &(struct kith_cache_options){.timeout_ms = 2000, .warm = ""});
    assert_int_equal(kith_cache_set(c, "a", 1, "first", 5, 0), 0);
    assert_int_equal(get(c, "a", out), 5);
    pthread_mutex_lock(&r.lock);
    r.mute = true;
    pthread_mutex_unlock(&r.lock);
    assert_int_equal(get(c, "b", out), -1);
    assert_int_equal(get(c, "a", out), -1);
    assert_int_equal(kith_cache_set(c, "a", 1, "x", 1, 0), -1);
    kith_cache_read(c, &f);
    assert_int_equal(f.entries, 0);
    assert_false(f.connected);
    kith_cache_close(c);
    kith_close(k);
    stop(&r);
}

static void local_entries_expire_soon_while_redis_is_silent(void **state)
{
    struct lookup_dir *p = *state;
    struct redis r;
    char out[64];
    put(p, start(&r));
    struct kith_reader *k = kith_open(p->path);
    struct kith_cache *c = kith_cache_open(k, "cache", &(struct kith_cache_options){.warm = ""});
    for (int64_t until_ms = lookup_dir_now_ms() + 10000; get(c, "a", out) != 5;) {
        assert_true(lookup_dir_now_ms() < until_ms);
        kith_cache_set(c, "a", 1, "first", 5, 0);
    }
    pthread_mutex_lock(&r.lock);
    r.mute = true;
    pthread_mutex_unlock(&r.lock);
    for (int64_t until_ms = lookup_dir_now_ms() + 10000; get(c, "a", out) == 5;)
        assert_true(lookup_dir_now_ms() < until_ms);
    kith_cache_close(c);
    kith_close(k);
    stop(&r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(value_is_fetched_once_until_it_is_invalidated,
                                        lookup_dir_setup, lookup_dir_teardown),
        cmocka_unit_test_setup_teardown(local_entries_expire_soon_while_redis_is_silent,
                                        lookup_dir_setup, lookup_dir_teardown),
        cmocka_unit_test_setup_teardown(a_redis_that_is_silent_counts_as_gone, lookup_dir_setup,
                                        lookup_dir_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

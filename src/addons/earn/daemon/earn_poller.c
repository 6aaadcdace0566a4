/* Polls the accounts assigned to this host concurrently, each with its own deadline, and stores their cashbooks. */
#include "addons/earn/daemon/earn_serve.h"

#include "addons/earn/raw_json.h"
#include "formats/view/diagnostics.h"
#include "lib/base/mem.h"
#include "lib/os/clock.h"
#include "lib/os/file.h"

#include <inttypes.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define ROUND_US   (2 * KITH_SEC)
#define WAKE_MS    200
#define ALL_SAY_MS 30000
#define SECRET_MAX 8192

struct flight { /* a poll in progress */
    struct account account;
    struct cashbook book;
    struct poll poll;
    struct fetch fetch;
    struct buf secret; /* the two lines of the secret file, each NUL-terminated */
    kith_time began_us;
    bool landed; /* only the cashbook remains to be stored */
};

struct poller {
    struct api api;
    struct http_group *requests;
    struct flight *flights[ACCOUNTS_MAX];
    struct terms terms;
    struct cashbook books[ACCOUNTS_MAX];
    bool runs_here[PROTOCOLS]; /* a pool may have instances on this host */
    kith_time idle_us;         /* next check of those instances' priority */
};

/* ---- secrets ---- */

static void secret_path(char path[PATH_MAX], const struct poller *p, const struct account *a)
{
    snprintf(path, PATH_MAX, "%s/%.*s", p->api.place->directory, NAME_SIZE, a->name);
}

/* Splits in place, dropping a BOM, spaces and CRs. Rejects anything but printable ASCII, which prevents HTTP header
 * injection. */
static bool split_lines(struct buf *secret)
{
    size_t kept = 0, mark = bytes_starts(buf_bytes(secret), bytes_str("\xef\xbb\xbf")) ? 3 : 0;

    for (size_t i = mark; i < secret->len; i++) {
        uint8_t c = secret->data[i];

        if (c != '\n' && c != '\r' && (c < ' ' || c > '~'))
            return false;
        if (c != '\r' && c != ' ')
            secret->data[kept++] = c == '\n' ? 0 : c;
    }
    secret->len = kept;
    buf_append(secret, "\0", 2);
    return true;
}

/* On failure, sets the poll's error message and returns false. */
static bool read_secret(const struct poller *p, struct flight *f)
{
    enum secrecy use = adapters[f->account.protocol]->secret;
    const char *wrong = NULL;
    char path[PATH_MAX];
    struct stat s;

    secret_path(path, p, &f->account);
    /* No reallocation may leave a copy of the secret behind. */
    buf_reserve(&f->secret, SECRET_MAX + 2);
    if (use == SECRET_NONE || stat(path, &s) != 0)
        wrong = use == SECRET_NEEDED ? "does not exist" : NULL;
    else if (s.st_mode & (S_IRWXG | S_IRWXO))
        wrong = "is open to other users: give it the mode 0600";
    else if (!S_ISREG(s.st_mode) || file_read(&f->secret, path, SECRET_MAX) != 0)
        wrong = "cannot be read";
    if (!wrong && !split_lines(&f->secret))
        wrong = "has characters that are not valid in a key";
    if (wrong)
        text_keep_printf(f->poll.trouble, REMARK_SIZE, "its secret %s on %s %s", path,
                         p->api.place->host, wrong);
    return !wrong;
}

/* Publishes which secrets this host has (+NAME) and lacks (-NAME), unless `published` is already up to date. */
static void tell_secrets(struct poller *p, json_t *told)
{
    struct buf names = {0};
    char path[PATH_MAX];

    buf_byte(&names, ' ');
    for (const struct account *a = p->terms.accounts; a < p->terms.accounts + p->terms.accounts_n;
         a++) {
        secret_path(path, p, a);
        if (adapters[a->protocol]->secret != SECRET_NONE)
            buf_printf(&names, "%c%s ", access(path, F_OK) == 0 ? '+' : '-', a->name);
    }
    snprintf(path, sizeof(path), "hosts/%s", p->api.place->host);
    if (strcmp(text_in(told, p->api.place->host), buf_cstr(&names)) != 0)
        key_put(&p->api, path, buf_bytes(&names), KEY_ANY);
    json_object_set_new(told, p->api.place->host, json_string(buf_cstr(&names)));
    buf_deinit(&names);
}

/* ---- one poll ---- */

static void send_next(struct poller *p, struct flight *f)
{
    const char *key = (const char *)f->secret.data;
    struct buf path = {0}, body = {0}, url = {0}, header = {0};
    const struct adapter_step *step = poll_request(&f->poll, &path, &body);

    if (step->of_chain) /* some RPC providers expect the API key in the path */
        buf_printf(&url, "%s%s", f->account.rpc, key + strlen(key) + 1);
    else
        buf_printf(&url, "%s%s", f->account.url, buf_cstr(&path));
    if (*key && !step->of_chain)
        buf_printf(&header, "%s%s", adapters[f->account.protocol]->scheme, key);
    fetch_start(&f->fetch, p->requests,
                &(struct fetch_request){
                    .url = buf_cstr(&url),
                    .authorization = header.len ? buf_cstr(&header) : NULL,
                    .body = buf_bytes(&body),
                    .within_us = f->began_us + f->account.deadline_s * KITH_SEC - clock_now_us()});
    buf_deinit(&path);
    buf_deinit(&body);
    buf_deinit(&url);
    buf_deinit(&header);
}

/* True if an older account reaches the same node through another address. Then sets the poll's error message. */
static bool is_counted_already(const struct poller *p, struct flight *f)
{
    for (size_t i = 0; i < p->terms.accounts_n && f->poll.reading.node[0]; i++) {
        const struct account *other = &p->terms.accounts[i];

        if (other->protocol != f->account.protocol || other->id >= f->account.id ||
            strcmp(p->books[i].last.node, f->poll.reading.node) != 0)
            continue;
        text_keep_printf(
            f->poll.trouble, sizeof(f->poll.trouble),
            "it is the same node as %s, which counts its earnings: remove one of the two",
            other->name);
        return true;
    }
    return false;
}

static void land(struct poller *p, struct flight *f, bool read)
{
    int64_t now_s = clock_wall_us() / KITH_SEC;
    int64_t retry_s = read ? 0 : f->fetch.retry_after_s;

    if (read && !is_counted_already(p, f))
        cashbook_enter(&f->book, &f->account, &f->poll.reading, now_s);
    else
        cashbook_fail(&f->book, f->poll.trouble, now_s);
    if (f->book.failures == 1)
        kith_tell("%s: %s", f->account.name, f->book.trouble);
    cashbook_schedule(&f->book, &f->account, retry_s, randombytes_random());
    text_keep(f->book.host, sizeof(f->book.host), bytes_str(p->api.place->host));
    f->book.took_ms = (clock_now_us() - f->began_us) / KITH_MS;
    f->landed = true;
}

static void take_answer(struct poller *p, struct flight *f, const struct http_response *response)
{
    enum poll_result result = POLL_FAILED;

    fetch_ended(&f->fetch, response);
    if (f->fetch.status)
        result = poll_take(&f->poll, f->fetch.status, f->fetch.body);
    else
        text_keep_printf(
            f->poll.trouble, REMARK_SIZE, "%s%s",
            adapters[f->account.protocol]->steps[f->poll.step].of_chain ? "the chain's RPC: " : "",
            f->fetch.why);
    if (result == POLL_GOES_ON)
        send_next(p, f);
    else
        land(p, f, result == POLL_DONE);
}

static void take_off(struct poller *p, const struct account *a, const struct cashbook *book)
{
    struct flight **place = NULL;

    for (struct flight **f = p->flights; f < p->flights + ACCOUNTS_MAX; f++) {
        if (*f && (*f)->account.id == a->id)
            return;
        place = *f ? place : f;
    }
    if (!place)
        return;
    struct flight *f = *place = mem_alloc(sizeof(*f));

    f->account = *a;
    f->book = *book;
    f->began_us = clock_now_us();
    poll_begin(&f->poll, &f->account, clock_wall_us() / KITH_SEC);
    if (read_secret(p, f))
        send_next(p, f);
    else
        land(p, f, /* read= */ false);
}

static void flight_free(struct flight **f)
{
    fetch_deinit(&(*f)->fetch);
    sodium_memzero((*f)->secret.data, (*f)->secret.cap);
    buf_deinit(&(*f)->secret);
    mem_free(*f);
    *f = NULL;
}

/* ---- books ---- */

static void keep_snapshot(struct poller *p, const struct flight *f)
{
    int64_t number = f->book.readings - 1;
    json_t *snapshot = snapshot_json(&f->account, &f->book), *page = NULL;
    char name[2 * NAME_SIZE];

    snprintf(name, sizeof(name), "snapshots/%s/%02" PRId64, f->account.name,
             number / SNAPSHOT_PAGE % SNAPSHOT_PAGES);
    if (number % SNAPSHOT_PAGE)
        page = key_json(&p->api, name);
    page = page ? page : json_array();
    json_array_append(page, snapshot);
    key_put_json(&p->api, name, page, KEY_ANY);
    json_decref(page);
    api_publish(&p->api, "snapshot", snapshot);
}

static bool is_still_wanted(const struct terms *t, const struct account *a)
{
    for (size_t i = 0; i < t->accounts_n; i++) {
        if (t->accounts[i].id == a->id)
            return true;
    }
    return false;
}

/* Stores the results of finished polls. If a write fails, the job is kept for a retry, and its account is not polled
 * meanwhile. */
static void write_books(struct poller *p)
{
    for (struct flight **f = p->flights; f < p->flights + ACCOUNTS_MAX; f++) {
        if (!*f || !(*f)->landed)
            continue;
        if (!terms_get(&p->api, &p->terms, NULL, NULL))
            return;
        if (is_still_wanted(&p->terms, &(*f)->account)) {
            if (!book_put(&p->api, (*f)->account.name, &(*f)->book))
                return;
            if (!(*f)->book.failures)
                keep_snapshot(p, *f);
        }
        flight_free(f);
    }
}

/* ---- assignment of accounts to hosts ---- */

static bool has_said(const json_t *secrets, const json_t *host, char sign, const struct account *a)
{
    char word[NAME_SIZE + 3];

    snprintf(word, sizeof(word), "%c%.*s ", sign, NAME_SIZE, a->name);
    for (const char *at = text_in(secrets, json_string_value(host));
         (at = strchr(at, ' ')) != NULL;) {
        if (strncmp(++at, word, strlen(word)) == 0)
            return true;
    }
    return false;
}

/* Prefers hosts that have the account's secret. If none has, picks among all hosts, so that one reports the missing
 * secret. */
static bool is_mine(const struct poller *p, const struct account *a, const json_t *hosts,
                    const json_t *secrets)
{
    json_t *able = json_array(), *host;
    bool all_said = true;
    size_t i;

    json_array_foreach(hosts, i, host)
    {
        if (has_said(secrets, host, '+', a))
            json_array_append(able, host);
        else if (adapters[a->protocol]->secret != SECRET_NONE && !has_said(secrets, host, '-', a))
            all_said = false;
    }
    const char *whose =
        a->host[0] ? a->host : host_for(json_array_size(able) ? able : hosts, a->name);
    bool mine = strcmp(whose, p->api.place->host) == 0;

    json_decref(able);
    /* For a new account, each host at first knows only of its own secret. Wait for the others' reports, so that they
     * do not all poll it. */
    return mine && (a->host[0] || all_said || clock_wall_us() / KITH_MS - a->id > ALL_SAY_MS);
}

static void start_what_is_due(struct poller *p, const struct pool_sight sights[PROTOCOLS])
{
    json_t *hosts = api_hosts(&p->api), *secrets = key_directory(&p->api, "hosts");
    struct scene s = {.terms = &p->terms, .now_s = clock_wall_us() / KITH_SEC};

    memcpy(s.sights, sights, sizeof(s.sights));
    if (hosts && secrets && books_get(&p->api, &p->terms, p->books)) {
        tell_secrets(p, secrets);
        for (size_t i = 0; i < p->terms.accounts_n; i++) {
            const struct account *a = &p->terms.accounts[i];
            /* A last attempt in the future was recorded with a wrong clock. */
            bool due = p->books[i].next_s <= s.now_s || p->books[i].tried_s > s.now_s + HOUR_S;

            if (due && !scene_rests(&s, i) && is_mine(p, a, hosts, secrets))
                take_off(p, a, &p->books[i]);
        }
    }
    json_decref(hosts);
    json_decref(secrets);
}

static void do_round(struct poller *p)
{
    struct pool_service pools[PROTOCOLS];
    struct pool_sight sights[PROTOCOLS];

    if (!terms_get(&p->api, &p->terms, NULL, NULL) || !pools_get(&p->api, &p->terms, pools, sights))
        return;
    for (size_t i = 0; i < PROTOCOLS; i++)
        p->runs_here[i] = p->runs_here[i] || pools[i].running;
    start_what_is_due(p, sights);
}

static void keep_pools_idle(struct poller *p)
{
    if (clock_now_us() < p->idle_us)
        return;
    p->idle_us = clock_now_us() + WAKE_MS * KITH_MS;
    for (size_t i = 0; i < PROTOCOLS; i++) {
        const char *service = p->terms.pools[i].service;

        p->runs_here[i] = p->runs_here[i] && *service && idle_keep(&p->api, service);
    }
}

static void take_answers(struct poller *p)
{
    struct http_response response;

    for (const struct http_client *c; (c = http_group_next(p->requests, &response)) != NULL;) {
        struct flight **f = p->flights;

        while (!*f || (*f)->fetch.client != c)
            f++;
        take_answer(p, *f, &response);
    }
}

void poller_run(const struct api_place *place)
{
    struct poller *p = mem_alloc(sizeof(*p));
    kith_time round_us = 0;

    p->api.place = place;
    p->requests = http_group_new();
    while (!earn_ends()) {
        if (clock_now_us() >= round_us) {
            round_us = clock_now_us() + ROUND_US;
            do_round(p);
        }
        keep_pools_idle(p);
        take_answers(p);
        write_books(p);
        (void)http_group_wait(p->requests, WAKE_MS * KITH_MS, /* fd= */ -1);
    }
    for (struct flight **f = p->flights; f < p->flights + ACCOUNTS_MAX; f++) {
        if (*f)
            flight_free(f);
    }
    http_group_free(p->requests);
    fetch_deinit(&p->api.fetch);
    mem_free(p);
}

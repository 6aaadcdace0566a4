/* Polls the earning accounts assigned to this host concurrently, each with its own deadline, and stores their
 * cashbooks (earnings histories). */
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

#define ROUND_US               (2 * KITH_SEC)
#define WAKE_MS                200
#define SECRET_REPORTS_WAIT_MS 30000
#define SECRET_MAX             8192

struct poll_job { /* a poll in progress */
    struct account account;
    struct cashbook book;
    struct poll poll;
    struct fetch fetch;
    struct buf secret; /* the two lines of the secret file, each NUL-terminated */
    kith_time began_us;
    bool finished; /* only the cashbook remains to be stored */
};

struct poller {
    struct api api;
    struct http_group *requests;
    struct poll_job *jobs[ACCOUNTS_MAX];
    struct terms settings;
    struct cashbook books[ACCOUNTS_MAX];
    bool runs_here[PROTOCOLS];  /* a pool may have instances on this host */
    kith_time next_priority_us; /* next check of those instances' priority */
};

/* ---- secrets ---- */

static void secret_path(char path[PATH_MAX], const struct poller *p, const struct account *a)
{
    snprintf(path, PATH_MAX, "%s/%.*s", p->api.config->directory, NAME_SIZE, a->name);
}

/* Splits in place, dropping a BOM, spaces and CRs. Rejects anything but printable ASCII, which prevents HTTP header
 * injection. */
static bool split_lines(struct buf *secret)
{
    size_t kept = 0, bom_len = bytes_starts(buf_bytes(secret), bytes_str("\xef\xbb\xbf")) ? 3 : 0;

    for (size_t i = bom_len; i < secret->len; i++) {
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
static bool read_secret(const struct poller *p, struct poll_job *job)
{
    enum secrecy use = adapters[job->account.protocol]->secret;
    const char *problem = NULL;
    char path[PATH_MAX];
    struct stat s;

    secret_path(path, p, &job->account);
    /* No reallocation may leave a copy of the secret behind. */
    buf_reserve(&job->secret, SECRET_MAX + 2);
    if (use == SECRET_NONE || stat(path, &s) != 0)
        problem = use == SECRET_NEEDED ? "does not exist" : NULL;
    else if (s.st_mode & (S_IRWXG | S_IRWXO))
        problem = "is open to other users: give it the mode 0600";
    else if (!S_ISREG(s.st_mode) || file_read(&job->secret, path, SECRET_MAX) != 0)
        problem = "cannot be read";
    if (!problem && !split_lines(&job->secret))
        problem = "has characters that are not valid in a key";
    if (problem)
        text_sanitize_printf(job->poll.error, REMARK_SIZE, "its secret %s on %s %s", path,
                             p->api.config->host, problem);
    return !problem;
}

/* Publishes which secrets this host has (+NAME) and lacks (-NAME), unless `published` is already up to date. */
static void publish_secret_names(struct poller *p, json_t *published)
{
    struct buf names = {0};
    char path[PATH_MAX];

    buf_byte(&names, ' ');
    for (const struct account *a = p->settings.accounts;
         a < p->settings.accounts + p->settings.accounts_n; a++) {
        secret_path(path, p, a);
        if (adapters[a->protocol]->secret != SECRET_NONE)
            buf_printf(&names, "%c%s ", access(path, F_OK) == 0 ? '+' : '-', a->name);
    }
    snprintf(path, sizeof(path), "hosts/%s", p->api.config->host);
    if (strcmp(api_json_text(published, p->api.config->host), buf_cstr(&names)) != 0)
        key_put(&p->api, path, buf_bytes(&names), KEY_ANY);
    json_object_set_new(published, p->api.config->host, json_string(buf_cstr(&names)));
    buf_deinit(&names);
}

/* ---- one poll ---- */

static void send_next_request(struct poller *p, struct poll_job *job)
{
    const char *key = (const char *)job->secret.data;
    struct buf path = {0}, body = {0}, url = {0}, header = {0};
    const struct adapter_step *step = poll_build_request(&job->poll, &path, &body);

    if (step->to_chain) /* some RPC providers expect the API key in the path */
        buf_printf(&url, "%s%s", job->account.rpc, key + strlen(key) + 1);
    else
        buf_printf(&url, "%s%s", job->account.url, buf_cstr(&path));
    if (*key && !step->to_chain)
        buf_printf(&header, "%s%s", adapters[job->account.protocol]->scheme, key);
    fetch_start(&job->fetch, p->requests,
                &(struct fetch_request){.url = buf_cstr(&url),
                                        .authorization = header.len ? buf_cstr(&header) : NULL,
                                        .body = buf_bytes(&body),
                                        .timeout_us = job->began_us +
                                                      job->account.deadline_s * KITH_SEC -
                                                      clock_now_us()});
    buf_deinit(&path);
    buf_deinit(&body);
    buf_deinit(&url);
    buf_deinit(&header);
}

/* True if an older account reaches the same node through another address. Then sets the poll's error message. */
static bool is_counted_already(const struct poller *p, struct poll_job *job)
{
    for (size_t i = 0; i < p->settings.accounts_n && job->poll.reading.node[0]; i++) {
        const struct account *other = &p->settings.accounts[i];

        if (other->protocol != job->account.protocol || other->id >= job->account.id ||
            strcmp(p->books[i].last.node, job->poll.reading.node) != 0)
            continue;
        text_sanitize_printf(
            job->poll.error, sizeof(job->poll.error),
            "it is the same node as %s, which counts its earnings: remove one of the two",
            other->name);
        return true;
    }
    return false;
}

static void finish_poll(struct poller *p, struct poll_job *job, bool succeeded)
{
    int64_t now_s = clock_wall_us() / KITH_SEC;
    int64_t retry_s = succeeded ? 0 : job->fetch.retry_after_s;

    if (succeeded && !is_counted_already(p, job))
        cashbook_add_reading(&job->book, &job->account, &job->poll.reading, now_s);
    else
        cashbook_add_failure(&job->book, job->poll.error, now_s);
    if (job->book.failures == 1)
        kith_progress("%s: %s", job->account.name, job->book.trouble);
    cashbook_schedule(&job->book, &job->account, retry_s, randombytes_random());
    text_sanitize(job->book.host, sizeof(job->book.host), bytes_str(p->api.config->host));
    job->book.took_ms = (clock_now_us() - job->began_us) / KITH_MS;
    job->finished = true;
}

static void handle_response(struct poller *p, struct poll_job *job,
                            const struct http_response *response)
{
    enum poll_result result = POLL_FAILED;

    fetch_finish(&job->fetch, response);
    if (job->fetch.status)
        result = poll_on_response(&job->poll, job->fetch.status, job->fetch.body);
    else
        text_sanitize_printf(job->poll.error, REMARK_SIZE, "%s%s",
                             adapters[job->account.protocol]->steps[job->poll.step].to_chain
                                 ? "the chain's RPC: "
                                 : "",
                             job->fetch.why);
    if (result == POLL_CONTINUE)
        send_next_request(p, job);
    else
        finish_poll(p, job, result == POLL_DONE);
}

static void start_poll(struct poller *p, const struct account *a, const struct cashbook *book)
{
    struct poll_job **free_slot = NULL;

    for (struct poll_job **job = p->jobs; job < p->jobs + ACCOUNTS_MAX; job++) {
        if (*job && (*job)->account.id == a->id)
            return;
        free_slot = *job ? free_slot : job;
    }
    if (!free_slot)
        return;
    struct poll_job *job = *free_slot = mem_alloc(sizeof(*job));

    job->account = *a;
    job->book = *book;
    job->began_us = clock_now_us();
    poll_begin(&job->poll, &job->account, clock_wall_us() / KITH_SEC);
    if (read_secret(p, job))
        send_next_request(p, job);
    else
        finish_poll(p, job, /* succeeded= */ false);
}

static void poll_job_free(struct poll_job **job)
{
    fetch_deinit(&(*job)->fetch);
    sodium_memzero((*job)->secret.data, (*job)->secret.cap);
    buf_deinit(&(*job)->secret);
    mem_free(*job);
    *job = NULL;
}

/* ---- books ---- */

static void store_snapshot(struct poller *p, const struct poll_job *job)
{
    int64_t number = job->book.readings - 1;
    json_t *snapshot = snapshot_json(&job->account, &job->book), *page = NULL;
    char name[2 * NAME_SIZE];

    snprintf(name, sizeof(name), "snapshots/%s/%02" PRId64, job->account.name,
             number / SNAPSHOT_PAGE % SNAPSHOT_PAGES);
    if (number % SNAPSHOT_PAGE)
        page = key_get_json(&p->api, name);
    page = page ? page : json_array();
    json_array_append(page, snapshot);
    key_put_json(&p->api, name, page, KEY_ANY);
    json_decref(page);
    api_publish(&p->api, "snapshot", snapshot);
}

static bool is_still_wanted(const struct terms *settings, const struct account *a)
{
    for (size_t i = 0; i < settings->accounts_n; i++) {
        if (settings->accounts[i].id == a->id)
            return true;
    }
    return false;
}

/* Stores the results of finished polls. If a write fails, the job is kept for a retry, and its account is not polled
 * meanwhile. */
static void write_books(struct poller *p)
{
    for (struct poll_job **job = p->jobs; job < p->jobs + ACCOUNTS_MAX; job++) {
        if (!*job || !(*job)->finished)
            continue;
        if (!earn_load_settings(&p->api, &p->settings, NULL, NULL))
            return;
        if (is_still_wanted(&p->settings, &(*job)->account)) {
            if (!book_put(&p->api, (*job)->account.name, &(*job)->book))
                return;
            if (!(*job)->book.failures)
                store_snapshot(p, *job);
        }
        poll_job_free(job);
    }
}

/* ---- assignment of accounts to hosts ---- */

static bool has_reported(const json_t *secrets, const json_t *host, char sign,
                         const struct account *a)
{
    char word[NAME_SIZE + 3];

    snprintf(word, sizeof(word), "%c%.*s ", sign, NAME_SIZE, a->name);
    for (const char *at = api_json_text(secrets, json_string_value(host));
         (at = strchr(at, ' ')) != NULL;) {
        if (strncmp(++at, word, strlen(word)) == 0)
            return true;
    }
    return false;
}

/* Prefers hosts that have the account's secret. If none has, picks among all hosts, so that one reports the missing
 * secret. */
static bool is_assigned_here(const struct poller *p, const struct account *a, const json_t *hosts,
                             const json_t *secrets)
{
    json_t *holders = json_array(), *host;
    bool all_reported = true;
    size_t i;

    json_array_foreach(hosts, i, host)
    {
        if (has_reported(secrets, host, '+', a))
            json_array_append(holders, host);
        else if (adapters[a->protocol]->secret != SECRET_NONE &&
                 !has_reported(secrets, host, '-', a))
            all_reported = false;
    }
    const char *owner =
        a->host[0] ? a->host : api_pick_host(json_array_size(holders) ? holders : hosts, a->name);
    bool mine = strcmp(owner, p->api.config->host) == 0;

    json_decref(holders);
    /* For a new account (its id is its creation time), each host at first knows only of its own secret. Wait for the
     * others' reports, so that they do not all poll it. */
    return mine && (a->host[0] || all_reported ||
                    clock_wall_us() / KITH_MS - a->id > SECRET_REPORTS_WAIT_MS);
}

static void start_due_polls(struct poller *p, const struct earn_pool_status observed[PROTOCOLS])
{
    json_t *hosts = api_list_hosts(&p->api), *secrets = key_get_dir(&p->api, "hosts");
    struct earn_snapshot s = {.terms = &p->settings, .now_s = clock_wall_us() / KITH_SEC};

    memcpy(s.statuses, observed, sizeof(s.statuses));
    if (hosts && secrets && books_get(&p->api, &p->settings, p->books)) {
        publish_secret_names(p, secrets);
        for (size_t i = 0; i < p->settings.accounts_n; i++) {
            const struct account *a = &p->settings.accounts[i];
            /* A last attempt in the future was recorded with a wrong clock. */
            bool due = p->books[i].next_s <= s.now_s || p->books[i].tried_s > s.now_s + HOUR_S;

            if (due && !snapshot_account_is_idle(&s, i) && is_assigned_here(p, a, hosts, secrets))
                start_poll(p, a, &p->books[i]);
        }
    }
    json_decref(hosts);
    json_decref(secrets);
}

static void do_round(struct poller *p)
{
    struct pool_service pools[PROTOCOLS];
    struct earn_pool_status observed[PROTOCOLS];

    if (!earn_load_settings(&p->api, &p->settings, NULL, NULL) ||
        !pools_get(&p->api, &p->settings, pools, observed))
        return;
    for (size_t i = 0; i < PROTOCOLS; i++)
        p->runs_here[i] = p->runs_here[i] || pools[i].running;
    start_due_polls(p, observed);
}

static void enforce_idle_priority(struct poller *p)
{
    if (clock_now_us() < p->next_priority_us)
        return;
    p->next_priority_us = clock_now_us() + WAKE_MS * KITH_MS;
    for (size_t i = 0; i < PROTOCOLS; i++) {
        const char *service = p->settings.pools[i].service;

        p->runs_here[i] = p->runs_here[i] && *service && pool_set_idle_priority(&p->api, service);
    }
}

static void handle_responses(struct poller *p)
{
    struct http_response response;

    for (const struct http_client *c; (c = http_group_next(p->requests, &response)) != NULL;) {
        struct poll_job **job = p->jobs;

        while (!*job || (*job)->fetch.client != c)
            job++;
        handle_response(p, *job, &response);
    }
}

void poller_run(const struct api_config *config)
{
    struct poller *p = mem_alloc(sizeof(*p));
    kith_time next_round_us = 0;

    p->api.config = config;
    p->requests = http_group_new();
    while (!earn_is_stopping()) {
        if (clock_now_us() >= next_round_us) {
            next_round_us = clock_now_us() + ROUND_US;
            do_round(p);
        }
        enforce_idle_priority(p);
        handle_responses(p);
        write_books(p);
        (void)http_group_wait(p->requests, WAKE_MS * KITH_MS, /* fd= */ -1);
    }
    for (struct poll_job **job = p->jobs; job < p->jobs + ACCOUNTS_MAX; job++) {
        if (*job)
            poll_job_free(job);
    }
    http_group_free(p->requests);
    fetch_deinit(&p->api.fetch);
    mem_free(p);
}

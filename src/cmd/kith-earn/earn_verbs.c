/* The program `kith-earn`: command dispatch, and the commands that change state. */
#include "cmd/kith-earn/earn_verbs.h"

#include "addons/earn/daemon/earn_settings.h"
#include "addons/earn/raw_json.h"
#include "cmd/kith/cli_request.h"
#include "formats/spec/units.h"
#include "formats/view/rfc3339.h"
#include "lib/os/curl_calls.h"

#include <limits.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define CAS_ATTEMPTS     5 /* to write the settings despite concurrent writers */
#define POLL_INTERVAL_US 100000
#define FIRST_POLL_S     8 /* added to an account's deadline, for the service to start */

/* ---- settings ---- */

/* Changes the settings, and returns an exit status. */
typedef int settings_edit(struct kith *k, struct api *a, json_t *settings);

static json_t *ensure_object(json_t *object, const char *name)
{
    if (!json_is_object(json_object_get(object, name)))
        json_object_set_new(object, name, json_object());
    return json_object_get(object, name);
}

/* Applies the KEY=VALUE arguments from index `first` on. An empty value removes the key. */
static int apply_pairs(struct kith *k, json_t *into, int first)
{
    static const char *const reserved[] = {"protocols", "accounts", "protocol", "added"};

    for (int i = first; kith_word(k, i); i++) {
        const char *word = kith_word(k, i), *equals = strchr(word, '=');

        if (!equals || equals == word)
            return kith_usage(k, "'%s' is not a setting: expected KEY=VALUE", word);
        const char *key = arena_str(&k->mem, bytes_of(word, (size_t)(equals - word)));

        for (size_t n = 0; n < sizeof(reserved) / sizeof(*reserved); n++) {
            if (strcmp(key, reserved[n]) == 0)
                return kith_usage(k, "there is no setting '%s'", key);
        }
        if (strcmp(key, "secret") == 0 || strcmp(key, "token") == 0 || strcmp(key, "key") == 0)
            return kith_usage(k, "all hosts can read the settings: an account's secret belongs in "
                                 "the file " EARN_DIRECTORY "/NAME, with the mode 0600");
        if (!equals[1])
            json_object_del(into, key);
        else if (json_object_set_new(into, key, json_string(equals + 1)) != 0)
            return kith_usage(k, "a setting has to be UTF-8");
    }
    return KITH_DONE;
}

/* Edits the settings by compare-and-set. The stored settings may be invalid, so that they can be repaired. *ret gets
 * the new settings. */
static int change_settings(struct kith *k, struct api *a, settings_edit *edit, struct terms *ret)
{
    int r = KEY_CHANGED;

    for (int i = 0; i < CAS_ATTEMPTS && r == KEY_CHANGED; i++) {
        char why[REMARK_SIZE];
        json_t *settings;
        uint64_t index;

        if (i)
            connection_pause();
        earn_load_settings(a, ret, &settings, &index);
        if (!settings)
            break;
        int status = edit(k, a, settings);

        if (status == KITH_DONE && !settings_read(ret, settings, why))
            status = kith_usage(k, "%s", why);
        if (status == KITH_DONE)
            r = key_put_json(a, "settings", settings, index);
        json_decref(settings);
        if (status)
            return status;
    }
    return r ? kith_failed("%s", a->why) : KITH_DONE;
}

static int edit_settings(struct kith *k, struct api *a, json_t *settings)
{
    (void)a;
    if (protocol_by_name(kith_word(k, 0)) < 0)
        return apply_pairs(k, settings, 0);
    return apply_pairs(k, ensure_object(ensure_object(settings, "protocols"), kith_word(k, 0)), 1);
}

static int cmd_earn_set(struct kith *k, struct api *a)
{
    struct terms *t = arena_alloc(&k->mem, sizeof(*t));
    const char *first = kith_word(k, 0);
    int protocol = protocol_by_name(first), status = KITH_DONE;
    json_t *settings;

    if (first && protocol < 0 && !strchr(first, '='))
        return kith_usage(k, "'%s' is neither KEY=VALUE nor one of " PROTOCOL_NAMES, first);
    if (k->args.words_n > (protocol >= 0))
        status = change_settings(k, a, edit_settings, t);
    if (status)
        return status;
    if (!earn_load_settings(a, t, &settings, NULL)) {
        json_decref(settings);
        return kith_failed("%s", a->why);
    }
    json_t *rows = json_array();
    const char *service = protocol < 0 ? "" : t->pools[protocol].service;

    settings_list(rows, settings, protocol);
    json_decref(settings);
    if (*service && api_request(a, "GET", (struct bytes){0}, "/api/v1/services/%s", service) == 404)
        kith_progress("there is no service %s yet", service);
    return earn_show_rows(k, rows, (const char *const[]){"setting", "value", "meaning", NULL});
}

/* ---- accounts ---- */

static bool is_loopback_url(const char *url)
{
    const char *host = strstr(url, "://");

    return host && (strncmp(host, "://127.", 7) == 0 || strncmp(host, "://localhost", 12) == 0 ||
                    strncmp(host, "://[::1]", 8) == 0);
}

static int edit_add_account(struct kith *k, struct api *a, json_t *settings)
{
    const char *name = kith_word(k, 0), *protocol = kith_word(k, 1);
    json_t *account = ensure_object(ensure_object(settings, "accounts"), name);

    if (protocol_by_name(protocol) < 0)
        return kith_usage(k, "there is no protocol '%s': use " PROTOCOL_NAMES, protocol);
    if (!account)
        return kith_usage(k, "an account's name has lower-case letters, digits and dashes");
    if (json_object_size(account) && strcmp(api_json_text(account, "protocol"), protocol) != 0)
        return kith_failed("%s is an account of %s: remove it first, or choose another name", name,
                           api_json_text(account, "protocol"));
    if (!json_object_size(account))
        json_object_update_new(
            account, json_pack("{s:s,s:o}", "protocol", protocol, "added",
                               json_sprintf("%lld", (long long)clock_wall_us() / KITH_MS)));
    int status = apply_pairs(k, account, 2);
    const char *host = api_json_text(account, "host");

    if (!*host && is_loopback_url(api_json_text(account, "url")))
        json_object_set_new(account, "host", json_string(a->config->host));
    else if (status == KITH_DONE && *host && strcmp(host, "any") != 0 &&
             api_request(a, "GET", (struct bytes){0}, "/api/v1/members/%s", host) == 404)
        return kith_failed("there is no host %s: `kith members` lists them", host);
    return status;
}

/* Returns the owner of the daemon's socket, who can also read its token. The default is root. */
static const char *daemon_user(const struct kith *k)
{
    const char *peer = k->args.text[FLAG_ADDR] ? k->args.text[FLAG_ADDR] : getenv("KITH_ADDR");
    struct stat s;
    const struct passwd *user = peer && stat(peer, &s) == 0 ? getpwuid(s.st_uid) : NULL;

    return user ? user->pw_name : "root";
}

static int start_service(struct kith *k, struct api *a)
{
    const char *dir = getenv("KITH_EARN_DIR");
    char self[PATH_MAX] = "";
    long status = api_request(a, "GET", (struct bytes){0}, "/api/v1/services/" EARN_SERVICE);
    json_t *found = api_parse_if_ok(a, status);
    bool runs = strcmp(api_json_text(found, "desired"), "running") == 0;

    json_decref(found);
    if (runs)
        return KITH_DONE;
    if (readlink("/proc/self/exe", self, sizeof(self) - 1) <= 0)
        return kith_failed("cannot determine the path of this program");
    json_t *file =
        json_pack("{s:s,s:s,s:s,s:{s:[s,s,s]},s:{s:s*},s:{s:[s,s]},s:{s:s,s:s}}", "service",
                  EARN_SERVICE, "count", "every", "user", daemon_user(k), "run", "exec", self,
                  "earn", "serve", "env", "KITH_EARN_DIR", dir, "restart", "backoff", "1s", "2s",
                  "stop", "grace", "20s", "after", "off");
    char *text = json_dumps(file, 0); /* JSON is valid YAML */

    status = text ? api_request(a, "PUT", bytes_str(text), "/api/v1/services") : 0;
    free(text);
    json_decref(file);
    return status == 202 ? KITH_DONE : kith_failed("cannot start " EARN_SERVICE ": %s", a->why);
}

/* Returns the account's status once it has been polled after `before`, or its state is "resting". Returns NULL until
 * then. */
static json_t *find_polled_account(struct api *a, const char *name, const char *before)
{
    json_t *status = key_get_json(a, "status"), *entry, *ret = NULL;
    size_t i;

    json_array_foreach(json_object_get(status, "accounts"), i, entry)
    {
        if (!ret && strcmp(api_json_text(entry, "account"), name) == 0 &&
            (strcmp(api_json_text(entry, "polled"), before) > 0 ||
             strcmp(api_json_text(entry, "state"), "resting") == 0))
            ret = json_incref(entry);
    }
    json_decref(status);
    return ret;
}

static int show_first_poll(struct kith *k, struct api *a, const struct account *account,
                           int64_t tried_s)
{
    int default_ms = (int)(account->deadline_s + FIRST_POLL_S) * 1000;
    kith_time until_us = clock_now_us() + cli_timeout_ms(k, default_ms) * KITH_MS;
    const char *before = arena_str(&k->mem, bytes_str(rfc3339_text(tried_s * 1000).s));
    json_t *entry;

    while (!(entry = find_polled_account(a, account->name, before)) && clock_now_us() < until_us)
        usleep(POLL_INTERVAL_US);
    if (entry)
        return earn_show_rows(k, json_pack("[o]", entry),
                              (const char *const[]){"account", "protocol", "host", "currency",
                                                    "month", "owed", "state", "remark", NULL});
    kith_progress(
        "%s is added, and was not polled yet: see `kith earn` and `kith service " EARN_SERVICE "`",
        account->name);
    return KITH_DONE;
}

static int cmd_earn_add(struct kith *k, struct api *a)
{
    struct terms *t = arena_alloc(&k->mem, sizeof(*t));
    struct cashbook *books = arena_array(&k->mem, ACCOUNTS_MAX, sizeof(*books));
    int status = change_settings(k, a, edit_add_account, t);
    size_t at = 0;

    if (status || (status = start_service(k, a)) != KITH_DONE)
        return status;
    while (strcmp(t->accounts[at].name, kith_word(k, 0)) != 0)
        at++;
    if (!books_get(a, t, books))
        return kith_failed("%s", a->why);
    struct cashbook *book = &books[at];

    if (book->failures) { /* skip the backoff, so that the user sees whether a fix worked */
        book->next_s = clock_wall_us() / KITH_SEC;
        book_put(a, kith_word(k, 0), book);
    }
    return show_first_poll(k, a, &t->accounts[at],
                           book->failures ? book->tried_s : t->accounts[at].id / 1000 - 1);
}

static int edit_remove_account(struct kith *k, struct api *a, json_t *settings)
{
    (void)a;
    if (json_object_del(json_object_get(settings, "accounts"), kith_word(k, 0)) != 0)
        return kith_failed("there is no account %s", kith_word(k, 0));
    return KITH_DONE;
}

static int cmd_earn_off(struct kith *k, struct api *a)
{
    long status = api_request(a, "DELETE", (struct bytes){0}, "/api/v1/services/" EARN_SERVICE);

    (void)k;
    if (status != 202 && status != 404)
        return kith_failed("%s", a->why);
    kith_progress("polling and moves are stopped; `kith earn add NAME PROTOCOL` starts them again");
    return KITH_DONE;
}

static int cmd_earn_rm(struct kith *k, struct api *a)
{
    struct terms *t = arena_alloc(&k->mem, sizeof(*t));
    const char *name = kith_word(k, 0);
    int status = change_settings(k, a, edit_remove_account, t);

    if (status)
        return status;
    if (api_request(a, "DELETE", (struct bytes){0}, EARN_KEYS "books/%s", name) != 200 ||
        api_request(a, "DELETE", (struct bytes){0}, EARN_KEYS "snapshots/%s/?recurse", name) != 200)
        return kith_failed("%s is removed, but not what it earned: %s", name, a->why);
    kith_progress("%s is removed%s", name,
                  t->accounts_n ? "" : "; it was the last, and `kith earn off` stops the service");
    return KITH_DONE;
}

/* ---- moves ---- */

enum { REQUEST_PENDING = -1, REQUEST_RUNNING = -2 };

/* Reads the service's record of moves (the key "desk"), in which `wish` is a request's id. Returns an exit status
 * once the request has finished, otherwise REQUEST_PENDING or REQUEST_RUNNING. */
static int poll_move_request(struct kith *k, struct api *a, struct desk *d, int64_t id)
{
    struct buf text = {0};
    bool read = key_get(a, "desk", &text, NULL) == 0 &&
                stored_read(d, sizeof(*d), desk_fields, buf_bytes(&text));

    buf_deinit(&text);
    for (const struct reallocation *r = d->moves; r < d->moves + d->moves_n; r++) {
        if (r->wish != id)
            continue;
        if (reallocation_is_open(r))
            return REQUEST_RUNNING;
        if (r->state != MOVE_DONE)
            return kith_failed("the move was rolled back, because %s", r->failure);
        return earn_show_rows(k, json_pack("[o]", reallocation_json(r)),
                              (const char *const[]){"state", "steps", NULL});
    }
    return read && d->wish == id ? kith_failed("nothing moves: %s", d->refusal) : REQUEST_PENDING;
}

/* Writes a move request to the key "wish", and waits for its result. Releases `units`; NULL requests the planned
 * move. */
static int request_move(struct kith *k, struct api *a, json_t *units)
{
    int64_t id = clock_wall_us() / KITH_MS;
    json_t *value = json_pack("{s:I,s:o*}", "id", (json_int_t)id, "units", units);
    struct desk *d = arena_alloc(&k->mem, sizeof(*d));
    kith_time accept_by_us = clock_now_us() + (MOVE_REQUEST_TTL_S + 2) * KITH_SEC;
    kith_time finish_by_us = clock_now_us() + cli_timeout_ms(k, 10 * 60 * 1000) * KITH_MS;
    json_t *hosts = api_list_hosts(a);
    bool runs = json_array_size(hosts) > 0;
    int r = runs ? key_put_json(a, "wish", value, KEY_ANY) : 0, status;

    json_decref(hosts);
    json_decref(value);
    if (!runs || r)
        return kith_failed("%s", runs ? a->why
                                      : "the service " EARN_SERVICE
                                        " does not run: `kith earn add` starts it");
    while ((status = poll_move_request(k, a, d, id)) < 0) {
        if (clock_now_us() > finish_by_us)
            return kith_failed(
                "the move is still in progress: `kith earn plan` will show its result");
        if (status == REQUEST_PENDING && clock_now_us() > accept_by_us)
            return kith_failed(
                "kith-earn did not start the move: another is in progress, or see `kith logs " EARN_SERVICE
                "`");
        usleep(POLL_INTERVAL_US);
    }
    return status;
}

static int cmd_earn_plan(struct kith *k, struct api *a)
{
    return args_has(&k->args, FLAG_APPLY) ? request_move(k, a, NULL) : earn_show_plan(k, a);
}

static int cmd_earn_move(struct kith *k, struct api *a)
{
    json_t *units = json_object();

    for (int i = 0; kith_word(k, i); i++) {
        const char *word = kith_word(k, i), *equals = strchrnul(word, '=');
        const char *name = arena_str(&k->mem, bytes_of(word, (size_t)(equals - word)));
        uint64_t n;

        if (protocol_by_name(name) < 0 || !*equals || units_parse_uint(bytes_str(equals + 1), &n) ||
            n > UNITS_MAX || json_object_get(units, name)) {
            json_decref(units);
            return kith_usage(k,
                              "'%s': name each of " PROTOCOL_NAMES
                              " once at most, with up to %d units, as in golem=3",
                              word, UNITS_MAX);
        }
        json_object_set_new(units, name, json_integer((json_int_t)n));
    }
    return request_move(k, a, units);
}

/* ---- the service ---- */

static int cmd_earn_serve(struct kith *k, struct api *a)
{
    (void)k;
    return earn_serve(a->config);
}

static int run_command(struct kith *k)
{
    static const struct {
        const char *name;
        int (*run)(struct kith *k, struct api *a);
    } verbs[] = {
        {"earn add", cmd_earn_add},
        {"earn rm", cmd_earn_rm},
        {"earn set", cmd_earn_set},
        {"earn plan", cmd_earn_plan},
        {"earn move", cmd_earn_move},
        {"earn off", cmd_earn_off},
        {"earn serve", cmd_earn_serve},
        {"earn alerts", earn_show_alerts},
        {"earn report", earn_report},
        {"earn export", earn_export},
        {"earn", earn_show},
    };
    struct api_config config;
    struct api a = {.config = &config};
    size_t i = 0;

    while (verbs[i].run != earn_show && strcmp(verbs[i].name, k->verb->name) != 0)
        i++;
    if (!curl_calls_load())
        return kith_failed(CURL_CALLS_MISSING);
    json_object_seed(0); /* before there are threads */
    if (getenv("KITH_INSTANCE"))
        cli_use_own_daemon(k);
    int status = api_find(&config, k);

    if (status == KITH_DONE)
        status = verbs[i].run(k, &a);
    fetch_deinit(&a.fetch);
    return status;
}

int main(int argc, char **argv)
{
    return kith_main(argc, argv, (struct add_ons){.earn = run_command});
}

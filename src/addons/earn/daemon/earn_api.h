#ifndef KITH_EARN_API_H
#define KITH_EARN_API_H
/*
 * kith-earn's client for the HTTP API of the local daemon. All of kith-earn's state is in the key-value store, below
 * EARN_KEYS, so it needs no file and no port, and any host can take over from another:
 *
 *     KEY                     CONTENTS                            WRITER
 *     settings                see earn_settings.h                 `kith earn`, with CAS
 *     wish                    a move requested by the user        `kith earn`
 *     hosts/HOST              which accounts' secrets HOST has    HOST
 *     books/ACCOUNT           see addons/earn/cashbook.h          the polling host
 *     snapshots/ACCOUNT/N     recent readings, a ring of pages    the polling host
 *     desk                    see addons/earn/desk.h              the decider, with CAS
 *     status, report, alerts  output for users                    the decider
 *
 * A client is not thread-safe. Functions that fail leave the reason in `why`. Returned JSON values are new references.
 */
#include "addons/earn/cashbook.h"
#include "addons/earn/daemon/earn_fetch.h"
#include "lib/base/arena.h"

#include <jansson.h>

#define EARN_SERVICE "kith-earn"
#define EARN_KEYS    "/v1/kv/kith/earn/"
/* Holds secrets, kith.token and kith.url. $KITH_EARN_DIR overrides it. */
#define EARN_DIRECTORY "/etc/kith/earn"

#define API_TIMEOUT_US (3 * KITH_SEC)

struct api_config { /* all strings are borrowed */
    const char *url, *token_file, *directory;
    const char *token; /* overrides token_file unless NULL */
    const char *host;  /* name of this host */
};

struct api {
    const struct api_config *config;
    struct fetch fetch; /* holds the last response */
    char why[REMARK_SIZE];
};

/* The first line of a file that holds a token or a URL. It is empty if the file cannot be read. */
void api_read_line(struct buf *ret, const char *path);

/* Sends a request and blocks. Returns the HTTP status, or 0 if there was no response. */
long api_request(struct api *a, const char *method, struct bytes body, const char *path, ...)
    __attribute__((format(printf, 4, 5)));
json_t *
api_parse_response(const struct api *a); /* parses the last response; NULL if it is not JSON */
/* Like api_parse_response(), but returns NULL unless `status` is 200. */
json_t *api_parse_if_ok(struct api *a, long status);

const char *api_json_text(const json_t *object, const char *name); /* "" if missing */
int64_t api_json_number(const json_t *object, const char *name);

enum { KEY_ABSENT = 1, KEY_FAILED = 2, KEY_CHANGED = 3 };
#define KEY_ANY UINT64_MAX

/* Reads a key into *ret, replacing its contents. Returns 0, KEY_ABSENT or KEY_FAILED. The optional *ret_index is the
 * CAS index for key_put(), and is 0 for an absent key. */
int key_get(struct api *a, const char *name, struct buf *ret, uint64_t *ret_index);
json_t *key_get_json(struct api *a, const char *name); /* NULL if absent, unreadable or not JSON */
/* Returns an object that maps the keys in a directory to their string values, or NULL on failure. */
json_t *key_get_dir(struct api *a, const char *directory);
/* Compare-and-set through a majority of the voters, or an unconditional write if `index` is KEY_ANY. Returns 0,
 * KEY_FAILED or KEY_CHANGED. */
int key_put(struct api *a, const char *name, struct bytes value, uint64_t index);
int key_put_json(struct api *a, const char *name, const json_t *value, uint64_t index);
/* Like key_put(), for a struct that `fields` describes. */
int key_put_stored(struct api *a, const char *name, const struct stored_field *fields,
                   const void *value, uint64_t index);

/* Publishes `value` on the topic earn.WHAT. Steals the reference. */
void api_publish(struct api *a, const char *what, json_t *value);

/* Fills `ret` with one cashbook (earnings history) per account. An account without a stored cashbook gets an empty
 * one. */
bool books_get(struct api *a, const struct terms *settings, struct cashbook *ret);
bool book_put(struct api *a, const char *name, const struct cashbook *b);

/* Returns the names of the hosts that run kith-earn, or NULL on failure. */
json_t *api_list_hosts(struct api *a);
/* Picks the host responsible for `key` by rendezvous hashing. Returns "" if `hosts` is empty. */
const char *api_pick_host(const json_t *hosts, const char *key);

#endif

#ifndef KITH_EARN_DAEMON_API_H
#define KITH_EARN_DAEMON_API_H
/*
 * The HTTP API of this host's daemon, as kith-earn uses it. All of kith-earn's state is in the key-value store, below
 * EARN_KEYS, so it needs no file and no port, and any host can continue where another stopped:
 *
 *     settings             the user's settings (earn_settings.h)        by `kith earn`, with cas
 *     wish                 a move that a person waits for               by `kith earn`
 *     hosts/HOST           the accounts whose secret a host has         by that host
 *     books/ACCOUNT        addons/earn/cashbook.h                              by the host that polls it
 *     snapshots/ACCOUNT/N  its last readings, in a ring of pages        likewise
 *     desk                 addons/earn/desk.h                                  by the host that decides, with cas
 *     status, report, alerts   what people see                          likewise, without
 *
 * A client is used by one thread. Functions that fail leave the reason in `why`.
 */
#include "addons/earn/cashbook.h"
#include "addons/earn/daemon/earn_fetch.h"
#include "lib/base/arena.h"

#include <jansson.h>

#define EARN_SERVICE   "kith-earn"
#define EARN_KEYS      "/v1/kv/kith/earn/"
#define EARN_DIRECTORY "/etc/kith/earn" /* or $KITH_EARN_DIR: secrets, kith.token and kith.url */

#define API_WITHIN_US (3 * KITH_SEC)

struct api_place { /* in the memory of `kith` */
    const char *url, *token_file, *directory;
    const char *token; /* in place of that file's; NULL: none */
    const char *host;  /* this one's name */
};

struct api {
    const struct api_place *place;
    struct fetch fetch; /* with the last answer */
    char why[REMARK_SIZE];
};

/* The first line of a file that holds a token or a URL. It is empty if the file cannot be read. */
void api_read_line(struct buf *ret, const char *path);

/* The status, or 0 where there is no answer. */
long api_ask(struct api *a, const char *method, struct bytes body, const char *path, ...)
    __attribute__((format(printf, 4, 5)));
json_t *api_json(const struct api *a); /* the last answer; NULL: it is no JSON */
/* The same of an answer with this status, if that is 200. */
json_t *api_json_if(struct api *a, long status);

const char *text_in(const json_t *object, const char *name); /* "" where there is none */
int64_t number_in(const json_t *object, const char *name);

enum { KEY_ABSENT = 1, KEY_FAILED = 2, KEY_CHANGED = 3 };
#define KEY_ANY UINT64_MAX

/* *ret is replaced. *ret_index, which may be NULL, is for key_put(); 0 of a key that is absent. */
int key_get(struct api *a, const char *name, struct buf *ret, uint64_t *ret_index);
json_t *key_json(struct api *a, const char *name); /* NULL: absent, failed, or no JSON */
/* The keys in a directory, as an object of their values, which are strings. NULL: it failed. */
json_t *key_directory(struct api *a, const char *directory);
/* Only if it is still at `index`, as a majority of the voters decides; or KEY_ANY. */
int key_put(struct api *a, const char *name, struct bytes value, uint64_t index);
int key_put_json(struct api *a, const char *name, const json_t *value, uint64_t index);
int key_put_stored(struct api *a, const char *name, const struct stored_field *fields,
                   const void *value, uint64_t index);

/* A message of the topic earn.WHAT; takes the value over. */
void api_publish(struct api *a, const char *what, json_t *value);

/* One for each account; empty where there is none of it yet. */
bool books_get(struct api *a, const struct terms *t, struct cashbook *ret);
bool book_put(struct api *a, const char *name, const struct cashbook *b);

/* The names of the hosts on which kith-earn runs. NULL: it failed. */
json_t *api_hosts(struct api *a);
/* The one of these whose turn it is, by rendezvous hashing; "" of none. */
const char *host_for(const json_t *hosts, const char *what);

#endif

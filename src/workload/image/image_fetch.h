#ifndef KITH_CMD_IMAGE_FETCH_H
#define KITH_CMD_IMAGE_FETCH_H
/*
 * Shared by the fetching of images and of artifacts: steps that run a program, their messages, and the handling of
 * their failures.
 */
#include "lib/base/arena.h"
#include "workload/image/image_tool.h"

#include <limits.h>

enum { FETCH_DONE, FETCH_WRONG, FETCH_HOST }; /* exit status of kith-image */

/* Exit status of a program that knows better than its words: it may go well later, or on another host. */
enum { FETCH_LATER = 75, FETCH_ELSEWHERE = 71 };

#define FETCH_TIMEOUT_US (2 * KITH_MIN) /* with one that does not answer, or sends nothing */

struct image_description;

struct fetch {
    const char *store;
    struct bytes reference;
    const char *what; /* for people: "image nginx:1.25", */
    const char *able; /* and what a host could do if it had the programs: "run containers" */
    uint64_t most_bytes;
    uint64_t used_bytes; /* of those, by the layers below the one that is being unpacked */
    /* The folder that is filled; what comes packed is in `layout`, and is unpacked into `root`. */
    char fresh[PATH_MAX], layout[PATH_MAX + 16], root[PATH_MAX + 16];
    const char *doing;
    const struct image_description *push; /* what a client is pushing; NULL: it is fetched */
    bool without_registry; /* nothing waits for the image, so it is not worth a pull */
    /* Tried between two attempts of fetch_patiently(). Returns as image_peers_fetch(); may be NULL. */
    int (*other_source)(struct fetch *f);
    const char
        *peer_error; /* why the last host that was asked did not send it; NULL: none has failed */
    const char *useless_peers; /* the ids of the hosts that are not asked again; may be NULL */
    struct arena mem;
};

/* A line for kith-run. */
void fetch_say(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* The last of those lines. */
const char *fetch_last_line(void);

/* f->peer_error as the end of a message; empty if there is none. */
const char *fetch_peer_error(struct fetch *f);

/* Runs t, whose `folder` it fills. `doing` is what people read: "unpacking". Says what went wrong. */
int fetch_step(struct fetch *f, const char *doing, struct tool *t);
/* The same, and again while what goes wrong may pass. */
int fetch_patiently(struct fetch *f, struct tool *t);

/* It is larger than what is fetched: so it is said, and for a while it is not tried again. */
bool fetch_was_refused(struct fetch *f);
int fetch_refuse(const struct fetch *f);

/* FETCH_DONE if `bytes` is within the limit; otherwise it refuses the image. */
int fetch_check_size(struct fetch *f, uint64_t bytes);

/* Reports "cannot VERB WHAT" with errno, and returns FETCH_HOST. */
int fetch_fail(const struct fetch *f, const char *verb);

/* Flushes the file system of `dir` to disk. 0, or 1 with errno. */
int fetch_sync(const char *dir);

void fetch_remove(const char *path);

#endif

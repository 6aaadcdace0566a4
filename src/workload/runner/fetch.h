#ifndef KITH_CMD_KITH_RUN_FETCH_H
#define KITH_CMD_KITH_RUN_FETCH_H
/* How kith-run gets an image or an artifact: from the host's store, or by running kith-image. */
#include "workload/runtime/images.h"

/* Returns the path of a program in the same directory as kith-run. */
char *fetch_sibling_path(struct arena *mem, const char *program);
/* Records kith-run's own path. Call it first: in another mount namespace, /proc/self/exe resolves to a path outside
 * a chroot. */
void fetch_locate_self(void);

/* Reports to kithd what a starting instance is waiting for. */
typedef void fetch_progress_fn(const char *text);

struct fetch_options {
    const char *store;
    struct bytes reference;
    struct bytes login; /* see core/wire/registry_login.h; empty: none */
    uint64_t max_bytes;
    int signals; /* a signalfd; any signal but SIGCHLD cancels the fetch */
    fetch_progress_fn *on_progress;
};

/* Restricts later artifact downloads to the private networks that this service may reach. */
void fetch_confine(const struct run_intent *intent);

/* Fetches the image unless the store has it, and locks it against removal. *ret points into `mem`. Returns as
 * child_start(). */
int fetch_image(struct image *ret, const struct fetch_options *o, struct arena *mem, char *why,
                size_t why_size);

/* Gets the seccomp filter for a container with these capabilities, in `mem`. Returns as child_start(). */
int fetch_seccomp(struct bytes *ret, const struct fetch_options *o, uint64_t capabilities,
                  bool hardened, struct arena *mem, char *why, size_t why_size);

#endif

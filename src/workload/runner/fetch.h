#ifndef KITH_CMD_KITH_RUN_FETCH_H
#define KITH_CMD_KITH_RUN_FETCH_H
/* How kith-run gets an image or an artifact: from the host's store, or by running kith-image. */
#include "workload/runtime/images.h"

/* The path of a program that lies beside this one. */
char *fetch_beside(struct arena *mem, const char *program);
/* Has to come first. From another mount namespace, /proc/self/exe reads as a path outside of a chroot. */
void fetch_locate(void);

/* Tells kithd what an instance that does not run yet waits for. */
typedef void fetch_tell(const char *text);

struct fetch_order {
    const char *store;
    struct bytes reference;
    struct bytes login; /* see core/wire/registry_login.h; empty: none */
    uint64_t most_bytes;
    int signals; /* a signalfd: any that kithd sends calls it off */
    fetch_tell *tell;
};

/* From now on an artifact is fetched with no more reach than this service has in private networks. */
void fetch_confine(const struct run_intent *intent);

/* 0: it is there and held; what *ret points to lies in mem. Else as child_start(). */
int fetch_image(struct image *ret, const struct fetch_order *o, struct arena *mem, char *why,
                size_t why_size);

/* The seccomp filter for a container with these capabilities, in mem. 0, or as child_start(). */
int fetch_seccomp(struct bytes *ret, const struct fetch_order *o, uint64_t capabilities,
                  struct arena *mem, char *why, size_t why_size);

#endif

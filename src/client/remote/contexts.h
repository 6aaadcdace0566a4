#ifndef KITH_REMOTE_CONTEXTS_H
#define KITH_REMOTE_CONTEXTS_H
/*
 * Named clusters, stored below the operator's directory (`base`):
 *
 *     current-context          the name that commands use by default
 *     contexts/NAME/           the operator's directory for this cluster: keys and login token
 *     contexts/NAME/hosts      addresses, one per line
 *     contexts/NAME/last-host  the address to try first
 *
 * Functions return 0, a condition of lib/os/file.h, or -errno. A name must have passed contexts_name_ok().
 */
#include "lib/base/arena.h"

#define CONTEXTS_LOCAL     "local" /* no context: the daemon of this machine */
#define CONTEXTS_HOSTS_MAX 64

struct kith_context {
    const char *name, *directory;
    const char *hosts[CONTEXTS_HOSTS_MAX];
    uint32_t hosts_n;
    uint32_t first; /* the index of the host to try first */
    struct arena mem;
};

bool contexts_name_ok(const char *name);

/* Returns FILE_ABSENT with an empty context of that name in *ret, or FILE_TOO_LONG for too many hosts. Call
 * contexts_deinit() in every case. */
int contexts_load(struct kith_context *ret, const char *base, const char *name);
void contexts_deinit(struct kith_context *c);

/* Adds a copy of the address, unless it is present. Returns false if the context is full. */
bool contexts_add(struct kith_context *c, const char *address);
/* Adds the address on each line of a `hosts` file, and overwrites `text`. Returns false if the context is full. */
bool contexts_parse(struct kith_context *c, char *text);
int contexts_save(struct kith_context *c);
/* Deletes the context's directory, including its keys. */
int contexts_remove(struct kith_context *c);

/* Later commands try this host first. It is only a hint, so a failure is ignored. */
void contexts_prefer(struct kith_context *c, uint32_t index);

/* Returns the names of all contexts, sorted. */
const char **contexts_list_names(const char *base, uint32_t *ret_n, struct arena *mem);

/* CONTEXTS_LOCAL if none was chosen. The name is as stored, and not checked. */
const char *contexts_current(const char *base, struct arena *mem);
int contexts_use(const char *base, const char *name, struct arena *mem);

#endif

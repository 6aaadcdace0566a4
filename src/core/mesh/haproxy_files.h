#ifndef KITH_MESH_HAPROXY_FILES_H
#define KITH_MESH_HAPROXY_FILES_H
/*
 * The files that HAProxy's configuration refers to: certificates with keys, maps and lists. They are to be written next
 * to it, accessible only to their owner.
 */
#include "lib/base/arena.h"
#include "lib/base/buf.h"

struct haproxy_file {
    struct bytes name, text;
};

struct haproxy_files {
    struct haproxy_file *list; /* the caller allocates enough entries */
    uint32_t n;
    struct arena *mem; /* holds the copies of names and contents */
};

/* Copies `text`, and then wipes and empties it, because it may contain a key. */
void haproxy_files_add(struct haproxy_files *f, const char *name, struct buf *text);

#endif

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
    struct haproxy_file *list; /* with room for all that are added */
    uint32_t n;
    struct arena *mem; /* where names and texts are copied to */
};

/* Takes the text out of `text`, which is wiped: it may be a key. */
void haproxy_files_add(struct haproxy_files *f, const char *name, struct buf *text);

#endif

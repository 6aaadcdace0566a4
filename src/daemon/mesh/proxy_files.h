#ifndef KITH_SHELL_PROXY_FILES_H
#define KITH_SHELL_PROXY_FILES_H
/* The files that HAProxy's configuration refers to: certificates, keys, and the addresses of instances. */
#include "core/mesh/haproxy_tls.h"

/* Writes the files into `dir_path`, each atomically and readable only by its owner, and removes all other
 * certificates there. They are not synced, since the next start recreates them. Returns 0, or 1 with errno set. */
int proxy_files_write(const char *dir_path, const struct haproxy_file *files, uint32_t n);

/* Returns a number that changes when the file at `path` is modified or, for a directory, when an entry is modified,
 * added or removed. Returns 0 if the path does not exist. */
uint64_t proxy_files_fingerprint(const char *path);

#endif

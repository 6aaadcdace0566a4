#ifndef KITH_SHELL_PROXY_FILES_H
#define KITH_SHELL_PROXY_FILES_H
/* The files that HAProxy's configuration refers to: certificates, keys, and the addresses of instances. */
#include "core/mesh/haproxy_tls.h"

/* Writes them into the folder, whole and for their owner alone, and removes certificates that are none of them. Not
 * synced: they are made again at the next start. 0, or 1 with errno. */
int proxy_files_write(const char *folder, const struct haproxy_file *files, uint32_t n);

/* When what is at this path, or in that folder, was changed last; another number when one came or went. 0: nothing is
 * there. */
uint64_t proxy_files_changed(const char *path);

#endif

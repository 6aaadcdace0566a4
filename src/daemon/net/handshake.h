#ifndef KITH_SHELL_HANDSHAKE_H
#define KITH_SHELL_HANDSHAKE_H
/*
 * Memory for the secrets of CURVE handshakes.
 *
 * libzmq allocates it from libsodium, which gives each allocation its own pages with guard pages around them. That
 * takes ten system calls, about six times per handshake. It is a fifth of a handshake's cost, and locks the whole
 * address space each time. So the program interposes its own sodium_malloc(), sodium_allocarray() and sodium_free(), as
 * the dynamic linker allows (accepted.h does the same). They hand out slots of one region, which is locked into memory
 * once and excluded from core dumps, and they wipe each slot when it is freed. Allocations that do not fit come from
 * the heap, and are also wiped.
 */

#include <stddef.h>

/* Replacements for libsodium's functions. The memory has no guard pages, so do not use sodium_mprotect_*() on it.
 * sodium_malloc() is replaced too, because its results are passed to sodium_free(). */
void *sodium_malloc(size_t size);
void *sodium_allocarray(size_t count, size_t size);
void sodium_free(void *ptr);

/* Sets up the region. Call before creating the first socket. Without the region, all allocations come from the heap. */
void handshake_memory_init(void);

#endif

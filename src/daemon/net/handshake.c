#include "daemon/net/handshake.h"
#include <errno.h>
#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define SLOT_BYTES 1024 /* a handshake with Kith's metadata allocates up to about 400 */
#define SLOTS      64   /* the single I/O thread needs only a few at a time */

static uint8_t *region; /* NULL until initialized */
static bool used[SLOTS];
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

void handshake_memory_init(void)
{
    if (region != NULL)
        return;
    void *memory = aligned_alloc((size_t)sysconf(_SC_PAGESIZE), SLOTS * SLOT_BYTES);
    if (memory == NULL)
        return;
    /* Like libsodium, continue if locking is not allowed (RLIMIT_MEMLOCK). */
    mlock(memory, SLOTS * SLOT_BYTES);
    madvise(memory, SLOTS * SLOT_BYTES, MADV_DONTDUMP);
    region = memory;
}

static void *alloc_slot(void)
{
    void *slot = NULL;
    pthread_mutex_lock(&lock);
    for (size_t i = 0; region != NULL && slot == NULL && i < SLOTS; i++) {
        if (!used[i]) {
            used[i] = true;
            slot = region + i * SLOT_BYTES;
        }
    }
    pthread_mutex_unlock(&lock);
    return slot;
}

/* Stores the size before the block, so that free_heap() can wipe it. */
static void *alloc_heap(size_t bytes)
{
    max_align_t *header = malloc(sizeof *header + bytes);
    if (header == NULL)
        return NULL;
    *(size_t *)header = bytes;
    return header + 1;
}

void *sodium_allocarray(size_t count, size_t size)
{
    if (size > 0 && count >= SIZE_MAX / 2 / size) {
        errno = ENOMEM;
        return NULL;
    }
    void *slot = count * size <= SLOT_BYTES ? alloc_slot() : NULL;
    return slot != NULL ? slot : alloc_heap(count * size);
}

void *sodium_malloc(size_t size)
{
    return sodium_allocarray(1, size);
}

static void free_heap(void *ptr)
{
    max_align_t *header = (max_align_t *)ptr - 1;
    explicit_bzero(ptr, *(size_t *)header);
    free(header);
}

void sodium_free(void *ptr)
{
    if (ptr == NULL)
        return;
    uintptr_t at = (uintptr_t)ptr - (uintptr_t)region;
    if (region == NULL || at >= SLOTS * SLOT_BYTES) {
        free_heap(ptr);
        return;
    }
    explicit_bzero(ptr, SLOT_BYTES);
    pthread_mutex_lock(&lock);
    used[at / SLOT_BYTES] = false;
    pthread_mutex_unlock(&lock);
}

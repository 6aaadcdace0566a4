#ifndef KITH_IMAGE_IMAGE_STORE_H
#define KITH_IMAGE_IMAGE_STORE_H
/*
 * Adds images and artifacts to a host's store (workload/runtime/images.h).
 *
 * Only one process at a time fetches a reference. The others wait, and then find it in the store. An interrupted
 * download is kept, and the next attempt resumes it. Functions that return an int return FETCH_DONE, or report the
 * reason with fetch_report() and return FETCH_INVALID or FETCH_HOST_ERROR.
 */
#include "workload/image/image_fetch.h"

/* Initializes *f, which borrows the strings. The caller deinits f->mem. `max_bytes` limits the image's size. */
void image_store_prepare(struct fetch *f, const char *store, const char *reference,
                         uint64_t max_bytes);

/* Fetches and unpacks the reference unless the store has it, and then removes images that were unused for a week. */
int image_store_fetch(struct fetch *f);

/* Sends the image to another host, by the protocol of workload/image/image_peers.h. */
int image_store_serve(struct fetch *f, int from_fd, int to_fd);

/* Writes the seccomp filter for a set of capabilities into the store. */
int image_store_write_seccomp(const char *store, uint64_t capabilities, bool hardened);

#endif

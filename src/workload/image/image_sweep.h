#ifndef KITH_IMAGE_IMAGE_SWEEP_H
#define KITH_IMAGE_IMAGE_SWEEP_H
/* Garbage collection of a host's image store (workload/runtime/images.h). It may run concurrently with fetches,
 * starts and other sweeps. */
#include <time.h>

/* Removes the images and interrupted fetches that have been unused for `kept_s` seconds, and then all unreferenced
 * layers and blobs. Images in the catalog are kept, as are all images if the catalog is unreadable. With a `kept_s`
 * of 0, the catalog's reclaimable images are removed too. Returns the number of images removed. */
unsigned image_sweep(const char *store, time_t kept_s);

/* Removes the images that the catalog does not protect, least recently used first, until the disk is no longer under
 * pressure. Keeps artifacts, and images that may be newer than the catalog. */
void image_sweep_reclaim(const char *store);

#endif

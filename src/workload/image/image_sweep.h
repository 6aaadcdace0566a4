#ifndef KITH_IMAGE_IMAGE_SWEEP_H
#define KITH_IMAGE_IMAGE_SWEEP_H
/* Garbage collection of a host's image store (workload/runtime/images.h). It may run beside fetches, starts and
 * other sweeps. */
#include <time.h>

/* Removes the images and interrupted fetches that nothing has used for `kept_s` seconds, and then the layers and blobs
 * that no remaining one names. The images of the catalog stay, and all images if that is unreadable.
 * Returns the number of images removed. */
unsigned image_sweep(const char *store, time_t kept_s);

#endif

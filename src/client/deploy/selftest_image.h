#ifndef KITH_DEPLOY_SELFTEST_IMAGE_H
#define KITH_DEPLOY_SELFTEST_IMAGE_H
/* Makes the image of `kith doctor --deep` from this installation, so that it needs no registry and no builder. */
#include "workload/image/image_work.h"

#define SELFTEST_PROGRAM "kith-selftest" /* in the root of the image */

/* Returns a temporary directory with the files of `docker save`, or NULL with the reason in w->why. */
const char *selftest_image_write(struct image_work *w, struct bytes architecture);

#endif

#ifndef KITH_CONTROL_IMAGE_CATALOG_H
#define KITH_CONTROL_IMAGE_CATALOG_H
/* Lists the container images that services name, and the hosts that have them, from the state. */
#include "core/control/common/image_rows.h"

#define IMAGE_CATALOG_HOLDERS 8u /* that a host asks for one image, at most */

struct named_image {
    struct bytes reference;
    bool current;                  /* of a version that is to run, and not only of a rollback */
    const struct service *service; /* one that names it; may be NULL */
    bool here;                     /* this host has it */
    uint32_t holders;              /* other live hosts that have it; 0 if it is not pinned */
    struct image_host *hosts;      /* those come first; NULL: it is not passed between hosts */
};

struct named_images {
    struct image_catalog catalog;
    struct named_image *items; /* as many as catalog.images, in the same order: by reference */
};

/* Whether a row of table spec names an image. */
bool image_catalog_concerns(const struct row *spec);

/* For each of these services: the images of the version that is to run, of the one before it, and of the one that was
 * applied last. A stopped service counts. Also all of pushed_tags_kept(). In mem. */
struct named_images image_catalog_make(const struct context *c, const struct turn *t,
                                       const struct ulid *services, size_t count,
                                       struct arena *mem);

/* Up to `most` other live hosts, in the order of their ids from this host's on, so that hosts ask different ones. */
uint32_t image_catalog_others(const struct context *c, struct image_host *ret, uint32_t most);

#endif

#ifndef KITH_CONTROL_PUSHED_TAGS_H
#define KITH_CONTROL_PUSHED_TAGS_H
/*
 * The tags of pushed images: rows of table `stack`, keyed by reference (core/wire/image_reference.h).
 *
 * An image name in a service resolves first to the image pushed for its owner: its stack, or the service itself if it
 * has no stack. Next comes an image pushed for the whole cluster, and last the registry. So a push affects only its
 * owner's services, and only from their next version on.
 */
#include "core/control/common/context.h"
#include "core/wire/gen/stack.h"
#include "core/wire/image_reference.h"

#define PUSHED_TAGS_MAX 256u /* per owner */

/* Resolves `name` for a service of `owner`. Returns false if no pushed image matches. *ret is allocated in `mem`,
 * and has `name` as its reference. */
bool pushed_tags_find(const struct state *state, struct image_owner owner, struct bytes name,
                      struct image_metadata *ret, struct arena *mem);

/* Pins a container that has no digest to the matching pushed image, if any. */
void pushed_tags_pin(const struct state *state, struct service_spec *spec, struct arena *mem);

/* The reference with its digest. */
struct bytes pushed_tags_pinned_ref(const struct image_metadata *image, struct arena *mem);

/* The pinned image of this tag, or else of the newest tag with the same name. Empty if there is none. */
struct bytes pushed_tags_find_previous(const struct state *state, struct bytes reference,
                                       struct arena *mem);

/* Whether the tag exists, or its owner has fewer than PUSHED_TAGS_MAX. */
bool pushed_tags_can_put(const struct state *state, struct bytes reference);
bool pushed_tags_exist(const struct state *state);
bool pushed_tags_is_row(const struct row *row);

void pushed_tags_put(struct context *c, struct turn *t, const struct image_metadata *image);
/* Returns false if there is no such tag. */
bool pushed_tags_delete(struct context *c, struct turn *t, struct bytes reference);

struct pushed_tag {
    struct bytes image; /* the pinned reference */
    uint64_t pushed_hlc;
    bool is_newest; /* among the tags with the same owner and name */
};

struct pushed_tag_list {
    struct pushed_tag *items;
    size_t count;
};

/* Allocates in `mem`. */
struct pushed_tag_list pushed_tags_list(const struct state *state, struct arena *mem);

#endif

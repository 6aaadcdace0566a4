#ifndef KITH_CONTROL_PUSHED_TAGS_H
#define KITH_CONTROL_PUSHED_TAGS_H
/*
 * The tags of pushed images: rows of table stack, by their references (core/wire/image_reference.h).
 *
 * A name in a service stands for the image that was pushed for its stack, or for the service itself if it is in no
 * stack; else for the one that was pushed for the whole cluster; else for a registry's. So a push changes only what the
 * services of its owner get, and only with their next version.
 */
#include "core/control/common/context.h"
#include "core/wire/gen/stack.h"
#include "core/wire/image_reference.h"

#define PUSHED_TAGS_MAX 256u /* of one owner */

/* What `name` stands for in a service of `owner`. False: no pushed image. *ret is in mem, and has `name` as its
 * reference. */
bool pushed_tags_find(const struct state *state, struct image_owner owner, struct bytes name,
                      struct image_facts *ret, struct arena *mem);

/* Gives a container without a digest the pushed image that it names, if there is one. */
void pushed_tags_pin(const struct state *state, struct service_spec *spec, struct arena *mem);

/* The reference with its digest. */
struct bytes pushed_tags_pinned(const struct image_facts *image, struct arena *mem);

/* The pinned image of this tag, or else of the newest tag of the same name. Empty: there is none. */
struct bytes pushed_tags_previous(const struct state *state, struct bytes reference,
                                  struct arena *mem);

/* Whether the tag exists, or its owner has fewer than PUSHED_TAGS_MAX. */
bool pushed_tags_have_room(const struct state *state, struct bytes reference);
bool pushed_tags_exist(const struct state *state);
bool pushed_tags_is_row(const struct row *row);

void pushed_tags_put(struct context *c, struct turn *t, const struct image_facts *image);
/* False: there is no such tag. */
bool pushed_tags_delete(struct context *c, struct turn *t, struct bytes reference);

struct pushed_references {
    const struct bytes *items; /* pinned; some may be equal */
    size_t count;
};

/* The pushed images that a tag, or any kept version of these services, names. They have no other source, so hosts keep
 * them all. In mem. */
struct pushed_references pushed_tags_kept(const struct state *state, const struct ulid *services,
                                          size_t count, struct arena *mem);

#endif

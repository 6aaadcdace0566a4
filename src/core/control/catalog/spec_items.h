#ifndef KITH_CONTROL_SPEC_ITEMS_H
#define KITH_CONTROL_SPEC_ITEMS_H
/*
 * Lists the objects that one specification refers to, apart from other services. The list follows from the rule `names`
 * that every field must declare (spec_fields.h). It needs no cluster state, so clients use it too.
 * stacks/stack_contents.h extends it to all versions of a stack.
 */
#include "core/wire/gen/service.h"
#include "lib/base/arena.h"

enum spec_item_kind {
    SPEC_ITEM_IMAGE,  /* the id is its reference (core/wire/image_reference.h) */
    SPEC_ITEM_FILES,  /* a blob of shipped files; the id is its digest */
    SPEC_ITEM_SEED,   /* a blob that fills a new volume */
    SPEC_ITEM_SECRET, /* also a certificate or a backup password */
    SPEC_ITEM_LOGIN,  /* a secret that is needed only to pull the image */
    SPEC_ITEM_KEY,    /* the unlisted secret that seals the environment (stacks/bundles.h) */
    SPEC_ITEM_VOLUME,
    SPEC_ITEM_SLOT_DATA, /* the id is the name of the slots' data directories */
    SPEC_ITEM_NETWORK,
};

struct spec_item {
    enum spec_item_kind kind;
    struct bytes id;
    /* A deploy or push does not create it: a secret, a registry's image, or an external volume or network. */
    bool external;
    const struct mount_spec *mount; /* NULL unless a mount refers to it */
};

struct spec_items {
    struct spec_item *items; /* one for each reference, so an object may appear repeatedly */
    uint32_t count;
};

/* The result borrows from `spec` and `mem`. */
struct spec_items spec_items_list(const struct service_spec *spec, struct arena *mem);

bool spec_items_contain(const struct service_spec *spec, enum spec_item_kind kind, struct bytes id);

#endif

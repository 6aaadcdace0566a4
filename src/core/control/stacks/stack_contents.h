#ifndef KITH_CONTROL_STACK_CONTENTS_H
#define KITH_CONTROL_STACK_CONTENTS_H
/*
 * What a stack consists of: the items (catalog/spec_items.h) of all stored versions of its services. This module also
 * decides how long each item is retained, and whether it is missing. Services outside of stacks follow the same rules.
 *
 * It deletes nothing. storage/image_catalog.h and storage/blobs.h collect images and files by the strongest retention
 * that any version gives them. Data, secrets and networks are never collected.
 */
#include "core/control/catalog/spec_items.h"
#include "core/control/common/context.h"

#define STACK_CONTENTS_GOOD_VERSIONS 5u /* protected for each service, including the current one */
#define STACK_CONTENTS_UNDO_TIME     (30 * 24 * KITH_HOUR) /* as long as commands are kept */
#define STACK_CONTENTS_KEPT_VERSIONS 100u /* of each service, however old they are */

enum retention { /* in ascending strength */
                 RETENTION_EXPIRED,
                 /* The version was replaced within STACK_CONTENTS_UNDO_TIME. It is kept unless its space is needed. */
                 RETENTION_RECLAIMABLE,
                 RETENTION_PROTECTED,
};

struct stack_item { /* valid only during the visit */
    struct spec_item item;
    const struct service *service; /* NULL while the service has no row */
    struct ulid version;
    uint64_t version_hlc; /* when the version was written */
    enum retention retention;
    const struct service_spec *spec; /* of that version */
};

typedef void stack_item_visitor(void *arg, const struct stack_item *item);

/* Visits the items of every version of a stack's services. With an empty `stack`, visits those of all services. The
 * visitor must not write rows. */
void stack_contents_walk(const struct catalog *c, const struct turn *t, struct bytes stack,
                         stack_item_visitor *visit, void *arg);
/* Like stack_contents_walk(), for one service. */
void stack_contents_walk_service(const struct catalog *c, const struct turn *t,
                                 const struct ulid *service, stack_item_visitor *visit, void *arg);

/* Whether a version and its items must be kept: it is applied, in effect or used by an instance, or it is one of the
 * last good versions or the last bad one, or a release protects it (release_rows.h).
 * While rows of the service are missing, all its versions are protected. */
bool stack_contents_is_protected(const struct catalog *c, const struct state *state,
                                 const struct ulid *service, const struct ulid *version);

/* Lists the expired versions beyond the newest STACK_CONTENTS_KEPT_VERSIONS, in `mem`. Returns their number. */
size_t stack_contents_list_surplus(const struct catalog *c, const struct turn *t,
                                   const struct ulid *service, struct ulid **ret,
                                   struct arena *mem);

/* Returns true if `spec` needs items that are missing and that a start would not create or pull. Then appends the
 * service's name and each such item with its remedy to *why. Images and files on dead hosts count as missing. */
bool stack_contents_describe_missing(const struct catalog *c, const struct state *state,
                                     const struct service_spec *spec, struct buf *why);

/* Returns a live host that has the image or the files, or zero. */
struct ulid stack_contents_find_host(const struct catalog *c, const struct spec_item *item);
/* Like replicas_find_partner(), but also for the item of a removed service, which a rollback may need. */
bool stack_contents_find_partner(const struct catalog *c, const struct stack_item *use,
                                 struct ulid *ret);

#endif

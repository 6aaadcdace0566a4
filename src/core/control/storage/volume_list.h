#ifndef KITH_CONTROL_VOLUME_LIST_H
#define KITH_CONTROL_VOLUME_LIST_H
/* Handles the request get_volumes. */
#include "core/control/common/context.h"
#include "core/wire/gen/metrics.h"

void handle_get_volumes(const struct context *c, struct turn *t, const struct incoming *in);

/* Lists the metrics of the volumes that are not being removed, in `mem`. Returns their number. */
uint32_t volume_list_metrics(struct volume_metrics **ret, const struct context *c,
                             const struct turn *t, struct arena *mem);

#endif

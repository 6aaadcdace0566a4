#ifndef KITH_CONTROL_VOLUME_LIST_H
#define KITH_CONTROL_VOLUME_LIST_H
/* Message get_volumes. */
#include "control/common/context.h"

void volume_list_answer(const struct context *c, struct turn *t, const struct incoming *in);

#endif

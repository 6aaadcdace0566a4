#ifndef KITH_CONTROL_DATA_H
#define KITH_CONTROL_DATA_H
/* Handles get_data: the data of a service's slots, as their hosts report it. */
#include "core/control/common/context.h"

void data_answer(struct context *c, struct turn *t, const struct incoming *in);

#endif

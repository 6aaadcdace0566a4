#ifndef KITH_CONTROL_REPLACED_INSTANCES_H
#define KITH_CONTROL_REPLACED_INSTANCES_H
/*
 * Stops counting the instances that hosts with a fault report on volumes which have failed over: those hosts may be
 * unable to end them, or to say so.
 */
#include "core/control/storage/volume_ctx.h"

void replaced_instances_reconcile(struct volume_ctx *w);

#endif

#ifndef KITH_CONTROL_RESTORED_POOL_H
#define KITH_CONTROL_RESTORED_POOL_H
/*
 * A restored cluster state has no rows of hosts (core/state/restore.h), so nothing refers to what a former home or
 * standby keeps in its pool. In such a cluster each daemon lists its pool once. It publishes the snapshots that it
 * finds, and drops a standby copy once another host has replaced it.
 */
#include "core/control/storage/volume_ctx.h"

void restored_pool_reconcile(struct volume_ctx *w);

#endif

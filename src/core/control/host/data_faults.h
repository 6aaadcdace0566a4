#ifndef KITH_CONTROL_DATA_FAULTS_H
#define KITH_CONTROL_DATA_FAULTS_H
/*
 * Holds back instances whose data this host does not accept. A refused start adds the fault to the host's inventory
 * (catalog/inventory_rows.h). The instance then waits, without using up its restarts, until a scan finds the data in
 * order (storage/inventory.h).
 */
#include "core/control/catalog/inventory_rows.h"
#include "core/control/host/local_instance.h"

/* Writes this host's inventory if it has changed. */
void data_faults_publish(struct context *c, struct turn *t, const struct inventory *inventory);

/* For an event with a data_fault. */
void data_faults_record(struct context *c, struct turn *t, struct local_instance *i,
                        const struct event_started *e);

/* Returns true if the instance cannot start now, with the cause and the remedies in its row. */
bool data_faults_must_wait(struct context *c, struct turn *t, struct local_instance *i);

#endif

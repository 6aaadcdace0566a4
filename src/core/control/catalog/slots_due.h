#ifndef KITH_CONTROL_SLOTS_DUE_H
#define KITH_CONTROL_SLOTS_DUE_H
/*
 * The scheduler's work list for one service. A numbered slot (replica) is due for examination if one of its rows has
 * changed, or if it waits for something else, such as a timer or a host with capacity. A filled, healthy slot is not
 * due. Without this list, each changed row of a service with thousands of instances would cause a scan of all its
 * slots.
 *
 * A host keeps the list only for the services that it coordinates (schedules).
 */
#include "core/control/catalog/instances.h"

struct slots_due {
    kith_time examined_us; /* when the waiting slots were last examined; 0 to examine them now */
    /* Since when the service has waited for a service that it has affinity with to be placed. */
    kith_time affinity_wait_us;
    uint32_t slots_n;  /* number of slots */
    bool all_due;      /* a change affects every slot */
    bool out_of_range; /* a placement outside slots 0 to slots_n - 1 changed */
    uint64_t *changed; /* bitmaps with one bit per slot */
    uint64_t *waiting;
};

struct slots_due *slots_due_new(void); /* all slots start as due */
void slots_due_free(struct slots_due *d);

/* Mark a slot as due after a change of an instance row or of its placement, or mark all slots. `d` may be NULL. */
void slots_due_on_instance(struct slots_due *d, const struct slot *slot);
void slots_due_on_placement(struct slots_due *d, const struct slot *slot);
void slots_due_mark_all(struct slots_due *d, bool immediately);

/* Sets the number of slots. If the number changed or `all_due` is set, every slot becomes waiting. */
void slots_due_resize(struct slots_due *d, uint32_t n);
/* Finds and clears the first slot at or after `from` that has changed or, with `waiting_too`, is waiting. Returns
 * false if there is none. */
bool slots_due_pop(struct slots_due *d, uint32_t from, bool waiting_too, uint32_t *ret);
void slots_due_mark_waiting(struct slots_due *d, uint32_t slot);
bool slots_due_has_waiting(const struct slots_due *d);

#endif

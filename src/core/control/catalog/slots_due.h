#ifndef KITH_CONTROL_SLOTS_DUE_H
#define KITH_CONTROL_SLOTS_DUE_H
/*
 * The numbered slots of a service that its coordinator must examine (place.h): those with a changed row, and those that
 * wait for something else, such as a timer or a host with capacity. A filled, healthy slot is neither. Without this
 * list, each changed row of a service with thousands of instances would cause a scan of all its slots.
 *
 * A host keeps the list only for the services that it coordinates.
 */
#include "core/control/catalog/instances.h"

struct slots_due {
    kith_time looked_us; /* when those that wait were last looked at; 0: they are to be at once */
    kith_time awaits_us; /* since when it waits for a neighbour to be placed */
    uint32_t n;          /* slots */
    bool all;            /* something changed that matters to every slot */
    bool beyond;         /* a placement changed of a slot that is none of these */
    uint64_t *changed;   /* a bit for each */
    uint64_t *waits;
};

struct slots_due *slots_due_new(void); /* all are due */
void slots_due_free(struct slots_due *d);

/* A row of it changed; its placement's. `d` may be NULL: nobody wants to know. */
void slots_due_row(struct slots_due *d, const struct slot *slot);
void slots_due_placed(struct slots_due *d, const struct slot *slot);
void slots_due_all(struct slots_due *d, bool at_once);

/* The service has so many slots now. */
void slots_due_count(struct slots_due *d, uint32_t n);
/* The first one from `from` on that changed or, if wanted, waits; it is due no longer. False: none. */
bool slots_due_take(struct slots_due *d, uint32_t from, bool waiting_too, uint32_t *ret);
void slots_due_wait(struct slots_due *d, uint32_t slot);
bool slots_due_any_waits(const struct slots_due *d);

#endif

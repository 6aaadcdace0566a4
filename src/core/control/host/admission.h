#ifndef KITH_CONTROL_ADMISSION_H
#define KITH_CONTROL_ADMISSION_H
/*
 * Whether an instance fits into this host's free capacity. If it does not, its reason names the resource that is short.
 */
#include "core/control/host/local.h"

struct context;

/* It takes a part of what this host gives away. */
bool admission_counts(const struct local *i, const struct local *except);
struct resources admission_used(const struct locals *locals, const struct local *except);

/* Nothing here shuns it, or is shunned by it (place.not_with). No priority makes up for that. */
bool admission_neighbours(const struct locals *locals, const struct context *c, struct local *i);
bool admission_admit(const struct locals *locals, const struct context *c, struct local *i);
/* Gives it its devices, if it wants any: before each start, since its specification may be another one by then. */
bool admission_devices(const struct locals *locals, const struct context *c, struct local *i);

#endif

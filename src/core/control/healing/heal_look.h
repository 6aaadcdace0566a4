#ifndef KITH_CONTROL_HEAL_LOOK_H
#define KITH_CONTROL_HEAL_LOOK_H
/* One pass over everything that this host remediates. Internal to the files of healing.h. */
#include "core/control/alerts/heal_rows.h"
#include "core/control/control_internal.h"
#include "core/control/healing/heal_plan.h"

struct heal_look {
    struct control *c;
    struct turn *t;
    struct arena mem;
    int64_t now_ms;
    struct heal *rows; /* by id */
    uint32_t rows_n;
};

/* Something that has a row, or is to have one. */
struct patient {
    uint64_t id;           /* of its row */
    struct heal_row names; /* subject, whose it is, where, and what is wrong */
    struct heal_sight sight;
    const struct heal_flow
        *flow; /* for what is wrong with it; NULL: nothing is, or nothing is done about that */
};

/* Its row begins, goes on or ends. */
void heal_look_at(struct heal_look *l, const struct patient *p);

/* Slots of the services that this host decides for. */
void heal_slots(struct heal_look *l);
/* Hosts, when this host decides about them. */
void heal_hosts(struct heal_look *l);
/* What an alert is about that this host judges. */
void heal_alerts(struct heal_look *l);

#endif

#ifndef KITH_CONTROL_RECORDING_H
#define KITH_CONTROL_RECORDING_H
/*
 * What the door decides, as lines of the audit log (audit/audit.h).
 *
 * A refusal is written at once. A change is written when its part has had it, in the same step, so that its line can
 * say `failed` where it was turned down at once, and `allowed` else. What the step sends or answers then waits for the
 * line to be on disk, also where the change itself is written by another peer.
 *
 * Lines have names, never values: of what a request carries only what is listed in recording.c, and of a failure only
 * its code, since its text may quote the request.
 */
#include "audit/audit_line.h"
#include "state/turn.h"
#include "wire/gen/access.h"

struct audit;

struct recording { /* a zeroed one is valid */
    bool open;     /* a change is under way: */
    struct audit_entry entry;
    struct bytes *objects;
    uint32_t objects_n, needed_n; /* all, and those that its rights are about */
    uint64_t route, correlation;
    size_t effects_from;
    struct arena mem;
};

void recording_deinit(struct recording *r);

/* Whether a change of this kind gets a line. */
bool recording_wants(const struct audit *a, uint16_t kind);
/* `in` is the request; of a refusal by HTTP, the message that tells of it. */
void recording_take(struct recording *r, struct audit *a, struct turn *t, const struct incoming *in,
                    const struct access_decision *says);
/* The parts have done what they do about the request in this step. */
void recording_finish(struct recording *r, struct audit *a, struct turn *t);

#endif

#ifndef KITH_CONTROL_AUDIT_RECORDER_H
#define KITH_CONTROL_AUDIT_RECORDER_H
/*
 * Writes authorization decisions to the audit log (audit/audit.h).
 *
 * A refusal is written immediately. A change is written after its module has handled it, in the same step, so its line
 * says `failed` if it was rejected immediately, and `allowed` otherwise. The messages and responses of that step wait
 * until the line is on disk, even if another host writes the change itself.
 *
 * Lines contain names, never values. They have only the request fields that audit_recorder.c lists, and only the code
 * of a failure, since its text may quote the request.
 */
#include "core/audit/audit_line.h"
#include "core/state/turn.h"
#include "core/wire/gen/access.h"

struct audit;

struct audit_recorder { /* zero-initialize before use */
    bool in_progress;   /* a change is in progress, and the fields below describe it */
    struct audit_entry entry;
    struct bytes *objects;
    /* The number of objects, and how many leading ones come from required permissions. */
    uint32_t objects_n, permission_objects_n;
    /* Identify the response to the request among the step's effects, from index `first_effect` on. */
    uint64_t route, correlation;
    size_t first_effect;
    struct arena mem;
};

void audit_recorder_deinit(struct audit_recorder *r);

/* Returns whether a change with this message kind is audited. */
bool audit_recorder_covers(const struct audit *a, uint16_t kind);
/* Logs a refusal, or begins to record a change. `in` is the request or, for a refusal by the HTTP server, the
 * message that reports it. */
void audit_recorder_add(struct audit_recorder *r, struct audit *a, struct turn *t,
                        const struct incoming *in, const struct access_decision *decision);
/* Writes the lines of the change in progress. Call after the request has been handled in this step. */
void audit_recorder_finish(struct audit_recorder *r, struct audit *a, struct turn *t);

#endif

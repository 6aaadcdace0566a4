#ifndef KITH_CONTROL_RECORDING_H
#define KITH_CONTROL_RECORDING_H
/*
 * Writes authorization decisions to the audit log (audit/audit.h).
 *
 * A refusal is written immediately. A change is written after its module has handled it, in the same step, so its line
 * says `failed` if it was rejected immediately, and `allowed` otherwise. The messages and responses of that step wait
 * until the line is on disk, even if another host writes the change itself.
 *
 * Lines contain names, never values. They have only the request fields that recording.c lists, and only the code of a
 * failure, since its text may quote the request.
 */
#include "core/audit/audit_line.h"
#include "core/state/turn.h"
#include "core/wire/gen/access.h"

struct audit;

struct recording {    /* zero-initialize before use */
    bool in_progress; /* a change is in progress, and the fields below describe it */
    struct audit_entry entry;
    struct bytes *objects;
    /* The number of objects, and how many leading ones come from required permissions. */
    uint32_t objects_n, needed_n;
    /* Identify the response to the request among the step's effects, from index `first_effect` on. */
    uint64_t route, correlation;
    size_t first_effect;
    struct arena mem;
};

void recording_deinit(struct recording *r);

/* Returns whether a change with this message kind is audited. */
bool recording_is_audited(const struct audit *a, uint16_t kind);
/* Logs a refusal, or begins to record a change. `in` is the request or, for a refusal by the HTTP server, the
 * message that reports it. */
void recording_add_decision(struct recording *r, struct audit *a, struct turn *t,
                            const struct incoming *in, const struct access_decision *decision);
/* Writes the lines of the change in progress. Call after the request has been handled in this step. */
void recording_finish(struct recording *r, struct audit *a, struct turn *t);

#endif

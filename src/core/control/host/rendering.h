#ifndef KITH_CONTROL_RENDERING_H
#define KITH_CONTROL_RENDERING_H
/*
 * Renders the files of a specification (`files`) for its instances, with the same variables as arguments. They are
 * written before a start. When an endpoint that they name changes, they are rewritten, and the process is notified as
 * the file specifies: by a signal, by a command, or not at all. Nothing restarts. A container's host names
 * (`run.hosts`) are such a file too.
 *
 * As with arguments, a needed endpoint that is briefly absent changes nothing. A new specification with different
 * content restarts the process (rolling.h), so a wrong file affects only one instance.
 */
#include "core/control/common/context.h"

struct local;

/* Fills i->run.files, which lies in mem, for its start. */
void rendering_begin(const struct context *c, struct local *i, struct arena *mem);
/* PHASE_UP. Tells its host's shell, which compares: a new daemon does not know what a former one wrote. *at_us is
 * lowered to when to come again. */
void rendering_settle(struct context *c, struct turn *t, struct local *i, kith_time *at_us);

#endif

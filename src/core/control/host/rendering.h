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

/* Fills in i->launch.files for a start, allocated in mem. */
void rendering_prepare_start(const struct context *c, struct local *i, struct arena *mem);
/* For PHASE_UP. Emits the files when their values change, and once after a daemon restart, since their last content
 * is then unknown. The daemon compares them with the files on disk. Lowers *at_us to when to call again. */
void rendering_reconcile(struct context *c, struct turn *t, struct local *i, kith_time *at_us);

#endif

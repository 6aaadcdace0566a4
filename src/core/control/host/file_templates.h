#ifndef KITH_CONTROL_FILE_TEMPLATES_H
#define KITH_CONTROL_FILE_TEMPLATES_H
/*
 * Renders the files of a specification (`files`) for its instances, with the same variables as arguments. They are
 * written before a start. When an endpoint that they name changes, they are rewritten, and the process is notified as
 * the file specifies: by a signal, by a command, or not at all. Nothing restarts. A container's host names
 * (`run.hosts`) are such a file too.
 *
 * As with arguments, a needed endpoint that is briefly absent changes nothing. A new specification with different
 * content restarts the process (rolling_update.h), so a wrong file affects only one instance.
 */
#include "core/control/common/context.h"

struct local_instance;

/* Fills in i->launch.files for a start, allocated in mem. */
void file_templates_render(const struct context *c, struct local_instance *i, struct arena *mem);
/* For PHASE_UP. Emits the files when their values change, and once after a daemon restart, since their last content
 * is then unknown. The daemon compares them with the files on disk. Lowers *at_us to when to call again. */
void file_templates_reconcile(struct context *c, struct turn *t, struct local_instance *i,
                              kith_time *at_us);

#endif

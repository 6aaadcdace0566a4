#ifndef KITH_RUNNER_PROBE_H
#define KITH_RUNNER_PROBE_H
/*
 * kith-run probe DATA IMAGE_BYTES: checks that this host could start an instance, and fetches its image or artifact.
 * Nothing is started. kithd runs the probe before it stops a healthy instance that the new one would replace.
 *
 * Descriptor 3 has the run_intent, the instance's specification. For a container the probe checks runc, the image,
 * devices and required paths of the host; otherwise, the user and the program; for both, the cgroup controllers. It
 * exits with 0, or prints what is missing on standard error. The status is then as for child_start(), or 3 if the image
 * does not fit its database (postgres_upgrade.h). An intent with `data_dir` is checked against that directory instead
 * of its slot's.
 */
#include "core/wire/wire.h"

int probe_run(const char *data, const char *image_bytes);

/* Decodes descriptor 3 into `mem`. Returns false if it has no valid intent. */
bool probe_read_intent(struct run_intent *ret, struct arena *mem);

#endif

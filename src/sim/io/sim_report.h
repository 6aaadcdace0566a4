#ifndef KITH_SIM_IO_SIM_REPORT_H
#define KITH_SIM_IO_SIM_REPORT_H
/*
 * Prints the result of one run, as one JSON object or as text. For a failed run, the text includes the reasons and the
 * command to reproduce it.
 */
#include "sim/world.h"

struct sim_report {
    const struct world_options *options;
    const char *scenario; /* file, or NULL */
    const struct world_result *result;
    /* `twice`: the seed was run twice. `same`: false if the two runs differed. */
    bool twice, same;
    bool measures;    /* include the measurements in the text output too */
    double wall_s;    /* real run time; not deterministic */
    double rss_bytes; /* peak RSS of the process */
};

/* Returns true if there was no violation, the cluster converged where required, and a repeated run was identical. */
bool sim_report_print(const struct sim_report *r, bool json);

#endif

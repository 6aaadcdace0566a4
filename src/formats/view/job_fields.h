#ifndef KITH_VIEW_JOB_FIELDS_H
#define KITH_VIEW_JOB_FIELDS_H
/* The table columns and JSON fields (column.h) of jobs and their runs, and of the response to starting a run. */
#include "formats/view/column.h"

extern const struct columns job_columns, job_started_columns;

/* Returns the status of the run ("runs", "waits", "ok", "failed", "stopped" or "lost"), or NULL if there is no run. */
struct job_info;
const char *job_result(const struct job_info *j);

#endif

#ifndef KITH_VIEW_JOB_FIELDS_H
#define KITH_VIEW_JOB_FIELDS_H
/* Jobs and their runs, for reply_fields.c. */
#include "formats/view/column.h"

extern const struct columns job_columns, job_begun_columns;

/* How a run stands: runs, waits, ok, failed, stopped, lost; NULL: there is none. */
struct job_info;
const char *job_result(const struct job_info *j);

#endif

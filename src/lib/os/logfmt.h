#ifndef KITH_SHELL_LOGFMT_H
#define KITH_SHELL_LOGFMT_H
/* The log lines of runc, skopeo and umoci: time="..." level=fatal msg="no such image" */

/* What it says, cut out of the line in place; a line of another kind stays as it is. */
char *logfmt_message(char *line);

#endif

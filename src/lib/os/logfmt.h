#ifndef KITH_SHELL_LOGFMT_H
#define KITH_SHELL_LOGFMT_H
/* The log lines of runc, skopeo and umoci: time="..." level=fatal msg="no such image" */

/* Replaces the line in place with the value of `msg`, and returns it. A line without `msg` is unchanged. */
char *logfmt_message(char *line);

#endif

#ifndef KITH_SHELL_LOGFMT_H
#define KITH_SHELL_LOGFMT_H
/* Lines as runc, skopeo and umoci write them about themselves: time="..." level=fatal msg="no such image" */

/* What it says, cut out of the line in place; a line of another kind stays as it is. */
char *logfmt_message(char *line);

#endif

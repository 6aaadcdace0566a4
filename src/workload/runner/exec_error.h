#ifndef KITH_RUNNER_EXEC_ERROR_H
#define KITH_RUNNER_EXEC_ERROR_H
/*
 * The message for a program that cannot be executed. Everyone who may see the service can read it. The usual cause is a
 * whole command line, an option or a variable in place of the program, and those may contain passwords. So the message
 * quotes only the leading part that looks like a path. The function is inline because kith-init links no library.
 */
#include <ctype.h>
#include <stdio.h>
#include <string.h>

/* Writes "PROGRAM: REASON". Returns the length as snprintf() does. */
static inline int exec_error_format(char *out, size_t size, const char *program, int error)
{
    int len = 0;

    while (program[0] != '-' && program[len] &&
           (isalnum((unsigned char)program[len]) || strchr("/._+-", program[len])))
        len++;
    return snprintf(out, size, "%.*s%s: %s%s", len, program, program[len] ? "..." : "",
                    strerror(error),
                    program[len] == ' '
                        ? " (the program's name contains a space: list each argument separately)"
                        : "");
}

#endif

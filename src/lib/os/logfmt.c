#include "lib/os/logfmt.h"

#include <string.h>

char *logfmt_message(char *line)
{
    static const char key[] = "msg=\"";
    char *from = strstr(line, key), *to = line;

    if (!from)
        return line;
    for (from += strlen(key); *from && *from != '"'; from++) {
        from += *from == '\\' && from[1];
        *to++ = *from;
    }
    *to = '\0';
    return line;
}

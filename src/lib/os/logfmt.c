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

static void remove_query_strings(char *line)
{
    for (char *at = line; (at = strstr(at, "://")) != NULL;) {
        char *end = at + strcspn(at, " \"\\");
        end -= end[-1] == ':'; /* as in "URL: cause" */
        char *query = memchr(at, '?', (size_t)(end - at));
        at = query != NULL ? memmove(query, end, strlen(end) + 1) : end;
    }
}

void logfmt_shorten(char *line, size_t size)
{
    remove_query_strings(line);
    size_t len = strlen(line);
    if (len < size)
        return;
    const char *tail = line + len - size / 4;
    tail += strspn(tail, "\\\""); /* half of an escaped quote would end a logfmt value */
    memmove(stpcpy(line + size / 4, "..."), tail, strlen(tail) + 1);
}

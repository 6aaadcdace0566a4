#include "formats/view/rfc3339.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

struct rfc3339 rfc3339_text(int64_t wall_ms)
{
    struct rfc3339 ret;
    int64_t ms = wall_ms % 1000;
    time_t seconds = (time_t)(wall_ms / 1000);
    struct tm tm;

    if (ms < 0) {
        ms += 1000;
        seconds--;
    }
    if (gmtime_r(&seconds, &tm) == NULL) { /* a year that does not fit an int */
        snprintf(ret.s, sizeof(ret.s), "?");
        return ret;
    }
    size_t n = strftime(ret.s, sizeof(ret.s), "%Y-%m-%dT%H:%M:%S", &tm);
    snprintf(ret.s + n, sizeof(ret.s) - n, ".%03dZ", (int)ms);
    return ret;
}

/* Digits after the third are ignored. */
static const char *read_fraction(const char *text, int64_t *ret_ms)
{
    size_t digits = *text == '.' ? strspn(text + 1, "0123456789") : 0;

    *ret_ms = 0;
    for (size_t i = 0; i < 3; i++)
        *ret_ms = 10 * *ret_ms + (i < digits ? text[1 + i] - '0' : 0);
    return digits ? text + 1 + digits : text;
}

bool rfc3339_read(const char *text, int64_t *ret_ms)
{
    struct tm tm = {.tm_isdst = -1}, zone = {0};
    const char *rest = strptime(text, "%Y-%m-%d", &tm);

    rest = rest && (*rest == 'T' || *rest == ' ') ? strptime(rest + 1, "%H:%M", &tm) : NULL;
    if (rest && *rest == ':')
        rest = strptime(rest + 1, "%S", &tm);
    if (!rest)
        return false;
    rest = read_fraction(rest, ret_ms);
    bool is_local = !*rest;
    struct tm utc = tm;
    int64_t seconds = timegm(&utc);

    if (!is_local && strcmp(rest, " UTC") != 0 && (!(rest = strptime(rest, "%z", &zone)) || *rest))
        return false;
    if (utc.tm_mon != tm.tm_mon) /* such as February 30 */
        return false;
    *ret_ms += 1000 * (is_local ? (int64_t)mktime(&tm) : seconds - zone.tm_gmtoff);
    return true;
}

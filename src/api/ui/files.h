#ifndef KITH_WEB_FILES_H
#define KITH_WEB_FILES_H
/* The dashboard's pages as they are served, made from src/api/ui/pages by scripts/pages.py. */
#include <stddef.h>
#include <stdint.h>

#define WEB_FILES "files/" /* prefix of content-addressed paths */

struct web_file {
    const char *path; /* relative to the dashboard's root URL */
    const char *type;
    const unsigned char *data; /* gzip-compressed */
    size_t len;
    uint64_t tag;
    bool immutable; /* the path is content-addressed, and can be cached forever */
};

extern const struct web_file web_files[];
extern const size_t web_files_n;

#endif

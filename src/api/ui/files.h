#ifndef KITH_WEB_FILES_H
#define KITH_WEB_FILES_H
/* The dashboard's pages as they are served, made from src/api/ui/pages by scripts/pages.py. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define WEB_FILES "files/" /* what they lie in whose path names their content */

struct web_file {
    const char *path; /* behind /ui/ */
    const char *type;
    const unsigned char *data; /* by gzip */
    size_t len;
    uint64_t tag;
    bool lasting; /* the path names this content, and never another */
};

extern const struct web_file web_files[];
extern const size_t web_files_n;

#endif

#ifndef KITH_API_UI_MANUAL_H
#define KITH_API_UI_MANUAL_H
/*
 * The manual at /ui/manual/, which scripts/site builds. It is public like the dashboard's files. Unlike them it is read
 * from the disk for each request, so it adds nothing to the size of kithd.
 */
#include "api/http/exchange.h"

/* Where the manual is: next to kithd in a build directory, and otherwise in the installation. Allocated in `mem`. */
const char *manual_find_directory(struct arena *mem);

/* Responds with the file at `path` below `directory`. */
void manual_serve(struct exchange *x, const char *directory, struct bytes path);

#endif

#ifndef KITH_CMD_KITHD_PAGES_H
#define KITH_CMD_KITHD_PAGES_H
/* The sample configuration and the manual page of kithd, generated from the same table of flags as --help. */
#include "lib/base/buf.h"

/* a configuration file: every key, explained and commented out */
void kithd_print_sample(struct buf *out);
void kithd_print_manual(struct buf *out);   /* a manual page */
void kithd_print_markdown(struct buf *out); /* docs/reference/kithd.md */

#endif

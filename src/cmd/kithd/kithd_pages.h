#ifndef KITH_CMD_KITHD_PAGES_H
#define KITH_CMD_KITHD_PAGES_H
/* What an installation needs to say of kithd, made from the table of flags that --help is made from. */
#include "base/buf.h"

void kithd_sample(
    struct buf *out); /* a configuration file: every key, explained and commented out */
void kithd_manual(struct buf *out); /* a manual page */

#endif

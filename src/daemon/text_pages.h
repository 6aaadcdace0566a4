#ifndef KITH_SHELL_TEXT_PAGES_H
#define KITH_SHELL_TEXT_PAGES_H
/*
 * Releases pages of the program and its libraries. Once touched, they stay resident for the life of the process, and
 * half of a daemon's are for one-time work: starting, joining, reading the configuration. A released page that is
 * needed again comes back from the kernel's page cache.
 */

/* Releases all code pages that this process has mapped. Takes a few tenths of a millisecond. */
void text_pages_release(void);

#endif

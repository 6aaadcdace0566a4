#ifndef KITH_SHELL_TEXT_PAGES_H
#define KITH_SHELL_TEXT_PAGES_H
/*
 * The pages of programs and libraries that a process has touched stay its own as long as it lives, and half of a
 * daemon's are of things that it does once: starting, joining, reading what it is told. Given up, they cost nobody
 * memory, and what is used comes back out of the kernel's cache at the next touch.
 */

/* Gives up all pages of code that this process has mapped. Takes some tenths of a millisecond. */
void text_pages_give_up(void);

#endif

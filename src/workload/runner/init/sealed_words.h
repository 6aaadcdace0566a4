#ifndef KITH_RUNNER_INIT_SEALED_WORDS_H
#define KITH_RUNNER_INIT_SEALED_WORDS_H
/*
 * Arguments that may hold passwords. runc keeps its configuration in a file, so that has only placeholders, and the
 * words come over the connection (INIT_CALL_WORD).
 */
#include <stdbool.h>

/* Adds a word to what `placeholder` stands for. Both are copied. False: out of memory. */
bool sealed_words_add(const char *placeholder, const char *word);

/* execvp() with each placeholder replaced by its words. On failure it returns the program, with errno set. */
const char *sealed_words_exec(char **argv);

#endif

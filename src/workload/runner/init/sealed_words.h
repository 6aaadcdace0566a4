#ifndef KITH_RUNNER_INIT_SEALED_WORDS_H
#define KITH_RUNNER_INIT_SEALED_WORDS_H
/*
 * Expands sealed words: command-line arguments that may contain passwords. runc stores its configuration in a file, so
 * the configuration has only placeholders, and kith-run sends the real arguments over its connection (INIT_CALL_WORD).
 */

/* Appends a word to the expansion of `placeholder`. Both are copied. Returns false if memory runs out. */
bool sealed_words_add(const char *placeholder, const char *word);

/* execvp() with each placeholder replaced by its words. On failure it returns the program, with errno set. */
const char *sealed_words_exec(char **argv);

#endif

#ifndef KITH_CMD_KITH_SECRETS_H
#define KITH_CMD_KITH_SECRETS_H
/* Secrets that other commands store. */
#include "cmd/kith/kith.h"

/* Reads a password without its line ending, and stores `head` plus the password as the secret `name`. Returns an
 * exit status. */
int secrets_set_password(struct kith *k, struct bytes name, const char *head);

/* Reads a value into k->mem, from a prompt or from standard input without its last line ending. Returns an exit
 * status. */
int secrets_read_text(struct kith *k, struct bytes *ret);

#endif

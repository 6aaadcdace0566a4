#ifndef KITH_COMPOSE_UNSEAL_H
#define KITH_COMPOSE_UNSEAL_H
/*
 * `kith import compose --stack`: converts translated services into a form that a service file can express.
 *
 * A service file has no bundle of encrypted values, so variables and arguments become plain text, and each secret file
 * becomes a secret of the cluster. Local mounts get their paths, which `kith apply` uploads.
 */
#include "formats/compose/translate.h"

/* Changes the specifications in place. Paths below `directory` become relative to it. Returns a list of instructions
 * for the user. */
const struct tree *compose_unseal(struct translated *services, struct compose_context *c,
                                  const char *directory);

#endif

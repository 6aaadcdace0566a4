#ifndef KITH_WIRE_PLACEHOLDER_H
#define KITH_WIRE_PLACEHOLDER_H
/*
 * The text that stands for a secret variable in a deployment: PLACEHOLDER_PREFIX, its name, PLACEHOLDER_END. The host
 * replaces it when it seals a bundle, so a client never has the value. Neither a shell nor Compose interprets any of
 * its characters.
 */

#define PLACEHOLDER_PREFIX "@kith-secret:"
#define PLACEHOLDER_END    '@'

#endif

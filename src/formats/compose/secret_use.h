#ifndef KITH_COMPOSE_SECRET_USE_H
#define KITH_COMPOSE_SECRET_USE_H
/*
 * Reports an error for each secret variable (core/wire/placeholder.h) outside the values that are stored encrypted.
 * Hosts fill in only those, so anywhere else the placeholder would silently become the setting.
 */
#include "formats/compose/translate.h"

/* For an interpolated document or a model. It gives positions, and comes before the errors about types. */
void secret_use_check_tree(struct compose_context *c, const struct tree *document);
/* Catches what the translation has copied out of an allowed key. */
void secret_use_check_services(struct compose_context *c, const struct translated *services);

#endif

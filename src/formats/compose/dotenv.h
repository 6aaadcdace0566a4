#ifndef KITH_COMPOSE_DOTENV_H
#define KITH_COMPOSE_DOTENV_H
/*
 * Files of variables (.env, env_file, label_file), as Docker Compose reads them: NAME=VALUE or NAME: VALUE, `export`,
 * comments, quoted values over several lines, escapes in double quotes, and substitution except in single quotes.
 * A name without a value is taken from the scope. The last assignment wins. Errors never quote a value.
 */
#include "formats/compose/interpolate.h"

/* Adds the variables to the map `into`. Substitutions look in `scope`, then in `into`. With `raw`, values are taken
 * verbatim (env_file's `format: raw`). */
void dotenv_read(struct compose_context *c, const char *path, struct bytes text, bool raw,
                 const struct compose_scope *scope, struct tree *into);

/* Reads a file without an environment. A name without a value is an error, and so is a reference to an unset variable,
 * which is usually a password with an unquoted dollar sign. */
void dotenv_read_alone(struct compose_context *c, const char *path, struct bytes text,
                       struct tree *into);

#endif

#ifndef KITH_COMPOSE_MODEL_JSON_H
#define KITH_COMPOSE_MODEL_JSON_H
/*
 * The model of a project in the shape of `docker compose config --format json`. As there, dollar signs are doubled, so
 * that the output is a Compose file with the same meaning.
 */
#include "formats/compose/project.h"

#include <jansson.h>

/* The caller owns the result. */
json_t *compose_model_json(const struct compose_project *project, struct arena *mem);

#endif

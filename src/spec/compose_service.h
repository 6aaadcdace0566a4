#ifndef KITH_SPEC_COMPOSE_SERVICE_H
#define KITH_SPEC_COMPOSE_SERVICE_H
/* One service of a Compose file. */
#include "spec/compose_text.h"
#include "spec/yaml.h"

struct compose_reading {
    struct compose_text text;
    struct spec_errors *errors;
    struct buf notes;
    const struct yaml_node *services; /* all of them, by their names in the file */
};

/* The value of a key, also of those that are merged in (<<). NULL: there is none. */
const struct yaml_node *compose_get(const struct yaml_node *map, const char *key);
/* The same through several maps: "deploy.resources". */
const struct yaml_node *compose_find(const struct yaml_node *map, const char *path);

/* A line about a service; `name` as in the file. */
void compose_note(struct compose_reading *r, struct bytes name, const char *format, ...)
    __attribute__((format(printf, 3, 4), nonnull(3)));

/* Whether a word stands in a text by itself, as cache does in "redis://cache:6379". */
bool compose_names(struct bytes text, struct bytes word);
/* Where the text goes on behind the word, which is looked for from `from` on. 0: it is not there. */
size_t compose_behind(struct bytes text, struct bytes word, size_t from);
bool compose_is_word_part(uint8_t c);

/* It is not started unless its profile is asked for. */
bool compose_is_optional(const struct yaml_node *service);

/* Fills in *ret, which has Kith's defaults. */
void compose_service(struct compose_reading *r, const struct yaml_node *service,
                     struct service_spec *ret);

/* Whom it needs, wants and knows by name. After compose_service(). */
void compose_relations(struct compose_reading *r, const struct yaml_node *service,
                       struct service_spec *ret);

#endif

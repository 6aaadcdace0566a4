#ifndef KITH_SPEC_FLAG_TEXT_H
#define KITH_SPEC_FLAG_TEXT_H
/*
 * The parts of a feature flag as users write them, in a file or on the command line. The parsers return NULL, or a
 * message that says what to write instead.
 */
#include "core/wire/gen/flag.h"
#include "formats/spec/yaml.h"

#define FLAG_TEXT_EVERY_MS (10u * 60 * 1000) /* of a roll-out that says nothing else */
#define FLAG_TEXT_REPORTS  100u

/* 5%, 25%, 50% and 100%, with the two above. */
struct flag_trial flag_text_rollout(const struct flag_value *value);

/* A word of the command line as a node: a map or a list if it is one in YAML or JSON, else text without quotes. */
const struct yaml_node *flag_text_node(const char *word, struct arena *mem);
/* Why such a word is not valid YAML or JSON, in mem. NULL: it is. */
const char *flag_text_fault(const char *word, struct arena *mem);

const char *flag_text_kind(struct bytes text, enum flag_kind *ret);
/* What it looks like. In quotes everything is a string; on, off, yes and no are bools. */
enum flag_kind flag_text_guess(const struct yaml_node *node);
/* Equal values get equal texts: on is true, 1.50 is 1.5. In mem. */
const char *flag_text_value(const struct yaml_node *node, enum flag_kind kind,
                            struct flag_value *ret, struct arena *mem);

/* Above 0%. */
const char *flag_text_share(struct bytes text, uint32_t *ret_ppm);
/* RFC 3339; seconds or the time of day may be left out, and without a zone it is UTC. */
const char *flag_text_time(struct bytes text, int64_t *ret_ms);

#endif

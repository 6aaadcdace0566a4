#ifndef KITH_SPEC_FLAG_TEXT_H
#define KITH_SPEC_FLAG_TEXT_H
/*
 * The parts of a feature flag as users write them, in a file or on the command line. The parsers return NULL, or a
 * message that says what to write instead.
 */
#include "core/wire/gen/flag.h"
#include "formats/spec/yaml.h"

#define FLAG_DEFAULT_STEP_MS (10u * 60 * 1000) /* default duration of a rollout step */
#define FLAG_DEFAULT_REPORTS 100u

/* Returns the default rollout: steps of 5%, 25%, 50% and 100%, with the two defaults above. */
struct flag_rollout flag_text_default_rollout(const struct flag_value *value);

/* Converts a command-line argument to a node: a map or list if it parses as one in YAML or JSON, otherwise an
 * unquoted string. */
const struct yaml_node *flag_text_parse_arg(const char *word, struct arena *mem);
/* Returns why the argument is not valid YAML or JSON (allocated in `mem`), or NULL if it is valid. */
const char *flag_text_syntax_error(const char *word, struct arena *mem);

const char *flag_text_parse_kind(struct bytes text, enum flag_kind *ret);
/* Infers the type from a value. A quoted value is always a string; on, off, yes and no are bools. */
enum flag_kind flag_text_infer_kind(const struct yaml_node *node);
/* Parses and normalises a value, so that equal values have equal text: on becomes true, and 1.50 becomes 1.5. The
 * text is allocated in `mem`. */
const char *flag_text_parse_value(const struct yaml_node *node, enum flag_kind kind,
                                  struct flag_value *ret, struct arena *mem);

/* Parses a percentage above 0%. */
const char *flag_text_parse_percent(struct bytes text, uint32_t *ret_ppm);
/* Parses RFC 3339. The seconds or the time of day may be omitted, and the default zone is UTC. */
const char *flag_text_parse_time(struct bytes text, int64_t *ret_ms);

#endif

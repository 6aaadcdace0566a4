#ifndef KITH_SPEC_YAML_TEXT_H
#define KITH_SPEC_YAML_TEXT_H
/* Validates input before it is parsed: it must be UTF-8, without control characters, and not too long. */
#include "formats/spec/errors.h"

int yaml_text_check(struct bytes text, struct spec_errors *errors); /* 0 or SPEC_BAD */

#endif

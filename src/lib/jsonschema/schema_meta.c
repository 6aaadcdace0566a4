/* The meta-schemas of both drafts. Schemas are validated against them, so an error names its location. */
#include "lib/jsonschema/schema_parts.h"

#include <string.h>

/* Keywords that both drafts share. */
#define COMMON_KEYWORDS                                                                            \
    "\"$schema\":{\"type\":\"string\"},"                                                           \
    "\"$ref\":{\"type\":\"string\"},"                                                              \
    "\"$comment\":{\"type\":\"string\"},"                                                          \
    "\"title\":{\"type\":\"string\"},"                                                             \
    "\"description\":{\"type\":\"string\"},"                                                       \
    "\"format\":{\"type\":\"string\"},"                                                            \
    "\"pattern\":{\"type\":\"string\"},"                                                           \
    "\"contentMediaType\":{\"type\":\"string\"},"                                                  \
    "\"contentEncoding\":{\"type\":\"string\"},"                                                   \
    "\"readOnly\":{\"type\":\"boolean\"},"                                                         \
    "\"writeOnly\":{\"type\":\"boolean\"},"                                                        \
    "\"uniqueItems\":{\"type\":\"boolean\"},"                                                      \
    "\"examples\":{\"type\":\"array\"},"                                                           \
    "\"multipleOf\":{\"type\":\"number\",\"exclusiveMinimum\":0},"                                 \
    "\"maximum\":{\"type\":\"number\"},"                                                           \
    "\"exclusiveMaximum\":{\"type\":\"number\"},"                                                  \
    "\"minimum\":{\"type\":\"number\"},"                                                           \
    "\"exclusiveMinimum\":{\"type\":\"number\"},"

static const char meta_draft_7[] =
    "{\"$id\":\"http://json-schema.org/draft-07/schema#\","
    "\"type\":[\"object\",\"boolean\"],"
    "\"properties\":{"
    "\"$id\":{\"type\":\"string\"}," COMMON_KEYWORDS
    "\"maxLength\":{\"$ref\":\"#/definitions/count\"},"
    "\"minLength\":{\"$ref\":\"#/definitions/count\"},"
    "\"maxItems\":{\"$ref\":\"#/definitions/count\"},"
    "\"minItems\":{\"$ref\":\"#/definitions/count\"},"
    "\"maxProperties\":{\"$ref\":\"#/definitions/count\"},"
    "\"minProperties\":{\"$ref\":\"#/definitions/count\"},"
    "\"type\":{\"anyOf\":[{\"enum\":[\"array\",\"boolean\",\"integer\",\"null\",\"number\","
    "\"object\",\"string\"]},{\"type\":\"array\",\"minItems\":1,\"uniqueItems\":true,"
    "\"items\":{\"enum\":[\"array\",\"boolean\",\"integer\",\"null\",\"number\",\"object\","
    "\"string\"]}}]},"
    "\"enum\":{\"type\":\"array\"},"
    "\"required\":{\"$ref\":\"#/definitions/names\"},"
    "\"contains\":{\"$ref\":\"#/definitions/one\"},"
    "\"additionalProperties\":{\"$ref\":\"#/definitions/one\"},"
    "\"propertyNames\":{\"$ref\":\"#/definitions/one\"},"
    "\"not\":{\"$ref\":\"#/definitions/one\"},"
    "\"if\":{\"$ref\":\"#/definitions/one\"},"
    "\"then\":{\"$ref\":\"#/definitions/one\"},"
    "\"else\":{\"$ref\":\"#/definitions/one\"},"
    "\"properties\":{\"$ref\":\"#/definitions/map\"},"
    "\"patternProperties\":{\"$ref\":\"#/definitions/map\"},"
    "\"definitions\":{\"$ref\":\"#/definitions/map\"},"
    "\"allOf\":{\"$ref\":\"#/definitions/list\"},"
    "\"anyOf\":{\"$ref\":\"#/definitions/list\"},"
    "\"oneOf\":{\"$ref\":\"#/definitions/list\"},"
    "\"items\":{\"anyOf\":[{\"$ref\":\"#/definitions/one\"},"
    "{\"$ref\":\"#/definitions/list\"}]},"
    "\"additionalItems\":{\"$ref\":\"#/definitions/one\"},"
    "\"dependencies\":{\"type\":\"object\","
    "\"additionalProperties\":{\"anyOf\":[{\"$ref\":\"#/definitions/one\"},"
    "{\"$ref\":\"#/definitions/names\"}]}}},"
    "\"definitions\":{"
    "\"one\":{\"$ref\":\"#\"},"
    "\"map\":{\"type\":\"object\","
    "\"additionalProperties\":{\"$ref\":\"#/definitions/one\"}},"
    "\"list\":{\"type\":\"array\",\"minItems\":1,"
    "\"items\":{\"$ref\":\"#/definitions/one\"}},"
    "\"count\":{\"type\":\"integer\",\"minimum\":0},"
    "\"names\":{\"type\":\"array\",\"uniqueItems\":true,"
    "\"items\":{\"type\":\"string\"}}}}";

static const char meta_2020_12[] =
    "{\"$id\":\"https://json-schema.org/draft/2020-12/schema\","
    "\"$dynamicAnchor\":\"meta\","
    "\"type\":[\"object\",\"boolean\"],"
    "\"properties\":{"
    "\"$id\":{\"type\":\"string\",\"pattern\":\"^[^#]*#?$\"}," COMMON_KEYWORDS
    "\"maxLength\":{\"$ref\":\"#/$defs/count\"},"
    "\"minLength\":{\"$ref\":\"#/$defs/count\"},"
    "\"maxItems\":{\"$ref\":\"#/$defs/count\"},"
    "\"minItems\":{\"$ref\":\"#/$defs/count\"},"
    "\"maxProperties\":{\"$ref\":\"#/$defs/count\"},"
    "\"minProperties\":{\"$ref\":\"#/$defs/count\"},"
    "\"type\":{\"anyOf\":[{\"enum\":[\"array\",\"boolean\",\"integer\",\"null\",\"number\","
    "\"object\",\"string\"]},{\"type\":\"array\",\"minItems\":1,\"uniqueItems\":true,"
    "\"items\":{\"enum\":[\"array\",\"boolean\",\"integer\",\"null\",\"number\",\"object\","
    "\"string\"]}}]},"
    "\"enum\":{\"type\":\"array\"},"
    "\"required\":{\"$ref\":\"#/$defs/names\"},"
    "\"contains\":{\"$ref\":\"#/$defs/one\"},"
    "\"additionalProperties\":{\"$ref\":\"#/$defs/one\"},"
    "\"propertyNames\":{\"$ref\":\"#/$defs/one\"},"
    "\"not\":{\"$ref\":\"#/$defs/one\"},"
    "\"if\":{\"$ref\":\"#/$defs/one\"},"
    "\"then\":{\"$ref\":\"#/$defs/one\"},"
    "\"else\":{\"$ref\":\"#/$defs/one\"},"
    "\"properties\":{\"$ref\":\"#/$defs/map\"},"
    "\"patternProperties\":{\"$ref\":\"#/$defs/map\"},"
    "\"definitions\":{\"$ref\":\"#/$defs/map\"},"
    "\"allOf\":{\"$ref\":\"#/$defs/list\"},"
    "\"anyOf\":{\"$ref\":\"#/$defs/list\"},"
    "\"oneOf\":{\"$ref\":\"#/$defs/list\"},"
    "\"$anchor\":{\"type\":\"string\",\"pattern\":\"^[A-Za-z_][-A-Za-z0-9._]*$\"},"
    "\"$dynamicAnchor\":{\"type\":\"string\","
    "\"pattern\":\"^[A-Za-z_][-A-Za-z0-9._]*$\"},"
    "\"$dynamicRef\":{\"type\":\"string\"},"
    "\"$vocabulary\":{\"type\":\"object\","
    "\"additionalProperties\":{\"type\":\"boolean\"}},"
    "\"$defs\":{\"$ref\":\"#/$defs/map\"},"
    "\"deprecated\":{\"type\":\"boolean\"},"
    "\"items\":{\"$ref\":\"#/$defs/one\"},"
    "\"prefixItems\":{\"$ref\":\"#/$defs/list\"},"
    "\"minContains\":{\"$ref\":\"#/$defs/count\"},"
    "\"maxContains\":{\"$ref\":\"#/$defs/count\"},"
    "\"unevaluatedItems\":{\"$ref\":\"#/$defs/one\"},"
    "\"unevaluatedProperties\":{\"$ref\":\"#/$defs/one\"},"
    "\"dependentSchemas\":{\"$ref\":\"#/$defs/map\"},"
    "\"dependentRequired\":{\"type\":\"object\","
    "\"additionalProperties\":{\"$ref\":\"#/$defs/names\"}},"
    "\"contentSchema\":{\"$ref\":\"#/$defs/one\"}},"
    "\"$defs\":{"
    "\"one\":{\"$dynamicRef\":\"#meta\"},"
    "\"map\":{\"type\":\"object\",\"additionalProperties\":{\"$ref\":\"#/$defs/one\"}},"
    "\"list\":{\"type\":\"array\",\"minItems\":1,\"items\":{\"$ref\":\"#/$defs/one\"}},"
    "\"count\":{\"type\":\"integer\",\"minimum\":0},"
    "\"names\":{\"type\":\"array\",\"uniqueItems\":true,"
    "\"items\":{\"type\":\"string\"}}}}";

const char *schema_meta_text(enum json_schema_draft draft)
{
    return draft == JSON_SCHEMA_DRAFT_7 ? meta_draft_7 : meta_2020_12;
}

bool schema_meta_draft(enum json_schema_draft *ret, const char *uri)
{
    const char *rest = strstr(uri, "://");
    struct bytes name = bytes_of(rest, rest ? strcspn(rest, "#") : 0);

    *ret = bytes_equal_str(name, "://json-schema.org/draft-07/schema") ? JSON_SCHEMA_DRAFT_7
                                                                       : JSON_SCHEMA_2020_12;
    return *ret == JSON_SCHEMA_DRAFT_7 ||
           bytes_equal_str(name, "://json-schema.org/draft/2020-12/schema");
}

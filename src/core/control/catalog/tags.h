#ifndef KITH_CONTROL_TAGS_H
#define KITH_CONTROL_TAGS_H
/* Matches host tags (`kithd --tag`), which are like Kubernetes node labels, against a service's placement
 * constraints: place.require, place.prefer, and place.over (the tag to spread over). */
#include "core/state/members.h"
#include "core/wire/gen/service.h"

bool tags_are_specified(const struct service_spec *spec);
/* Returns whether the host has all required tags and can run the image. */
bool tags_allow_service(const struct member *host, const struct service_spec *spec);
/* Returns whether the host can execute one of the image's architectures. True if either is unknown. */
bool tags_allow_image(const struct member *host, const struct service_spec *spec);
/* Counts the preferred tags that the host has. */
uint32_t tags_count_preferred(const struct member *host, const struct service_spec *spec);
/* Returns the host's `cost` tag in millionths, or INT64_MAX if it is missing or invalid. */
int64_t tags_cost(const struct member *host);
/* Returns an empty value if the host has no such tag. */
struct bytes tags_value(const struct member *host, struct bytes name);

#endif

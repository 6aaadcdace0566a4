#ifndef KITH_CONTROL_TAGS_H
#define KITH_CONTROL_TAGS_H
/* How host tags (`kithd --tag`) affect the placement of a service: place.require, place.prefer and place.over. */
#include "core/state/members.h"
#include "core/wire/gen/service.h"

bool tags_are_said(const struct service_spec *spec);
/* It has all that are required. */
bool tags_allow(const struct member *host, const struct service_spec *spec);
/* A part of that: the host executes an architecture of the image, as far as both are known. */
bool tags_allow_image(const struct member *host, const struct service_spec *spec);
/* How many of the preferred ones it has. */
uint32_t tags_liked(const struct member *host, const struct service_spec *spec);
/* The number in its tag `cost`, in millionths; INT64_MAX: it has none, or that is no number. */
int64_t tags_cost(const struct member *host);
/* Empty: it has none of that name. */
struct bytes tags_value(const struct member *host, struct bytes name);

#endif

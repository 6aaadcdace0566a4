#ifndef KITH_SPEC_PLACE_KEYS_H
#define KITH_SPEC_PLACE_KEYS_H
/*
 * The key `place` of a service document: which hosts its instances go to.
 *
 *     place: {strategy: pack, require: {disk: ssd}, prefer: {zone: eu}, over: rack, apart: true,
 *             with: [cache], not_with: [batch], near: [db], not_near: [build]}
 */
#include "core/wire/gen/service.h"
#include "formats/spec/schema.h"

/* Fills a struct service_spec. */
extern const struct schema place_keys_schema;

/* Call after all keys are read. Reports affinity rules that conflict or have no effect. */
void place_keys_check(struct schema_context *c, const struct service_spec *spec,
                      const struct yaml_node *document);

void place_keys_write(struct buf *out, const struct service_spec *spec);

#endif

#ifndef KITH_API_PINNING_H
#define KITH_API_PINNING_H
/*
 * Gives the containers of a request their digests and the defaults of their images, as `kith apply` does
 * (formats/compose/image_pins.h), and then sends the request. An image that cannot be read adds a warning to the
 * response. The arguments are copied, but what they point to must live as long as the exchange.
 */
#include "api/http/exchange.h"
#include "formats/spec/batch_file.h"

/* The services of `file` become the request's specifications. */
void pinning_apply(struct exchange *x, const struct apply *request,
                   const struct service_file *file);
void pinning_submit_batch(struct exchange *x, const struct batch_file *file);

#endif

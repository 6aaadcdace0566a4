#ifndef KITH_CALLS_FUNCTION_PAYLOAD_H
#define KITH_CALLS_FUNCTION_PAYLOAD_H
/* Parses and validates the arguments and the result of a call, as JSON or as the function's own media type. */
#include "addons/bus/rpc/function_book.h"

#define FUNCTION_JSON_TYPE "application/json"

struct function_input { /* zero-initialize before use */
    json_t *arguments;  /* NULL: they are binary */
    /* What the function gets. JSON is written again, so that no parser can read other values than were validated. */
    struct buf text;
};

enum {
    FUNCTION_INVALID = 400,
    FUNCTION_WRONG_TYPE = 415
}; /* the codes of NATS micro services, and of HTTP */

/* An empty payload of JSON is {}. `type` may be empty, and is ignored for JSON. Returns 0, or one of the two codes
 * with the reason in *why. Call function_input_deinit() in either case. */
unsigned function_input_read(struct function_input *ret, struct known_function *f,
                             struct bytes type, struct bytes payload, struct buf *why);
void function_input_deinit(struct function_input *in);

/* Validates *result, and trims it if it is JSON. No output means null. Returns false with the reason in *why. */
bool function_result_read(struct bytes *result, struct known_function *f, struct buf *why);

#endif

#ifndef KITH_API_NATIVE_REQUEST_H
#define KITH_API_NATIVE_REQUEST_H
/*
 * Serves the commands of `kith` over HTTP: the same message goes to the peer, and its response is rendered by the same
 * definitions (formats/view/reply_fields.h), so no command is implemented twice. For changes, the message's fields come
 * from the JSON body and the query parameters (message.h). For reads, the handler sets them.
 *
 * All reads support `wait` (exchange_enable_polling()).
 *
 * `timeout` (default 10s, at most 2m) is how long any request waits for the peer's response.
 */
#include "api/v1/list_filter.h"
#include "formats/spec/errors.h"

#define NATIVE_TIMEOUT_MAX_US (2 * KITH_MIN)
#define NATIVE_INLINE_BYTES   (16u << 10)

/* Sets the message's fields from the body and the query, and keeps the others. Returns false after responding with
 * 400. */
bool native_read_fields(struct exchange *x, const struct wire_struct *type, void *message);
/* Reads a numeric query parameter, and leaves *ret unchanged if it is absent. Returns false after responding with
 * 400. */
bool native_read_number(struct exchange *x, const char *name, uint64_t max, uint64_t *ret);
/* Return the body and the query parameters as JSON, which the caller releases. An empty body yields an empty object.
 * For invalid JSON, native_parse_body() responds with 400 and returns NULL. */
json_t *native_parse_body(struct exchange *x);
json_t *native_parse_query(const struct exchange *x);
/* Like native_read_fields(), but reads only `object`. */
bool native_read_object(struct exchange *x, const struct wire_struct *type, void *message,
                        const json_t *object);

/* Parses the body as a YAML or JSON file into the `size` bytes at `ret`. If this returns false, the handler must
 * return. Either an error response is set, or the body exceeds NATIVE_INLINE_BYTES: a worker (api/http/worker.h)
 * then parses it, and the handler is called again. */
bool native_parse_file(struct exchange *x, spec_reader *reader, void *ret, size_t size);

/* Sends the message to the peer. Responds with 400 if it violates the bounds in proto/. */
void native_request(struct exchange *x, enum wire_kind kind, const void *message,
                    exchange_reply_fn *on_response);

/* Converts the peer's response to a JSON array, which the caller releases. A response that is not a list becomes the
 * only item. Returns NULL after responding with 500. */
json_t *native_decode_items(struct exchange *x, enum wire_kind kind, struct bytes payload);

/* Responds with `value`, and releases it. */
void native_respond(struct exchange *x, unsigned status, json_t *value);

/* Filters and paginates `items` (list_filter.h), responds with the result, and releases them. */
void native_respond_list(struct exchange *x, json_t *items, const struct list_sort_key *key);

/* Callbacks for native_request(). native_list() responds with a list. native_one() responds with the first item, or
 * 404. native_accepted() does the same with status 202, for commands that complete later. */
void native_list(struct exchange *x, enum wire_kind kind, struct bytes payload);
void native_one(struct exchange *x, enum wire_kind kind, struct bytes payload);
void native_accepted(struct exchange *x, enum wire_kind kind, struct bytes payload);

#endif

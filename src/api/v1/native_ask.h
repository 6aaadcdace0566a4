#ifndef KITH_NATIVE_ASK_H
#define KITH_NATIVE_ASK_H
/*
 * Serves the commands of `kith` over HTTP: the same message goes to the peer, and its response is rendered by the same
 * definitions (formats/view/reply_fields.h), so no command is implemented twice. For changes, the message's fields come
 * from the JSON body and the query parameters (message.h). For reads, the handler sets them.
 *
 * All reads support `wait` (exchange_waits()).
 *
 * `timeout` (default 10s, at most 2m) is how long any request waits for the peer's response.
 */
#include "api/v1/pick.h"
#include "formats/spec/errors.h"

#define NATIVE_TIMEOUT_MAX_US (2 * KITH_MIN)
#define NATIVE_INLINE_BYTES   (16u << 10)

/* Fills in the message from body and query, over what is set already. False: it cannot be read, and the answer says why
 * (400). */
bool native_read(struct exchange *x, const struct wire_struct *type, void *message);
/* A query parameter; *ret stays if it is absent. False: it is wrong, and the answer says so (400). */
bool native_number(struct exchange *x, const char *name, uint64_t max, uint64_t *ret);
/* The body as JSON, an empty object when there is none (NULL: it is no JSON, as above), and the query's parameters as
 * an object. For the caller to give back. */
json_t *native_body(struct exchange *x);
json_t *native_query(const struct exchange *x);
/* As native_read(), of one object. */
bool native_read_object(struct exchange *x, const struct wire_struct *type, void *message,
                        const json_t *object);

/* Parses the body as a YAML or JSON file into the `size` bytes at `ret`. False: the handler returns. Then either the
 * errors are the response, or the body exceeds NATIVE_INLINE_BYTES: a worker (api/http/worker.h) parses it, and the
 * handler is called again. */
bool native_file(struct exchange *x, spec_reader *reader, void *ret, size_t size);

/* Asks the peer; 400 when the message breaks the bounds of its table. */
void native_ask(struct exchange *x, enum wire_kind kind, const void *message,
                exchange_answered *answered);

/* The peer's answer as an array of items, or the answer itself as the only one. The caller's to give back; NULL: it
 * cannot be read, which has been answered (500). */
json_t *native_items(struct exchange *x, enum wire_kind kind, struct bytes payload);

/* Answers with the value, which is given back. */
void native_answer(struct exchange *x, unsigned status, json_t *value);

/* Answers with as much of these items as is asked for (pick.h); they are given back. */
void native_answer_list(struct exchange *x, json_t *items, const struct native_key *key);

/* What an answer becomes: a list; one object, the first of it, 404 if there is none; the same with 202, of a command
 * that goes on from here. */
void native_list(struct exchange *x, enum wire_kind kind, struct bytes payload);
void native_one(struct exchange *x, enum wire_kind kind, struct bytes payload);
void native_accepted(struct exchange *x, enum wire_kind kind, struct bytes payload);

#endif

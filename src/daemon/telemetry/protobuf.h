#ifndef KITH_DAEMON_PROTOBUF_H
#define KITH_DAEMON_PROTOBUF_H
/*
 * The wire format of Protocol Buffers, as far as OTLP needs it.
 * Source: https://protobuf.dev/programming-guides/encoding/
 * Every field that is given is written, also with its default value. No I/O.
 */
#include "lib/base/buf.h"

/* also int64, bool and enum */
void protobuf_varint(struct buf *out, uint32_t field, uint64_t value);
void protobuf_fixed64(struct buf *out, uint32_t field, uint64_t value); /* also sfixed64 */
void protobuf_double(struct buf *out, uint32_t field, double value);
void protobuf_bytes(struct buf *out, uint32_t field, struct bytes value);
/* Receivers reject a whole request for one string that is not UTF-8, so each invalid byte becomes U+FFFD. */
void protobuf_string(struct buf *out, uint32_t field, struct bytes value);

/* Bytes appended between these two calls form a nested message or a packed field. The calls nest like brackets. */
size_t protobuf_begin(struct buf *out, uint32_t field);
void protobuf_end(struct buf *out, size_t begin);
/* Items of a packed field. */
void protobuf_packed_fixed64(struct buf *out, uint64_t value);
void protobuf_packed_double(struct buf *out, double value);

struct protobuf_field {
    uint64_t number;    /* the value of a varint */
    struct bytes bytes; /* the value of a string or nested message; points into the input */
};

/* The last field of this number. Zeroed if there is none before the end of the message, or before a malformed part. */
struct protobuf_field protobuf_find(struct bytes message, uint32_t field);

#endif

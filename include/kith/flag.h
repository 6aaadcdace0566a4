#ifndef KITH_FLAG_H
#define KITH_FLAG_H
/*
 * libkith: feature flags (docs/guides/deploy/feature-flags.md). Flags are stored in this host's lookup file, so reading
 * one is a lookup (kith.h): it needs no lock, allocation or request, works from any thread, and works while kithd is
 * down.
 *
 *     struct kith_flag_context who = {.user = user_id, .service = "web"};
 *
 *     if (kith_flag_bool(k, "new-checkout", &who, false))
 *         ...
 */
#include <kith/kith.h>

#include <stdbool.h>

#ifdef __cplusplus
extern "C" {
#endif
#pragma GCC visibility push(default)

struct kith_flag_context { /* The context or any field may be NULL if unknown. */
    const char *user;      /* Any stable id of the user: an account, a session, a tenant. */
    const char *service;   /* The calling service. */
};

/* The value for this user. `otherwise` is returned when there is no such flag, it is of another type, or the file
 * cannot be read. A flag of type int can be read as a float. */
bool kith_flag_bool(struct kith_reader *k, const char *name, const struct kith_flag_context *who,
                    bool otherwise);
int64_t kith_flag_int(struct kith_reader *k, const char *name, const struct kith_flag_context *who,
                      int64_t otherwise);
double kith_flag_float(struct kith_reader *k, const char *name, const struct kith_flag_context *who,
                       double otherwise);

#define KITH_FLAG_TEXT_SIZE 4097 /* every value fits */

enum kith_flag_type {
    KITH_FLAG_BOOL,
    KITH_FLAG_INT,
    KITH_FLAG_FLOAT,
    KITH_FLAG_STRING,
    KITH_FLAG_OBJECT
};

enum kith_flag_reason {
    KITH_FLAG_STATIC,  /* The flag has the same value for all users. */
    KITH_FLAG_DEFAULT, /* No rule matches, and the user is in no rollout or experiment. */
    KITH_FLAG_RULE,    /* `number` is the matching rule, from 1. */
    /* In a rollout, `number` is 1 for the new value and 0 for the old. In an experiment, it is the index of the
     * value, from 0. */
    KITH_FLAG_TRIAL
};

struct kith_flag {
    enum kith_flag_type type;
    enum kith_flag_reason reason;
    uint32_t number;
    int64_t integer; /* The value of a bool or an int. */
    double real;     /* The value of an int or a float. */
    size_t text_len; /* The full length, even if the text was truncated. */
};

/* Evaluates a flag of any type. Writes the string, or the JSON of any other value, to `text`, NUL-terminated; `size`
 * may be 0. Returns 0, KITH_UNKNOWN if there is no such flag, or another kith_error. */
int kith_flag(struct kith_reader *k, const char *name, const struct kith_flag_context *who,
              struct kith_flag *ret, char *text, size_t size);

#pragma GCC visibility pop
#ifdef __cplusplus
}
#endif

#endif

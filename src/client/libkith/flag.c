/* libkith's feature flags: the calls of include/kith/flag.h on the mapped file. */
#include "kith/flag.h"

#include "client/libkith/reader.h"
#include "daemon/store/lookup_flag.h"

_Static_assert((int)KITH_FLAG_STATIC == FLAG_REASON_STATIC &&
                   (int)KITH_FLAG_DEFAULT == FLAG_REASON_DEFAULT &&
                   (int)KITH_FLAG_RULE == FLAG_REASON_RULE &&
                   (int)KITH_FLAG_TRIAL == FLAG_REASON_SPLIT,
               "reasons are handed on as they are");

static struct flag_context convert_context(const struct kith_flag_context *who)
{
    if (!who)
        return (struct flag_context){0};
    return (struct flag_context){.user = who->user,
                                 .service = who->service,
                                 .user_len = who->user ? strlen(who->user) : 0,
                                 .service_len = who->service ? strlen(who->service) : 0};
}

static int read_flag(struct kith_reader *k, const char *flag, const struct kith_flag_context *who,
                     struct kith_flag *ret, char *text, size_t size)
{
    struct lookup_name name = lookup_name(FLAG_SPACE, 1, flag, strlen(flag));
    struct flag_context context = convert_context(who);
    struct flag_choice choice;
    struct mapper_ref ref;
    int problem = mapper_enter(k->mapper, name.hash, &ref);

    if (problem)
        return reader_error(problem);
    problem = lookup_flag_evaluate(ref.map, &name, &context, &choice, text, size);
    mapper_leave(k->mapper, &ref);
    if (problem)
        return reader_error(problem);
    *ret = (struct kith_flag){.type = (enum kith_flag_type)choice.kind,
                              .reason = (enum kith_flag_reason)choice.reason,
                              .number = choice.number,
                              .text_len = choice.text_len};
    if (ret->type == KITH_FLAG_FLOAT) {
        memcpy(&ret->real, &choice.bits, sizeof(ret->real));
    } else {
        ret->integer = (int64_t)choice.bits;
        ret->real = (double)ret->integer;
    }
    return 0;
}

int kith_flag(struct kith_reader *k, const char *name, const struct kith_flag_context *who,
              struct kith_flag *ret, char *text, size_t size)
{
    return read_flag(k, name, who, ret, text, size);
}

bool kith_flag_bool(struct kith_reader *k, const char *name, const struct kith_flag_context *who,
                    bool otherwise)
{
    struct kith_flag flag = {0};

    if (read_flag(k, name, who, &flag, /* text= */ NULL, /* size= */ 0))
        return otherwise;
    return flag.type == KITH_FLAG_BOOL ? flag.integer != 0 : otherwise;
}

int64_t kith_flag_int(struct kith_reader *k, const char *name, const struct kith_flag_context *who,
                      int64_t otherwise)
{
    struct kith_flag flag = {0};

    if (read_flag(k, name, who, &flag, /* text= */ NULL, /* size= */ 0))
        return otherwise;
    return flag.type == KITH_FLAG_INT ? flag.integer : otherwise;
}

double kith_flag_float(struct kith_reader *k, const char *name, const struct kith_flag_context *who,
                       double otherwise)
{
    struct kith_flag flag = {0};

    if (read_flag(k, name, who, &flag, /* text= */ NULL, /* size= */ 0))
        return otherwise;
    return flag.type == KITH_FLAG_INT || flag.type == KITH_FLAG_FLOAT ? flag.real : otherwise;
}

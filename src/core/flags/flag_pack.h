#ifndef KITH_FLAGS_FLAG_PACK_H
#define KITH_FLAGS_FLAG_PACK_H
/*
 * Packs a flag for one host (flag_words.h): without the rules for other hosts, and with the percentage that its trial
 * has reached. The flag must have passed flag_check().
 */
#include "core/flags/flag_words.h"
#include "core/wire/gen/flag.h"

/* In mem. */
struct flag_words flag_pack(const struct flag_spec *spec, const struct flag_progress *progress,
                            struct bytes host, struct arena *mem);

bool flag_is_experiment(const struct flag_spec *spec);
/* How many values its trial compares; 0: it has no trial. */
uint32_t flag_arms(const struct flag_spec *spec);
const struct flag_value *flag_arm_value(const struct flag_spec *spec, uint32_t arm);
/* The share of users at this step, in millionths. */
uint32_t flag_step_ppm(const struct flag_spec *spec, uint32_t step);

#endif

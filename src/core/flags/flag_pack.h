#ifndef KITH_FLAGS_FLAG_PACK_H
#define KITH_FLAGS_FLAG_PACK_H
/* Packs a flag for one host (flag_words.h). The result omits the rules for other hosts, and has the current percentage
 * of the flag's rollout or experiment. The flag must have passed flag_check(). */
#include "core/flags/flag_words.h"
#include "core/wire/gen/flag.h"

/* The result is allocated in `mem`. */
struct flag_words flag_pack(const struct flag_spec *spec, const struct flag_progress *progress,
                            struct bytes host, struct arena *mem);

bool flag_is_experiment(const struct flag_spec *spec);
/* The number of arms, which are the values that the rollout or experiment compares; 0 if there is neither. */
uint32_t flag_arm_count(const struct flag_spec *spec);
const struct flag_value *flag_arm_value(const struct flag_spec *spec, uint32_t arm);
/* The fraction of users at this step, in parts per million. */
uint32_t flag_step_ppm(const struct flag_spec *spec, uint32_t step);

#endif

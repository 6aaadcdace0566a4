#ifndef KITH_CONTROL_AGAIN_H
#define KITH_CONTROL_AGAIN_H
/*
 * `kith restart SERVICE/SLOT`: one instance begins again, at once and at its host; the others stay as they are. Its
 * slot's placement says which process is meant, by when that began, so nothing is restarted twice.
 */
#include "control/commands/draft.h"

struct service;

/* True: accept it; else the draft says why not. */
bool again_slot(struct draft *r, const struct service *s, const struct change *request);

#endif

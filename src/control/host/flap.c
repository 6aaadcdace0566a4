#include "control/host/flap.h"

uint32_t flap_hold(const struct flap *f)
{
    uint32_t hold = FLAP_HOLD;

    for (uint32_t falls = FLAP_FALLS; falls < f->falls && hold < FLAP_HOLD_MOST; falls++)
        hold *= 2;
    return hold;
}

void flap_note(struct flap *f, bool was_healthy, bool healthy)
{
    if (!healthy) {
        *f = (struct flap){.falls = f->falls + was_healthy};
        return;
    }
    if (!was_healthy)
        f->damped = flap_flaps(f);
    else if (f->falls)
        f->steady++;
    if (f->steady >= flap_hold(f))
        f->damped = false;
    if (f->steady >= FLAP_CALM)
        *f = (struct flap){0};
}

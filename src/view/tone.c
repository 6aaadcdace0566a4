#include "view/tone.h"

#include <stddef.h>
#include <string.h>

#define GREEN  "\033[32m"
#define YELLOW "\033[33m"
#define RED    "\033[31m"

static const struct {
    const char *word, *tone;
} words[] = {
    {"alive", GREEN},       {"running", GREEN},   {"healthy", GREEN},   {"passing", GREEN},
    {"good", GREEN},        {"suspect", YELLOW},  {"leaving", YELLOW},  {"pending", YELLOW},
    {"restarting", YELLOW}, {"starting", YELLOW}, {"stopping", YELLOW}, {"warning", YELLOW},
    {"waits", YELLOW},      {"dead", RED},        {"failed", RED},      {"unhealthy", RED},
    {"refused", RED},       {"bad", RED},         {"critical", RED},    {"firing", RED},
    {"degraded", YELLOW},   {"down", RED},
};

const char *tone_of(const char *title, struct bytes cell)
{
    if (strcmp(title, "STATE") != 0 && strcmp(title, "HEALTH") != 0)
        return NULL;
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        if (bytes_equal_str(cell, words[i].word))
            return words[i].tone;
    }
    return NULL;
}

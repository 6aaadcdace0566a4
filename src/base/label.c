#include "base/label.h"

#define LABEL_MAX 63

bool label_ok(struct bytes name)
{
    for (size_t k = 0; k < name.len; k++) {
        uint8_t ch = name.data[k];
        bool alnum = (ch >= 'a' && ch <= 'z') || (ch >= '0' && ch <= '9');

        if (!alnum && !(ch == '-' && k > 0 && k + 1 < name.len))
            return false;
    }
    return name.len != 0 && name.len <= LABEL_MAX;
}

bool label_is_variable(struct bytes name)
{
    for (size_t k = 0; k < name.len; k++) {
        uint8_t ch = name.data[k];
        bool letter = (ch >= 'a' && ch <= 'z') || (ch >= 'A' && ch <= 'Z') || ch == '_';

        if (!letter && !(k && ch >= '0' && ch <= '9'))
            return false;
    }
    return name.len != 0;
}

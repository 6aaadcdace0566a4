#include "bus/rule_file/rule_subject.h"

#include "base/subject.h"

bool rule_subject_ok(struct bytes text)
{
    uint8_t plain[256];
    size_t n = 0;

    for (size_t i = 0; i < text.len && n < sizeof(plain); i++) {
        if (text.data[i] == '{') {
            while (i < text.len && text.data[i] != '}')
                i++;
            plain[n++] = 'x';
        } else {
            if (text.data[i] == '*' || text.data[i] == '>')
                return false;
            plain[n++] = text.data[i];
        }
    }
    return n < sizeof(plain) && subject_ok(bytes_of(plain, n));
}

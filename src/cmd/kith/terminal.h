#ifndef KITH_CMD_KITH_TERMINAL_H
#define KITH_CMD_KITH_TERMINAL_H
/* Whether standard output is a terminal, and its size. */

bool terminal_is_tty(void);
unsigned terminal_columns(void); /* at least 40 */
unsigned terminal_lines(void);   /* at least 10 */
bool terminal_has_utf8(void);    /* true in a UTF-8 locale */
bool terminal_has_colours(void); /* respects NO_COLOR and TERM=dumb */

#endif
